/** What the parts of a group share. */
import type { GroupLinks } from '../replication/gossip/group-links.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';
import type { GroupPort } from '../store/group-port.ts';
import type { Mesh } from './mesh.ts';
import type { Roster } from './roster.ts';
import type { WatchGate } from './watch-gate.ts';
import type { Wishes } from './wishes.ts';

export interface GroupParts {
  /** `--group`. */
  readonly name: string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: GroupPort;
  readonly links: GroupLinks;
  readonly mesh: Mesh;
  readonly roster: Roster;
  readonly watchGate: WatchGate;
  readonly wishes: Wishes;
  /** `--election-timeout`. */
  readonly timeoutMs: number;
  /** `--write-acks` is above 1: a member that has lost all others must not serve. */
  readonly needsSecond: boolean;
  /** The role of this replica has changed, or calls that wait may go on. */
  changed(): void;
}
