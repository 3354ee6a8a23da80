/** Errors of the membership that end the process. */
import type { Membership } from '../../replication/membership/membership.ts';
import { ForgottenDeletionError } from '../../replication/update-errors.ts';

/**
 * The cluster no longer accepts the data directory. The program quarantines it and joins again with an empty
 * one.
 */
export class StaleDataError extends Error {
  readonly dataDir: string;
  /** Known peer URLs of the other members. With an empty directory the replica asks them for admission. */
  readonly peerURLs: readonly string[];

  constructor(dataDir: string, reason: string, peerURLs: readonly string[]) {
    super(`the cluster no longer accepts the data directory ${dataDir}: ${reason}`);
    this.name = 'StaleDataError';
    this.dataDir = dataDir;
    this.peerURLs = peerURLs;
  }
}

/** The member was removed on purpose. The replica must not join again by itself. */
export class RemovedError extends Error {
  constructor(dataDir: string) {
    super(
      'this replica has been removed from its cluster for good. To use it again, add it as a new ' +
        `member and start it with an empty data directory instead of ${dataDir}`,
    );
    this.name = 'RemovedError';
  }
}

/** Peer URLs of all members but this one. */
export const otherPeerURLs = ({
  configuration,
  self,
}: Pick<Membership, 'configuration' | 'self'>): string[] =>
  configuration.members.filter((member) => member.id !== self).flatMap((member) => member.peerURLs);

/**
 * Turns a `ForgottenDeletionError` into the `StaleDataError` that it proves: the disk lacks a deletion that
 * all other members have collected already, so it is an old copy. This is the last sign of an old copy, found
 * only when no peer could verify the disk. It shows while a sync batch is applied, before any of the batch is
 * in the journal. Other errors are returned as they are.
 */
export function explainFatalError(
  error: unknown,
  { membership }: { readonly membership: Pick<Membership, 'configuration' | 'self'> },
  dataDir: string,
): unknown {
  if (!(error instanceof ForgottenDeletionError)) return error;
  return new StaleDataError(
    dataDir,
    'it is an old copy that lacks deletions which all other members have already collected',
    otherPeerURLs(membership),
  );
}
