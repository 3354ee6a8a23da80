/** The updates of a sync batch that are in the journal, and wait there for its end. */
import type { StoredBlob } from '../../disk/tables/blob.ts';
import type { LogUpdate, UpdateHead } from '../log/log-update.ts';

export interface StagedUpdate extends UpdateHead {
  readonly blob: StoredBlob;
}

/** Reads an update from the disk. The records that `use` adds of it stay there. */
export const withUpdate = <T>({ blob, ...head }: StagedUpdate, use: (update: LogUpdate) => T): T =>
  blob.use((update) => use({ ...head, update }));
