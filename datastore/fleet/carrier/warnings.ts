/**
 * Sends the site's latest Events of type Warning to the hub, for `kubectl describe`. They only go up, and a
 * lost one does no harm, so they take no part in rounds.
 */
import type { Timer } from '../../host/host.ts';
import { decode, encode } from '../../merge/codec/codec.ts';
import { textAt } from '../../merge/tree.ts';
import type { KvEvent } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import { withMetadata } from '../objects/pull.ts';
import { isLocal, parsePath } from '../objects/scope.ts';
import type { Connection } from './connection.ts';
import type { Site } from './site.ts';

/** Warnings are collected for this time. */
const PAUSE_MS = 5_000;
/** An Event that only counts up is not sent again sooner: a pod that fails for days must not fill the link. */
const REPEAT_MS = 3_600_000;

export class WarningSender {
  readonly #site: Site;
  readonly #connection: Connection;
  /** By path, oldest first: those that the hub is to show, with their values until they are sent. */
  readonly #latest = new Map<string, Uint8Array | null>();
  /** Of all warnings that the site still has. */
  readonly #takenAtMs = new Map<string, number>();
  #atHub: readonly string[] = [];
  #timer: Timer | null = null;
  #stopWatch: (() => void) | null = () => {};

  constructor(site: Site, connection: Connection) {
    this.#site = site;
    this.#connection = connection;
  }

  async run(): Promise<void> {
    const { kv, prefix } = this.#site;
    const { revision, entries } = await kv.list(`${prefix}events/`, 'values');
    if (this.#stopWatch === null) return;
    for (const entry of entries.sort((a, b) => a.modRevision - b.modRevision))
      this.#changed({ key: entry.key, entry });
    const end = (error: Error): void => this.#connection.end(error.message);
    this.#stopWatch = kv.watch(`${prefix}events/`, revision, (event) => this.#changed(event), end);
    // Also without any: the first message replaces those of earlier connections.
    this.#send();
  }

  stop(): void {
    this.#stopWatch?.();
    this.#stopWatch = null;
    this.#timer?.cancel();
  }

  #changed({ key, entry }: KvEvent): void {
    const path = key.slice(this.#site.prefix.length);
    if (entry === null) this.#takenAtMs.delete(path);
    if (entry === null ? this.#latest.delete(path) : this.#take(path, entry.value))
      this.#timer ??= this.#site.clock.after(PAUSE_MS, () => this.#send());
  }

  /** @returns whether it is to be sent */
  #take(path: string, value: Uint8Array): boolean {
    const [nowMs, parsed] = [this.#site.clock.monotonicMs(), parsePath(path)];
    if (parsed === null || isLocal(parsed) || path.length > fleetLimits.key_bytes) return false;
    if (
      value.length > fleetLimits.warning_bytes ||
      nowMs - (this.#takenAtMs.get(path) ?? -Infinity) < REPEAT_MS
    )
      return false;
    const event = decode(value);
    if (event === null || textAt(event.tree, 'type') !== 'Warning') return false;
    this.#takenAtMs.set(path, nowMs);
    this.#latest.delete(path);
    this.#latest.set(path, encode(withMetadata(event, 'managedFields', undefined)));
    if (this.#latest.size > fleetLimits.warnings) this.#latest.delete(this.#latest.keys().next().value!);
    return true;
  }

  #send(): void {
    this.#timer?.cancel();
    this.#timer = null;
    const put = [...this.#latest].flatMap(([path, value]) => (value === null ? [] : [{ path, value }]));
    this.#connection.send({
      type: 'warnings',
      put,
      drop: this.#atHub.filter((path) => !this.#latest.has(path)),
    });
    for (const { path } of put) this.#latest.set(path, null);
    this.#atHub = [...this.#latest.keys()];
  }
}
