/**
 * All errors that clients can receive. Codes and texts are those of etcd 3.7 (`api/v3rpc/rpctypes/error.go`),
 * because clients compare them. `api/` converts the errors to gRPC.
 */
import { limits } from './limits.ts';

/** gRPC status codes (google.rpc.Code). */
export const Code = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type Code = (typeof Code)[keyof typeof Code];

/** An error that the client receives unchanged. Any other exception is a bug, and reported as such. */
export class EtcdError extends Error {
  readonly code: Code;
  /** The client must not receive the error before this resolves; null: it may at once. */
  readonly answerAfter: Promise<void> | null;
  constructor(code: Code, message: string, answerAfter: Promise<void> | null = null) {
    super(message);
    this.name = 'EtcdError';
    this.code = code;
    this.answerAfter = answerAfter;
  }
}

/**
 * Calls `answer` with an error as soon as the client may receive it. Everything that answers clients must use
 * this.
 */
export function answerWith(error: unknown, answer: (error: unknown) => void): void {
  if (!(error instanceof EtcdError) || error.answerAfter === null) return answer(error);
  error.answerAfter.then(
    () => answer(error),
    // Any other error is that of a journal which has failed. That ends the process.
    (instead: unknown) => answer(instead instanceof EtcdError ? instead : errStopped()),
  );
}

const error = (code: Code, text: string) => () => new EtcdError(code, `etcdserver: ${text}`);

export const errEmptyKey = error(Code.INVALID_ARGUMENT, 'key is not provided');
export const errKeyNotFound = error(Code.INVALID_ARGUMENT, 'key not found');
export const errValueProvided = error(Code.INVALID_ARGUMENT, 'value is provided');
export const errLeaseProvided = error(Code.INVALID_ARGUMENT, 'lease is provided');
export const errTooManyOps = error(Code.INVALID_ARGUMENT, 'too many operations in txn request');
export const errDuplicateKey = error(Code.INVALID_ARGUMENT, 'duplicate key given in txn request');
export const errInvalidSortOption = error(Code.INVALID_ARGUMENT, 'invalid sort option');
export const errRequestTooLarge = error(Code.INVALID_ARGUMENT, 'request is too large');
export const errCompacted = error(Code.OUT_OF_RANGE, 'mvcc: required revision has been compacted');
export const errFutureRev = error(Code.OUT_OF_RANGE, 'mvcc: required revision is a future revision');
export const errNoSpace = error(Code.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded');
/** Not errors of etcd, which has no such limits. */
export const errResponseTooLarge = error(
  Code.RESOURCE_EXHAUSTED,
  'response is too large: gRPC allows at most 4 GiB',
);
export const errTxnResponseTooLarge = (bytesMax: number): EtcdError =>
  error(
    Code.RESOURCE_EXHAUSTED,
    `response is too large: a transaction can return at most ${bytesMax} bytes`,
  )();
export const errTxnTooLarge = error(
  Code.RESOURCE_EXHAUSTED,
  `transaction reads too many keys: at most ${limits.txn_keys} are allowed`,
);
export function errKeyTooLong(key: string, bytesMax: number): EtcdError {
  const which = `the key that begins with ${JSON.stringify(key.slice(0, 40))} has ${key.length} bytes`;
  return error(Code.INVALID_ARGUMENT, `key is too long: ${which}, and --max-key-bytes allows ${bytesMax}`)();
}
/** @param limit with its unit */
export const errTooLong = (what: string, limit: string): EtcdError =>
  error(Code.INVALID_ARGUMENT, `${what} is too long: at most ${limit} are allowed`)();
/** @param limit with its unit */
export const errTooManyPermissions = (holder: string, limit: string): EtcdError =>
  error(Code.INVALID_ARGUMENT, `${holder} would have too many permissions: at most ${limit} are allowed`)();
export const errDamaged = error(
  Code.DATA_LOSS,
  'a stored value is damaged on the disk of this member, "edgestore status" says what to do',
);
export const errDefragIncomplete = (files: number): EtcdError =>
  error(
    Code.FAILED_PRECONDITION,
    `defrag could not rewrite ${files === 1 ? '1 file' : `${files} files`}: records are damaged, or the disk ` +
      'has no room for their copies. "edgestore status" says what to do',
  )();
export const errClientMemory = error(
  Code.RESOURCE_EXHAUSTED,
  'the memory for client requests is used up, try again later',
);
export const errTooManyWatchers = error(
  Code.RESOURCE_EXHAUSTED,
  `too many watchers on one stream: at most ${limits.stream_watchers} are allowed`,
);
export const errTooManyRequests = error(Code.RESOURCE_EXHAUSTED, 'too many requests');
export const errTooManyKeys = error(
  Code.RESOURCE_EXHAUSTED,
  `too many keys: at most ${limits.keys_max} are allowed, with deleted ones that are not compacted`,
);
export const errTooManyUsers = error(
  Code.RESOURCE_EXHAUSTED,
  `too many users: at most ${limits.users_max} are allowed`,
);
export const errTooManyRoles = error(
  Code.RESOURCE_EXHAUSTED,
  `too many roles: at most ${limits.roles_max} are allowed`,
);
export const errSortTooLarge = error(
  Code.RESOURCE_EXHAUSTED,
  `too many values to sort: the limit is ${limits.value_sort_keys} keys and ${limits.value_sort_bytes} bytes`,
);
export const errTooManyLeases = error(
  Code.RESOURCE_EXHAUSTED,
  `too many leases: at most ${limits.leases_max} are allowed`,
);
export const errLeaseNotFound = error(Code.NOT_FOUND, 'requested lease not found');
export const errLeaseExist = error(Code.FAILED_PRECONDITION, 'lease already exists');
export const errLeaseTTLTooLarge = error(Code.OUT_OF_RANGE, 'too large lease TTL');
export const errMemberNotFound = error(Code.NOT_FOUND, 'member not found');
export const errMemberExist = error(Code.FAILED_PRECONDITION, 'member ID already exist');
export const errPeerUrlExist = error(Code.FAILED_PRECONDITION, 'Peer URLs already exists');
/** Also returned for an attempt to remove the only member. */
export const errMemberNotEnoughStarted = error(
  Code.FAILED_PRECONDITION,
  're-configuration failed due to not enough started members',
);
export const errMemberNotLearner = error(Code.FAILED_PRECONDITION, 'can only promote a learner member');
export const errLearnerNotReady = error(
  Code.FAILED_PRECONDITION,
  'can only promote a learner member which is in sync with leader',
);
export const errUnhealthy = error(Code.UNAVAILABLE, 'unhealthy cluster');
export const errNoLeader = error(Code.UNAVAILABLE, 'no leader');
export const errNotLeader = error(Code.FAILED_PRECONDITION, 'not leader');
export const errLeaderChanged = error(Code.UNAVAILABLE, 'leader changed');
export const errBadLeaderTransferee = error(Code.FAILED_PRECONDITION, 'bad leader transferee');
export const errAuthNotEnabled = error(Code.FAILED_PRECONDITION, 'authentication is not enabled');
export const errRootUserNotExist = error(Code.FAILED_PRECONDITION, 'root user does not exist');
export const errRootRoleNotExist = error(Code.FAILED_PRECONDITION, 'root user does not have root role');
export const errUserAlreadyExist = error(Code.FAILED_PRECONDITION, 'user name already exists');
export const errUserEmpty = error(Code.INVALID_ARGUMENT, 'user name is empty');
export const errUserNotFound = error(Code.FAILED_PRECONDITION, 'user name not found');
export const errRoleAlreadyExist = error(Code.FAILED_PRECONDITION, 'role name already exists');
export const errRoleNotFound = error(Code.FAILED_PRECONDITION, 'role name not found');
export const errRoleEmpty = error(Code.INVALID_ARGUMENT, 'role name is empty');
export const errAuthFailed = error(
  Code.INVALID_ARGUMENT,
  'authentication failed, invalid user ID or password',
);
export const errPermissionNotGiven = error(Code.INVALID_ARGUMENT, 'permission not given');
export const errPermissionDenied = error(Code.PERMISSION_DENIED, 'permission denied');
export const errRoleNotGranted = error(Code.FAILED_PRECONDITION, 'role is not granted to the user');
export const errPermissionNotGranted = error(
  Code.FAILED_PRECONDITION,
  'permission is not granted to the role',
);
export const errInvalidAuthToken = error(Code.UNAUTHENTICATED, 'invalid auth token');
export const errInvalidAuthMgmt = error(Code.INVALID_ARGUMENT, 'invalid auth management');
/** Clients authenticate again and repeat the request. */
export const errAuthOldRevision = error(Code.INVALID_ARGUMENT, 'revision of auth store is old');
export const errTimeout = error(Code.UNAVAILABLE, 'request timed out');
export const errStopped = error(Code.UNAVAILABLE, 'server stopped');
/**
 * Not an error of etcd. The replica is draining, has no data yet, or cannot write. Clients should retry at
 * another replica.
 */
export const errUnavailable = (why: string) => new EtcdError(Code.UNAVAILABLE, `etcdserver: ${why}`);
export const errUnimplemented = (what: string) =>
  new EtcdError(Code.UNIMPLEMENTED, `etcdserver: ${what} is not supported by this server`);
export const errMemberBadURLs = error(Code.INVALID_ARGUMENT, 'given member URLs are invalid');
export const errWrongDowngradeVersionFormat = error(
  Code.INVALID_ARGUMENT,
  'wrong downgrade target version format',
);
export const errInvalidDowngradeTargetVersion = error(
  Code.INVALID_ARGUMENT,
  'invalid downgrade target version',
);
export const errNoInflightDowngrade = error(Code.FAILED_PRECONDITION, 'no inflight downgrade job');
/** Errors of v3election. They have no prefix and no specific code. */
export const errElectionNoLeader = () => new EtcdError(Code.UNKNOWN, 'election: no leader');
export const errElectionNotLeader = () => new EtcdError(Code.UNKNOWN, 'election: not leader');
export const errMissingLeaderKey = () => new EtcdError(Code.UNKNOWN, '"leader" field must be provided');
/** From client/v3/concurrency, used by v3lock. */
export const errSessionExpired = () => new EtcdError(Code.UNKNOWN, 'mutex: session is expired');
