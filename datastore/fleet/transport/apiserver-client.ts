/** Sends requests to the kube-apiserver that a kubeconfig names. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request as httpsRequest, type RequestOptions } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { Clock } from '../../host/host.ts';
import { chooseContext } from '../../host/kubeconfig-files.ts';
import { readTextFile } from '../../host/text-file.ts';
import { JSON_TYPE, type ApiAnswer, type ApiRequest } from '../apiserver/requests.ts';

/** The apiserver gives up after 34 s by itself, and then names the webhook that has kept it waiting. */
const ANSWER_MS = 40_000;
/** The files are read again after this time: they may appear late, and certificates are renewed. */
const FILES_MS = 1_000;

interface Access {
  readonly server: URL;
  readonly tls: RequestOptions;
  readonly token: string | undefined;
}

function pemIn(entry: object, name: string): string | undefined {
  const { [name]: file, [`${name}-data`]: data } = entry as Partial<Record<string, string>>;
  return data === undefined ? file && readTextFile(file) : Buffer.from(data, 'base64').toString();
}

function readAccess(kubeconfig: string): Access {
  const context = chooseContext({ kubeconfig }, {});
  if (context === undefined) throw new Error(`${kubeconfig} has no current context`);
  const { cluster, user } = context;
  const unsupported = ['exec', 'auth-provider', 'username', 'as', 'proxy-url'].find(
    (name) => name in user || name in cluster,
  );
  if (unsupported !== undefined)
    throw new Error(
      `${kubeconfig} has "${unsupported}"; use a client certificate or a token, without a proxy`,
    );
  const server = URL.parse(cluster.server);
  if (server?.protocol !== 'https:') throw new Error(`the server in ${kubeconfig} must be a URL with https`);
  return {
    server,
    token: user.tokenFile === undefined ? user.token : readTextFile(user.tokenFile).trim(),
    tls: {
      ca: pemIn(cluster, 'certificate-authority'),
      cert: pemIn(user, 'client-certificate'),
      key: pemIn(user, 'client-key'),
      servername: cluster['tls-server-name'],
      rejectUnauthorized: cluster['insecure-skip-tls-verify'] !== true,
    },
  };
}

export class ApiserverClient {
  readonly #kubeconfig: string;
  readonly #clock: Clock;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: 2 });
  #access: (Access & { readonly untilMs: number }) | null = null;

  constructor(kubeconfig: string, clock: Clock) {
    this.#kubeconfig = kubeconfig;
    this.#clock = clock;
  }

  /** Resolves when the headers of the answer have arrived. */
  async open(
    { method, url, body, contentType = JSON_TYPE, accept = JSON_TYPE }: ApiRequest,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#access === null || nowMs > this.#access.untilMs)
      this.#access = { ...readAccess(this.#kubeconfig), untilMs: nowMs + FILES_MS };
    const { server, tls, token } = this.#access;
    const headers = {
      accept,
      'user-agent': 'edgestore-fleet',
      ...(token && { authorization: `Bearer ${token}` }),
      ...(body && { 'content-type': contentType, 'content-length': body.length }),
    };
    const path = server.pathname.replace(/\/$/, '') + url;
    const sent = httpsRequest(server, { ...tls, method, path, headers, signal, agent: this.#agent });
    return ((await once(sent.on('error', () => {}).end(body), 'response')) as [IncomingMessage])[0];
  }

  async send(request: ApiRequest): Promise<ApiAnswer> {
    const timeout = new AbortController();
    const timer = this.#clock.after(ANSWER_MS, () => timeout.abort());
    try {
      const response = await this.open(request, timeout.signal);
      return { status: response.statusCode!, body: await buffer(response) };
    } catch (error) {
      if (timeout.signal.aborted)
        throw new Error(`no answer within ${ANSWER_MS / 1_000} s`, { cause: error });
      // If a name has several addresses, Node's error has no message.
      throw error instanceof AggregateError ? (error.errors[0] as Error) : error;
    } finally {
      timer.cancel();
    }
  }

  close(): void {
    this.#agent.destroy();
  }
}
