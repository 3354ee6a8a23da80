/** Times and limits of the operator that cannot be configured. */

/** Share of a pod's termination grace period in which the replica may send its last writes to its peers. */
export const FLUSH_SHARE = 2 / 3;
/** How often an EdgeStore is reconciled while it is changing. */
export const ACTIVE_REQUEUE_MS = 1_000;
/**
 * How often while only a problem remains. Each time, the operator sends the objects that the apiserver
 * rejects again.
 */
export const DEGRADED_REQUEUE_MS = 5_000;
/** Timeout of a request to a replica. */
export const REPLICA_TIMEOUT_MS = 5_000;
/** After this time without an answer from a ready replica, the operator reports that it cannot reach it. */
export const UNREACHABLE_AFTER_MS = 30_000;
/** How often such a replica is tried again. Each attempt may block a worker for REPLICA_TIMEOUT_MS. */
export const UNREACHABLE_RETRY_MS = 15_000;
/** How long a pod may wait for a node, a volume or an image before the operator reports it. */
export const POD_PATIENCE_MS = 10_000;
/** How long the end of a container for lack of memory is reported, and a pod that crashes counts as such. */
export const OOM_REPORTED_MS = 600_000;
/** How often the Events of a pod that does not start are read: before and after they say why. */
export const POD_EVENTS_SOON_MS = 3_000;
export const POD_EVENTS_MS = 15_000;
/** How long writes of the operator may fail before the status says so. */
export const FAILURE_REPORTED_MS = 10_000;
/** How long a test write may take to reach the other replicas. */
export const PROBE_TIMEOUT_MS = 5_000;
/** How often the replicas are asked whether a test write has arrived. */
export const PROBE_LOOK_MS = 100;
/** After one failed test of replication, and after several in a row, the next one follows after this time. */
export const PROBE_CONFIRM_MS = 2_000;
export const PROBE_RETRY_MS = 15_000;
/** How long spec.replicas may differ from the number of the autoscaler before the operator corrects it. */
export const REPLICAS_MISMATCH_MS = 1_000;
/** How long the primary may be not ready before another replica takes its place. */
export const PRIMARY_PATIENCE_MS = 15_000;
/** How long the nodes take to learn of a changed Service. kube-proxy applies changes once a second. */
export const SERVICE_SETTLE_MS = 2_000;
/** How long a replica goes on serving after its pod has left the Services: that time, and a margin. */
export const LINGER_S = 3;
/** How long a drain waits for that, if Kubernetes does not notice that the replica is withdrawn. */
export const WITHDRAWAL_MAX_S = 15;
/** How long a handover of the primary may take, apart from the termination of its pod. */
export const HANDOVER_MS = 10_000;
/** How long one request waits for the successor to get the writes of a replica. */
export const FLUSH_WAIT_S = 2;
/** Client connections are balanced if each replica is within this fraction of the mean. */
export const BALANCE_TOLERANCE = 0.2;
/** The largest share of its connections that a replica closes in one round. */
export const BALANCE_STEP_SHARE = 0.25;
/** The pause between two rounds, in which the clients reconnect. */
export const BALANCE_ROUND_MS = 1_000;
/** In a group, reads are balanced if each replica has this fraction of the mean, or the mean is this low. */
export const BALANCE_READS_SHARE = 0.75;
export const BALANCE_READS_MIN = 20;
/** The balancing of reads ends after this many rounds in a row in which no client has moved. */
export const BALANCE_QUIET_ROUNDS = 3;
/** An attempt to balance ends after this many rounds, or closed connections. */
export const BALANCE_ROUNDS_MAX = 60;
export const balanceClosesMax = (connections: number): number => 2 * connections + 30;
/** The pauses before further attempts. A cloud's load balancer may take minutes to use a new replica. */
export const BALANCE_RETRY_MS = [10_000, 300_000];
/** The load of the replicas is averaged over at least this time. */
export const LOAD_WINDOW_MS = 20_000;
/** With fewer writes a second, an EdgeStore is not WriteBound, even if nobody reads. */
export const WRITE_BOUND_RATE_MIN = 20;
/** Number of members that a joining replica gets the addresses of. It needs only one that responds. */
export const INITIAL_PEERS_MAX = 8;
/** Below the first value, the lag of a replica counts as CaughtUp; below the second, as Behind. */
export const CAUGHT_UP_S = 5;
export const BEHIND_S = 60;
/** Partition of the StatefulSet at which Kubernetes updates no pod: higher than any ordinal. */
export const PARTITION_CLOSED = 256;
/** Validity of the certificates that the operator issues. */
export const CA_DAYS = 3_650;
export const CERTIFICATE_DAYS = 365;
/** A certificate is renewed after this share of its validity. */
export const RENEW_SHARE = 2 / 3;
/** How often the progress of a backup or a bootstrap is updated. */
export const WORKER_PROGRESS_MS = 2_000;
/** A backup fails after this many attempts. In each, it tries this many replicas. */
export const BACKUP_ATTEMPTS = 3;
export const BACKUP_SOURCES_MAX = 3;
/** One reconciliation updates this many EdgeStoreBackups, because the replicas wait meanwhile. */
export const BACKUP_WRITES_MAX = 10;
/** After a scheduled backup has failed, the next one starts after this time at the latest. */
export const BACKUP_RETRY_MS = 900_000;
/** Number of failed EdgeStoreBackups of a schedule that are kept. */
export const FAILED_BACKUPS_KEPT = 3;
/** By how much the clocks of the operator and of the apiserver may differ. */
export const CLOCK_SKEW_MS = 3_600_000;
