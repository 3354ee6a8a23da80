/**
 * Notices that clients use near replicas as one etcd although these are no group. Their updates get lost and
 * their watches miss events, mostly without an error, so only an alarm can tell.
 */
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import { categoryOf } from '../kv/keyspace/conflict-category.ts';
import type { Conflict } from '../kv/keyspace/conflict.ts';
import type { Replication } from './lifecycle/replication.ts';
import { slotOf } from '../replication/types.ts';
import type { Store } from '../store/store.ts';

/** A failover or a reconnection gives the same signs, but in one burst. So they must keep coming. */
const SIGNS = 4;
const SIGNS_APART_MS = 30_000;
const WINDOW_MS = 600_000;

export class UngroupedUse {
  readonly #clock: Clock;
  readonly #store: Store;
  readonly #replication: Replication;
  /** The latest, the oldest first. */
  #signs: { readonly atMs: number; readonly peer: string }[] = [];

  constructor(clock: Clock, store: Store, replication: Replication) {
    this.#clock = clock;
    this.#store = store;
    this.#replication = replication;
    store.replica.revisions.onForeign = (slot) => this.#note(slot);
  }

  /** The text of the alarm `ungroupedReplicas`; null if it is not raised. */
  get problem(): string | null {
    const recent = this.#signs.filter(({ atMs }) => this.#clock.monotonicMs() - atMs < WINDOW_MS);
    if (recent.length < SIGNS) return null;
    const peers = [...new Set(recent.map(({ peer }) => peer))].sort().join(', ');
    return (
      `clients use this replica and ${peers} as one etcd, so updates can get lost and watches can miss events. ` +
      'Give these replicas the same --group, or connect all clients to one of them'
    );
  }

  conflict(conflict: Conflict): void {
    const { self, keyspace } = this.#store;
    const authors = [slotOf(conflict.winner.log), slotOf(conflict.loser.log)];
    if (!this.#isDue || !authors.includes(self.slot)) return;
    // kube-apiserver writes only conditionally. Cells, which have local keys, are meant to be independent.
    const isLostEdit = conflict.merge !== undefined && keyspace.state.localPrefixes.length === 0;
    if (conflict.compareAndSwap === true || (isLostEdit && categoryOf(conflict) !== 'routine'))
      for (const slot of authors) this.#note(slot);
  }

  get #isDue(): boolean {
    return this.#clock.monotonicMs() - (this.#signs.at(-1)?.atMs ?? -Infinity) >= SIGNS_APART_MS;
  }

  #note(slot: number): void {
    if (!this.#isDue) return;
    const member = this.#store.membership.configuration.members.find((one) => one.slot === slot);
    const peer = this.#replication.gossip.stats().find(({ name }) => name === member?.name);
    // A round trip of 0 has not been measured yet.
    if (peer?.connected !== true || peer.rttMs === 0 || peer.rttMs > limits.nearby_ms) return;
    this.#signs = [...this.#signs, { atMs: this.#clock.monotonicMs(), peer: peer.name }].slice(-SIGNS);
  }
}
