/**
 * What an administrator must know after a reconnection, besides the writes that lost: which changes were
 * taken back, and what needs a person. Both are in the system space, so every site shows the same.
 */
import type { Service } from '../base/service.ts';
import type { Conflict } from '../kv/keyspace/conflict.ts';
import type { Key } from '../replication/types.ts';
import { Attention } from './attention/attention.ts';
import type { ReportPorts } from './attention/types.ts';
import { TakenBack } from './taken-back.ts';

export class HealReport implements Service {
  readonly attention: Attention;
  readonly changes: TakenBack;
  /** The changes that a person may have asked for. They are not in `changes`. */
  readonly changesOfPeople: TakenBack;
  /** Running pods that a merge has ended, with the reason. */
  readonly endedPods: TakenBack;

  /** The journal must have been replayed: what it repeats has been reported before. */
  constructor(ports: ReportPorts) {
    this.attention = new Attention(ports);
    this.changes = new TakenBack(ports, '');
    this.changesOfPeople = new TakenBack(ports, 'people/');
    this.endedPods = new TakenBack(ports, 'ended/');
  }

  run(): void {
    this.attention.run();
  }

  stop(): void {
    this.attention.stop();
    for (const list of [this.changes, this.changesOfPeople, this.endedPods]) list.stop();
  }

  /**
   * Notes that this replica has undone a change that another made while they were disconnected. Like the
   * methods below it writes later, so it may be called while a record is applied.
   * @param change `what` is a noun, such as "the request to delete". The list is grouped by it
   */
  takenBack(change: { readonly key: Key; readonly what: string; readonly byPerson?: boolean }): void {
    (change.byPerson === true ? this.changesOfPeople : this.changes).add(change.key, change.what);
  }

  /**
   * Raises the alarm until the key is deleted or a person dismisses it.
   * @param matter `what` is a sentence. Lines of `cure` that begin with "$ " are commands
   */
  needsPerson(matter: { readonly key: Key; readonly what: string; readonly cure: readonly string[] }): void {
    const { key, what, cure } = matter;
    this.attention.raise({ type: 'stated', key, cause: what, details: { what, cure } });
  }

  conflict(conflict: Conflict): void {
    this.attention.conflict(conflict);
  }
}
