/** Requests to a gateway on a connection that stays open, so that each takes one round trip and no handshake. */
import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import type { Clock } from '../../host/host.ts';
import { bodyOf, GATEWAY_NAME, withSocket, type HubAccess } from './dial.ts';

/** Node's default would cost a packet each second. */
const TCP_PROBE_MS = 60_000;

export class KeptConnection {
  readonly #clock: Clock;
  readonly #attemptMs: number;
  #kept: { readonly access: HubAccess; readonly agent: Agent } | null = null;
  #isClosed = false;

  constructor(clock: Clock, attemptMs: number) {
    this.#clock = clock;
    this.#attemptMs = attemptMs;
  }

  /** If the open connection turns out to be dead, the request is repeated on a new one. @throws as `ask` */
  async post(access: HubAccess, path: string, body: string): Promise<string> {
    if (this.#isClosed) throw new Error('the connection to the gateway is closed');
    const agent = this.#agentFor(access);
    const sent = request({ host: GATEWAY_NAME, path, method: 'POST', agent }).on('error', () => {});
    const { promise: timeout, reject } = Promise.withResolvers<never>();
    const timer = this.#clock.after(this.#attemptMs, () =>
      reject(new Error(`${access.url} does not answer`)),
    );
    let response: IncomingMessage | undefined;
    try {
      [response] = (await Promise.race([once(sent.end(body), 'response'), timeout])) as [IncomingMessage];
      return await Promise.race([bodyOf(response), timeout]);
    } catch (error) {
      sent.destroy();
      if (response !== undefined || !sent.reusedSocket) throw error;
    } finally {
      timer.cancel();
    }
    return this.post(access, path, body);
  }

  close(): void {
    this.#isClosed = true;
    this.#kept?.agent.destroy();
  }

  #agentFor(access: HubAccess): Agent {
    if (this.#kept?.access.url === access.url && this.#kept.access.cert === access.cert)
      return this.#kept.agent;
    this.#kept?.agent.destroy();
    const agent = new Agent({ keepAlive: true, keepAliveMsecs: TCP_PROBE_MS, maxFreeSockets: 1 });
    agent.createConnection = (_options, done) => {
      withSocket(access, this.#clock, async (socket) => socket, this.#attemptMs).then(
        (socket) => done!(null, this.#isClosed ? socket.destroy() : socket),
        (error: Error) => done!(error, undefined as never),
      );
      return undefined;
    };
    this.#kept = { access, agent };
    return agent;
  }
}
