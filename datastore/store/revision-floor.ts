/**
 * Raises revisions above all that clients of any store can know, and compacts what is below, so that these
 * clients list again.
 *
 * Clients of an imported store may continue at any replica. The raised revision is therefore replicated as a
 * system key, and each replica that still has history below it raises its own, also after an absence.
 */
import { rethrowBug } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import type { Replica } from '../replication/replica.ts';
import { Space } from '../replication/types.ts';
import { commitAs } from './write-door.ts';

const KEY = 'revision-floor';
const POLL_MS = 100;

export interface RevisionFloorParts {
  readonly clock: Clock;
  readonly replica: Replica;
  readonly keyspace: Keyspace;
  readonly log: Logger;
  readonly compactTo: (revision: number) => Promise<void>;
}

export class RevisionFloor {
  readonly #parts: RevisionFloorParts;
  #isRunning = false;
  #isAboveEarlierIncarnations = false;
  #following = Promise.resolve();

  constructor(parts: RevisionFloorParts) {
    this.#parts = parts;
    parts.keyspace.system.onChange((key) => {
      if (key === KEY && this.#isRunning) void this.#follow();
    });
  }

  /** Call it once the replica may write. */
  run(): Promise<void> {
    this.#isRunning = true;
    return this.#follow();
  }

  stop(): void {
    this.#isRunning = false;
  }

  /**
   * Call it before an empty replica takes the cluster's data. The keys must not get revisions that an earlier
   * incarnation gave to other values, or a compare-and-swap with such a revision would succeed.
   * @returns a promise if the data must wait. It rejects if all links have closed meanwhile
   */
  beforeCatchUp(): Promise<void> | undefined {
    if (!this.#isAboveEarlierIncarnations && this.#parts.replica.counterLimit.isTimeDisputed)
      return this.#waitForThirdClock().then(() => this.#raiseOnce());
    this.#raiseOnce();
    return undefined;
  }

  /** A raise cannot be undone. After one that is years too high, peers refuse all writes from here. */
  async #waitForThirdClock(): Promise<void> {
    const { clock, replica } = this.#parts;
    const untilMs = clock.monotonicMs() + limits.clock_dispute_wait_ms;
    while (replica.counterLimit.isTimeDisputed && clock.monotonicMs() < untilMs)
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
    if (replica.counterLimit.peerClocks().length === 0) throw new Error('the catch-up was interrupted');
  }

  #raiseOnce(): void {
    const { revisions, revisionAdvancer, counterLimit } = this.#parts.replica;
    if (this.#isAboveEarlierIncarnations || !revisions.striding) return;
    this.#isAboveEarlierIncarnations = true;
    counterLimit.keepTime();
    revisionAdvancer.raiseFloor().durable.catch(rethrowBug);
  }

  /** @returns the new revision */
  async raiseHere(): Promise<number> {
    const { replica, compactTo } = this.#parts;
    const { revision, durable } = await this.#betweenBatches(() => replica.revisionAdvancer.raiseFloor());
    await durable;
    // A revision must be visible before it is compacted.
    if (!replica.mode.isFollowing) await replica.settlement.whenSettled();
    await compactTo(revision);
    return revision;
  }

  /** @returns the new revision of this replica. The others follow when they learn of it */
  async raiseEverywhere(): Promise<number> {
    const { replica, keyspace, clock } = this.#parts;
    const raised = await this.raiseHere();
    // A follower has raised only its counter. Its primary raises the revision, like any other replica.
    const revision = replica.mode.isFollowing ? replica.revisions.of(replica.highestCounter) : raised;
    const write = { space: Space.system, key: KEY, value: Buffer.from(String(revision)), lease: 0n };
    await this.#betweenBatches(() => commitAs('system', replica, [write]).durable);
    while (this.#isRunning && keyspace.compactedRevision < revision)
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
    return Math.max(revision, keyspace.compactedRevision);
  }

  #follow(): Promise<void> {
    const { keyspace, log } = this.#parts;
    return (this.#following = this.#following
      .then(async () => {
        const floor = Number(Buffer.from(keyspace.system.get(KEY) ?? []).toString());
        if (this.#isRunning && floor > 0 && keyspace.compactedRevision < floor) await this.raiseHere();
      })
      .catch((error: unknown) => {
        rethrowBug(error);
        log.warn('cannot raise the revision after an import', { error });
      }));
  }

  #betweenBatches<T>(next: () => T): Promise<Awaited<T>> {
    return this.#parts.replica.writeQueue.enqueue(next);
  }
}
