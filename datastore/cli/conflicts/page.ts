/** What GET /admin/conflicts returns. Optional fields are missing from older replicas. */
import { printableKey } from '../../base/printable.ts';

export interface WriteStamp {
  readonly lamport: number;
  readonly log: string;
}

export interface Keyed {
  readonly time: string | null;
  readonly key: string;
  readonly keyBase64?: string;
}

export interface ConflictEntry extends Keyed {
  readonly space: string;
  readonly kind: string;
  readonly category?: 'edit' | 'controller' | 'routine';
  readonly rule: string;
  readonly compareAndSwap?: true;
  readonly path?: string;
  readonly winner: WriteStamp | null;
  readonly loser: WriteStamp;
  /** The name of the member that wrote the loser. */
  readonly writtenAt?: string;
  readonly size: number | null;
  readonly value: string | null;
}

export interface FindingEntry extends Keyed {
  readonly id: string;
  readonly what: string;
  readonly cure: readonly string[];
}

export interface TakenBackEntry extends Keyed {
  readonly what: string;
  readonly by: string;
  /** A person may have asked for it, and no controller repeats it. */
  readonly byPerson?: true;
}

export interface ConflictPage {
  /** Edits that the replica has discarded. */
  readonly dropped: number;
  readonly conflicts: readonly ConflictEntry[];
  readonly needsPerson?: readonly FindingEntry[] | undefined;
  readonly takenBack?: readonly TakenBackEntry[] | undefined;
  /** Running pods that a merge has ended. `what` says why, and `by` is the site that has seen it. */
  readonly endedPods?: readonly TakenBackEntry[] | undefined;
  /** When the last partition began, or the replica started in it; null if it has seen none end. */
  readonly partitionSince?: string | null | undefined;
  /** What the replica waits for while it reconnects. */
  readonly reconnecting?: readonly string[] | undefined;
}

/** As printed by -o json. */
export interface EndpointConflicts extends Partial<ConflictPage> {
  readonly endpoint: string;
  readonly error?: string;
}

export const keyBytes = ({ key, keyBase64 }: Keyed): Buffer =>
  keyBase64 === undefined ? Buffer.from(key) : Buffer.from(keyBase64, 'base64');

export const keyText = (entry: Keyed): string => printableKey(keyBytes(entry));
