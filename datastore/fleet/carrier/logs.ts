/** Answers `kubectl logs` at the hub from the site's apiserver, if the site has `--fleet-logs`. */
import { buffer } from 'node:stream/consumers';
import { messageOf, objectUrl } from '../apiserver/requests.ts';
import { fleetLimits } from '../limits.ts';
import { isLocal } from '../objects/scope.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import type { Connection } from './connection.ts';
import type { Site } from './site.ts';

/** After each piece. Lines gather meanwhile, and rounds get their turn. */
const PAUSE_MS = 250;
const OPTIONS = [
  'container',
  'follow',
  'previous',
  'timestamps',
  'sinceSeconds',
  'sinceTime',
  'tailLines',
  'limitBytes',
];
const NAME = /^[a-z0-9][a-z0-9.-]*$/;
const CUT_OFF = `\n[edgestore: the log is cut off after ${fleetLimits.log_bytes} bytes; use --tail or --since]\n`;

export class LogSender {
  readonly #site: Site;
  readonly #connection: Connection;
  readonly #running = new Map<string, AbortController>();

  constructor(site: Site, connection: Connection) {
    this.#site = site;
    this.#connection = connection;
  }

  begin({ id, namespace, pod, query }: LinkMessage<'readLog'>): void {
    const path = { resource: 'pods', namespace, name: pod };
    if (this.#site.openLog === undefined)
      return this.#finish(id, 403, 'the site does not send logs: its replicas lack --fleet-logs');
    if (!NAME.test(namespace) || !NAME.test(pod) || isLocal(path))
      return this.#finish(id, 403, 'the hub does not see this pod');
    if (this.#running.size >= fleetLimits.log_requests)
      return this.#finish(id, 429, `a site sends at most ${fleetLimits.log_requests} logs at once`);
    const options = new URLSearchParams(
      [...new URLSearchParams(query)].filter(([name]) => OPTIONS.includes(name)),
    );
    const ending = new AbortController();
    this.#running.set(id, ending);
    this.#copy(id, `${objectUrl('v1', path)}/log?${options}`, ending.signal)
      .catch(
        (error: Error) =>
          ending.signal.aborted || this.#finish(id, 502, `cannot use the site's apiserver: ${error.message}`),
      )
      .finally(() => this.#running.delete(id));
  }

  end(id: string): void {
    this.#running.get(id)?.abort();
  }

  stop(): void {
    for (const ending of this.#running.values()) ending.abort();
  }

  async #copy(id: string, url: string, signal: AbortSignal): Promise<void> {
    const { status, body } = await this.#site.openLog!(url, signal);
    if (status !== 200) return this.#finish(id, status, messageOf({ status, body: await buffer(body) }));
    let room: number = fleetLimits.log_bytes;
    // A log that is followed may be silent for long.
    this.#connection.send({ type: 'log', id, status, data: new Uint8Array(), isLast: false });
    for await (const data of body) {
      this.#connection.send({ type: 'log', id, status, data: data.subarray(0, room), isLast: false });
      if ((room -= data.length) < 0) return this.#finish(id, status, CUT_OFF);
      await new Promise<void>((resolve) => this.#site.clock.after(PAUSE_MS, resolve));
    }
    this.#finish(id, status, '');
  }

  #finish(id: string, status: number, text: string): void {
    this.#connection.send({ type: 'log', id, status, data: Buffer.from(text), isLast: true });
  }
}
