/**
 * Brings a pod's log from the gateway that has the site's link to the one beside the hub's apiserver. Gateways
 * know each other only through the hub's store, so it passes through two keys below `/edgestore.dev/fleet/`:
 *
 *     logs/request/ID    what is asked of which site, as long as somebody waits for it
 *     logs/answer/ID     the latest piece; the asking gateway watches it
 *
 * Each has the lease of its writer, so the other gateway notices its death.
 */
import { linkKeyOf } from '../gateway/hub-keys.ts';
import type { Session } from '../gateway/session.ts';
import { FLEET_PREFIX, read, type KvEvent } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import type { LinkMessage } from '../protocol/messages.ts';
import { bytes, count, flag, pack, struct, text, unpack } from '../protocol/shapes.ts';
import type { LogPiece, LogRequest } from '../transport/log-socket.ts';
import type { HubStore } from './sites.ts';

export const LOG_REQUESTS = `${FLEET_PREFIX}logs/request/`;
const ANSWERS = `${FLEET_PREFIX}logs/answer/`;
/** For the first piece. */
const ANSWER_MS = 30_000;
/** Each piece counts as at least this much, so that a site cannot write without end. */
const PIECE_BYTES = 16;

const request = struct({ site: text(63), namespace: text(63), pod: text(253), query: text(1_024) });
const piece = struct({ status: count, data: bytes, isLast: flag });
const failure = (reason: string): LogPiece => ({ status: 502, data: Buffer.from(reason), isLast: true });

interface Served {
  readonly session: Session;
  /** Of the request's key. */
  readonly revision: number;
  bytes: number;
  writing: Promise<unknown>;
}

export class LogRelay {
  readonly #hub: HubStore;
  readonly #lease: bigint;
  readonly #served = new Map<string, Served>();

  constructor(hub: HubStore, lease: bigint) {
    this.#hub = hub;
    this.#lease = lease;
  }

  /** Passes the pieces of a log on until `ended` resolves, which it must after the last one. */
  async ask(asked: LogRequest, onPiece: (piece: LogPiece) => void, ended: Promise<unknown>): Promise<void> {
    const { kv, clock, random } = this.#hub;
    if ((await read(kv, linkKeyOf(asked.site))) === null)
      return onPiece(failure(`the site ${asked.site} is not connected`));
    const id = Buffer.from(random.bytes(16)).toString('hex');
    const value = pack(request(asked, 'the request'));
    const { revision } = await kv.txn({ writes: [{ key: LOG_REQUESTS + id, value, lease: this.#lease }] });
    const timer = clock.after(ANSWER_MS, () => onPiece(failure(`the site ${asked.site} does not answer`)));
    const onEvent = ({ key, entry }: KvEvent): void => {
      timer.cancel();
      onPiece(entry === null ? failure("the site's gateway has stopped") : unpack(piece, entry.value, key));
    };
    const stop = kv.watch(ANSWERS + id, revision, onEvent, ({ message }) => onPiece(failure(message)));
    await ended;
    timer.cancel();
    stop();
    await kv.txn({ writes: [LOG_REQUESTS + id, ANSWERS + id].map((key) => ({ key, value: null })) });
  }

  /** For each change below `LOG_REQUESTS`. @param linked the sessions of this gateway */
  requested({ key, entry }: KvEvent, linked: ReadonlyMap<string, Session>): void {
    const id = key.slice(LOG_REQUESTS.length);
    if (entry === null) {
      this.#served.get(id)?.session.send({ type: 'endLog', id });
      return void this.#served.delete(id);
    }
    const { site, ...asked } = unpack(request, entry.value, key);
    const session = linked.get(site);
    if (session === undefined) return;
    this.#served.set(id, { session, revision: entry.modRevision, bytes: 0, writing: Promise.resolve() });
    if (session.features.includes('logs')) session.send({ type: 'readLog', id, ...asked });
    else this.#answer(id, failure(`the site ${site} runs a version of EdgeStore that sends no logs`));
  }

  /** @returns whether somebody waits for the piece */
  received(session: Session, { id, status, data, isLast }: LinkMessage<'log'>): boolean {
    const served = this.#served.get(id);
    if (served?.session !== session) return false;
    served.bytes += Math.max(data.length, PIECE_BYTES);
    const fits = served.bytes <= 2 * fleetLimits.log_bytes;
    if (!fits) session.send({ type: 'endLog', id });
    this.#answer(id, fits ? { status, data, isLast } : failure('the log is too long'));
    return true;
  }

  sessionEnded(session: Session): void {
    for (const [id, served] of this.#served)
      if (served.session === session) this.#answer(id, failure('the link of the site has ended'));
  }

  #answer(id: string, answer: LogPiece): void {
    const { kv } = this.#hub;
    const served = this.#served.get(id)!;
    if (answer.isLast) this.#served.delete(id);
    const unchanged = [[LOG_REQUESTS + id, served.revision]] as const;
    const key = ANSWERS + id;
    // A log must not go on with a gap. A deletion, which also a full store takes, ends it.
    served.writing = served.writing
      .then(() => kv.txn({ unchanged, writes: [{ key, value: pack(answer), lease: this.#lease }] }))
      .catch(() => kv.txn({ writes: [{ key, value: null }] }))
      .catch(() => {});
  }
}
