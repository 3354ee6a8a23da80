/**
 * Turns the changes of shared objects into versions, in the order in which they were made. Every gateway does
 * that, and finds the work done if another was faster. So delivery waits for no election.
 */
import type { Clock } from '../../host/host.ts';
import { decode } from '../../merge/codec/codec.ts';
import { isTerminating } from '../../merge/terminating.ts';
import type { Kv, KvEntry, KvEvent, KvWrite } from '../kv.ts';
import { NAMESPACES, pathOf } from '../objects/scope.ts';
import { pack } from '../protocol/shapes.ts';
import {
  endOf,
  propagationOf,
  UNKNOWN_APPLICATION,
  versionOf,
  type Source,
  type SourcePlace,
} from './authored.ts';
import { putRollout, versionKey, type SharedVersion } from './records.ts';
import type { SharedState } from './state.ts';
import { ONE_WAVE, withWavesOf } from './waves.ts';

/** The name of the admission policy that checks the right to share, and of its binding. */
export const SHARE_POLICY = 'edgestore-right-to-share';
const READS_AT_ONCE = 16;
const RETRY_MS = 1_000;

export interface PublisherParts {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly prefix: string;
  readonly state: SharedState;
  /** @returns null for a key that is never shared */
  readonly placeOf: (hubKey: string) => SourcePlace | null;
}

interface Change {
  readonly place: SourcePlace;
  readonly entry: KvEntry | null;
  readonly revision: number;
}

export class Publisher {
  /** The hub's objects that belong to no site, shared or not, by their path. Their versions are stored. */
  readonly sources = new Map<string, KvEntry>();
  onSource: (hubPath: string) => void = () => {};
  /** Why the next version could not be stored. It is tried again. */
  onError: (error: Error) => void = () => {};
  readonly #parts: PublisherParts;
  readonly #queue: Change[] = [];
  #guardedSince = 0;
  #isStopped = false;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /** Publishes what has changed while no gateway ran. */
  async load(): Promise<void> {
    const { kv, prefix, state, placeOf } = this.#parts;
    const { revision, entries } = await kv.list(prefix, 'keys');
    const guard = `${prefix}validatingadmissionpolicybindings/${SHARE_POLICY}`;
    this.#guardedSince = entries.find(({ key }) => key === guard)?.createRevision ?? 0;
    const present = entries.map(({ key }) => key).filter((key) => placeOf(key) !== null);
    const keys = [...new Set([...present, ...[...state.objects.keys()].map((path) => prefix + path)])];
    const changes: Change[] = [];
    while (keys.length > 0) {
      const reads = keys.splice(0, READS_AT_ONCE);
      for (const [i, entry] of (await kv.txn({ reads })).entries.entries()) {
        const place = placeOf(reads[i]!);
        if (place !== null) changes.push({ place, entry, revision: entry?.modRevision ?? revision });
      }
    }
    // A namespace limits where its objects go.
    const rankOf = (change: Change): number =>
      change.place.path.resource === NAMESPACES ? 0 : change.revision;
    for (const change of changes.sort((a, b) => rankOf(a) - rankOf(b))) await this.#publish(change);
  }

  changed({ key, entry }: KvEvent, revision: number): void {
    const place = this.#parts.placeOf(key);
    if (place !== null && this.#queue.push({ place, entry, revision }) === 1) void this.#work();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #work(): Promise<void> {
    try {
      for (; this.#queue.length > 0 && !this.#isStopped; this.#queue.shift())
        await this.#publish(this.#queue[0]!);
    } catch (error) {
      if (this.#isStopped) return;
      this.onError(error as Error);
      this.#parts.clock.after(RETRY_MS, () => void this.#work());
    }
  }

  async #publish({ place, entry, revision }: Change): Promise<void> {
    const { state } = this.#parts;
    const hubPath = pathOf(place.hubPath);
    // The watch begins before the first listing has ended.
    if (revision < (this.sources.get(hubPath)?.modRevision ?? 0)) return;
    const source = entry && { ...place, entry, object: entry.lease === 0n ? decode(entry.value) : null };
    await state.update(() => {
      const last = state.objects.get(hubPath)?.latest;
      if (revision < (last?.revision ?? 0)) return [];
      const version = this.#versionAfter(last, place, source, revision);
      if (version === null || version.hash === last?.hash) return [];
      return [{ key: versionKey(hubPath, version), value: pack(version) }, ...this.#wavesOf(source, version)];
    });
    if (entry === null) this.sources.delete(hubPath);
    else this.sources.set(hubPath, entry);
    this.onSource(hubPath);
    if (place.path.resource === NAMESPACES) await this.#publishEarlyMembers();
  }

  /** Manifests may list an object before the namespace that it is part of. */
  async #publishEarlyMembers(): Promise<void> {
    const { state, placeOf } = this.#parts;
    for (const { hubPath, path, latest } of [...state.objects.values()]) {
      if (latest.problem !== UNKNOWN_APPLICATION || path.resource === NAMESPACES) continue;
      const entry = this.sources.get(hubPath);
      const place = entry && placeOf(entry.key);
      if (entry && place) await this.#publish({ place, entry, revision: entry.modRevision });
    }
  }

  #versionAfter(
    last: SharedVersion | undefined,
    { hubPath }: SourcePlace,
    source: Source | null,
    revision: number,
  ): SharedVersion | null {
    const { state } = this.#parts;
    const version = source && versionOf(source, state, this.#guardedSince);
    const isDeleted = source === null || (source.object !== null && isTerminating(source.object));
    if (!isDeleted) return version ?? (last?.deletion === '' ? endOf(last, revision, '') : null);
    const ended = last ?? version;
    const deletion = this.#isEnding(hubPath.namespace) ? 'Namespace' : propagationOf(source?.object ?? null);
    return ended && endOf(ended, revision, deletion);
  }

  #isEnding(namespace: string): boolean {
    const entry = this.sources.get(`${NAMESPACES}/${namespace}`);
    const object = entry && decode(entry.value);
    return object != null && isTerminating(object);
  }

  #wavesOf(source: Source | null, { application, revision, sites }: SharedVersion): KvWrite[] {
    if (source?.path.resource !== NAMESPACES || source.object === null || sites === null) return [];
    const before = this.#parts.state.rollouts.get(application) ?? ONE_WAVE;
    return [putRollout(application, withWavesOf(source.object, revision, before))];
  }
}
