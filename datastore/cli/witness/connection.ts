/** One connection to one endpoint of a witness, with its token. A new one reads the files again. */
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { Metadata, type Client } from '@grpc/grpc-js';
import { AuthenticateRequest, AuthenticateResponse } from '../../api/generated/etcdserverpb/rpc.ts';
import type { MessageCodec } from '../../api/services/rpc.ts';
import { errAuthNotEnabled } from '../../base/errors.ts';
import { witnessLimits } from '../../base/witness-store.ts';
import { fetchPage, openClient, type ClientCredentials, type Endpoint, type Page } from '../client.ts';
import type { TlsCredentials } from '../tls.ts';

export interface WitnessCredentials extends ClientCredentials {
  /** Takes the place of the user's password. */
  readonly passwordFile?: string;
}

/** Deadlines are in `performance.now()`. Calls reject with gRPC's errors. */
export class Connection {
  readonly #endpoint: Endpoint;
  readonly #credentials: WitnessCredentials;
  readonly #files: TlsCredentials;
  readonly #client: Client;
  #socket: Socket | null = null;
  #isClosed = false;
  /** Kept as long as it works, because each new one is an entry in etcd's log (history-mark.ts). */
  #token: Promise<string> | null = null;

  /** @throws Error if the files cannot be used */
  constructor(endpoint: Endpoint, credentials: WitnessCredentials) {
    const { user: _user, ...files } = credentials;
    this.#endpoint = endpoint;
    this.#credentials = credentials;
    this.#files = files;
    const options = { 'grpc.use_local_subchannel_pool': 1, 'grpc.service_config_disable_resolution': 1 };
    this.#client = openClient(endpoint, files, options, (socket) => {
      this.#socket = socket;
      if (this.#isClosed) socket.destroy();
    });
  }

  async call<A>(
    method: string,
    request: Uint8Array,
    response: MessageCodec<A>,
    deadlineMs: number,
  ): Promise<A> {
    const token = await (this.#token ??= this.#authenticate(deadlineMs));
    return response.decode(await this.#send(method, request, token, deadlineMs));
  }

  page(path: string, deadlineMs: number): Promise<Page> {
    return fetchPage(this.#endpoint, this.#files, path, Math.max(1, timeoutMs(deadlineMs)));
  }

  close(): void {
    this.#isClosed = true;
    this.#client.close();
    // gRPC would wait for a server that has fallen silent.
    this.#socket?.destroy();
  }

  /** @returns '' if no token is needed */
  async #authenticate(deadlineMs: number): Promise<string> {
    const { user, passwordFile } = this.#credentials;
    if (user === undefined) return '';
    const password = passwordFile
      ? (await readFile(passwordFile, 'utf8')).replace(/\r?\n$/, '')
      : user.password;
    const request = AuthenticateRequest.encode({ name: user.name, password }).finish();
    try {
      return AuthenticateResponse.decode(await this.#send('Auth/Authenticate', request, '', deadlineMs))
        .token;
    } catch (error) {
      if ((error as { details?: string }).details === errAuthNotEnabled().message) return '';
      throw error;
    }
  }

  #send(method: string, request: Uint8Array, token: string, deadlineMs: number): Promise<Buffer> {
    const metadata = new Metadata();
    // A member without a leader then refuses at once, and the next endpoint is tried.
    metadata.set('hasleader', 'true');
    if (token !== '') metadata.set('token', token);
    const same = (bytes: Buffer): Buffer => bytes;
    const options = { deadline: Date.now() + timeoutMs(deadlineMs) };
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${method}`,
        same,
        same,
        Buffer.from(request),
        metadata,
        options,
        (error, answer) => (error === null ? resolve(answer!) : reject(error)),
      );
    });
  }
}

const timeoutMs = (deadlineMs: number): number =>
  Math.min(witnessLimits.request_ms, Math.ceil(deadlineMs - performance.now()));
