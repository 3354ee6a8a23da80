/** The limits of the store. Units come last in the names; limits.test.ts checks relations between limits. */
import { gossipLimits } from './gossip-limits.ts';
import { healLimits } from './heal-limits.ts';
import { membershipLimits } from './membership-limits.ts';
import { reportLimits } from './report-limits.ts';

export const limits = {
  // ---- etcd's limits and defaults

  /** --max-request-bytes, and the highest value that it may have. */
  request_bytes: 1_572_864,
  request_bytes_max: 120 * 1_048_576,
  /** --max-txn-ops. */
  txn_ops: 128,
  /** The minimum lease TTL with the default election ticks. */
  lease_ttl_min_s: 2,
  /** MaxLeaseTTL. */
  lease_ttl_max_s: 9_000_000_000,
  /** What --quota-backend-bytes=0 stands for. */
  quota_bytes: 2_147_483_648,

  // ---- long requests

  /** The default of --max-key-bytes. Lookups of much longer keys are slow (see kv/keyspace/key-map.ts). */
  key_bytes: 16_000,
  /** No new key is taken from here on. Deleted ones count until compaction. */
  keys_max: 10_000_000,
  /** Keys that a range may sort by their values, and the size of these. A sort takes one turn. */
  value_sort_keys: 100_000,
  value_sort_bytes: 256 * 1_048_576,
  /** A range that visits more keys than this is read in slices. */
  range_keys_at_once: 4_096,
  /** Keys that are read or deleted between two looks at the clock. */
  step_keys: 512,
  /** Keys that one transaction may visit, since other writes wait meanwhile; */
  txn_keys: 500_000,
  /** … the size of its response, unless twice --max-request-bytes is more, */
  txn_response_bytes: 8 * 1_048_576,
  /**
   * … and its operations with those of nested transactions, unless four times --max-txn-ops is more. Each
   * counts once for every transaction that it is in.
   */
  txn_nested_ops: 16_384,
  /** Protobuf fields in a request of KV, and in any other. Each occurrence takes time to decode. */
  request_fields: 131_072,
  other_request_fields: 4_096,
  /** The length in the prefix of a gRPC message has four bytes. */
  response_bytes: 0xffffffff,
  /** Values in a JSON request. */
  json_values: 20_000,
  /** A longer response is encoded in parts of about this size, as the client takes them. */
  response_part_bytes: 1_048_576,
  response_part_keys: 4_096,
  /** A chunk of RangeStream ends before it exceeds this. */
  range_chunk_bytes: 4 * 1_048_576,
  /** Backups (Maintenance.Snapshot) that are sent at the same time. */
  backups: 4,
  /** Keys that a backup sorts at a time, in 10 MiB. If there are more, each batch takes two scans of all. */
  backup_batch_keys: 524_288,
  /** A backup keeps deleted values stored, so it ends if it stalls this long. See also `unread_ms`. */
  backup_stall_ms: 600_000,

  // ---- overload (api/overload.ts)

  /** Memory for the requests, watchers and unsent responses of all clients. */
  client_memory_bytes: 256 * 1_048_576,
  /** When that is used up, connections that hold more than this are refused. */
  connection_bytes: 1_048_576,
  /** A connection that reads none of its responses for this long is closed. */
  unread_ms: 60_000,
  /** Time to begin HTTP/2, as in grpc-go, and to send a request over HTTP/1.1, as in etcd. */
  http2_start_ms: 120_000,
  http_request_ms: 300_000,
  /** Connections at one port. */
  client_connections: 16_384,
  /** Clients cannot use the last quarter of the file descriptors, up to this many (host/descriptors.ts). */
  reserved_descriptors: 4_096,
  /** Open streams of an HTTP/2 connection, whatever --max-concurrent-streams says. */
  connection_streams: 100_000,
  /** Unanswered requests of an HTTP/1.1 connection. */
  pipelined_requests: 1_024,
  /** Watchers on one stream. */
  stream_watchers: 100_000,
  /** An HTTP/2 connection lets others go first after so many frames, or so much work on them, */
  frames_per_turn: 256,
  frames_ms: 2,
  /** … and a stream after so many messages in a row. */
  messages_per_turn: 16,

  // ---- TLS handshakes

  /** Time for a client's handshake, from when it connects. */
  client_handshake_ms: 10_000,
  /** Unfinished handshakes at one listener for clients. OpenSSL holds up to 250 KiB for each. */
  client_handshakes: 1_024,
  /** What a client or peer may send in a TLS handshake, until it is accepted. */
  inspected_bytes: 98_304,
  inspected_records: 256,
  /** Its chain of certificates. A certificate has about 70 elements of DER, and one for each further name. */
  chain_bytes: 32_768,
  chain_certificates: 8,
  chain_elements: 2_048,
  /** The name constraints of a chain times its elements. */
  chain_name_comparisons: 65_536,
  /** After this time, handshakes pause for as long as they have run, but at most for the longer time. */
  handshakes_turn_ms: 10,
  handshakes_pause_max_ms: 250,
  /** Hosts whose handshakes are preferred, because they have shown a valid certificate. */
  known_hosts: 16_384,
  /** Encrypted handshake records in TLS 1.2: a Finished message, and the hello of a renegotiation. */
  late_handshake_bytes: 1_024,
  /** What OpenSSL gets of a handshake at a time: up to 186 records. */
  tls_piece_bytes: 4_096,
  /** How often a TLS connection is checked for a write that Node has lost (lost-writes.ts). */
  lost_write_check_ms: 15_000,

  // ---- revisions (protocol rule 15)

  /** Slots are the low bits of a revision. */
  slots: 256,
  /** 2^44: with 256 slots and the lowest bit, revisions stay below 2^53. */
  lamport_max: 17_592_186_044_416,

  // ---- speed limit of the Lamport counter (protocol rule 18)

  /** The limit is `counter_base` on 1 January 2026, and grows by `counter_per_s` every second until 2094. */
  counter_epoch_ms: 1_767_225_600_000,
  counter_base: 4_294_967_296,
  counter_per_s: 8_192,
  /** A new incarnation starts at the limit of this time from now, */
  counter_incarnation_s: 86_400,
  /** … a revision that a client names raises the counter up to the limit of this time from now, */
  counter_client_s: 4 * 86_400,
  /** … and a peer's writes are accepted up to the limit of this time from now. */
  counter_peer_s: 7 * 86_400,
  /** Neither a new incarnation nor a client takes any of the last counters: they are left for writes. */
  counter_reserve: 4_294_967_296,
  /** The alarm COUNTER-LOW is raised when less than this share of all counters is left. */
  counter_low_share: 0.25,
  /** The wall clock is believed up to this time after the latest time that the replica knows. */
  clock_ahead_ms: 365 * 86_400_000,
  /** The same for a replica that knows no time yet, from `counter_epoch_ms` on. */
  clock_first_ms: 17 * 365 * 86_400_000,
  /** If its clock and that of its only peer differ by more, such a replica waits for a third clock. */
  clock_dispute_ms: 3_600_000,
  /** How long it waits at most. */
  clock_dispute_wait_ms: 10_000,
  /** Interval at which the latest known time is saved. */
  clock_save_ms: 3_600_000,
  /** Writes of a peer that were above the limit are requested again after this time. */
  counter_ahead_retry_ms: 10_000,

  // ---- logs and their garbage collection

  /** Records in a segment. */
  segment_records: 1_024,
  /** A segment of this size is full. */
  segment_bytes: 1_048_576,
  /** A transaction with more writes or bytes is divided among several records (large-transaction.ts). */
  record_writes: 1_024,
  record_bytes: 4 * 1_048_576,
  /** A write of users and roles counts as this many, because it also updates their indexes. */
  auth_write_weight: 4,
  /** The same if the objects that it updates have more bytes, before and after, since their merges add up. */
  record_merge_bytes: 32_768,
  /** Segments in a group. A deleted group leaves two Yjs structs behind. */
  group_segments: 256,
  /** Limits of one step of garbage collection: records that are rewritten, and bytes that are copied. */
  piece_records: 256,
  piece_bytes: 65_536,
  /** A log of at least this size counts as shrinking while it loses 0.1 % within so many ticks (seconds). */
  shrinking_bytes_min: 1_048_576,
  shrinking_ticks: 30,
  /** A log of this size that has grown by as much within about 16 seconds may keep that much garbage, */
  busy_log_bytes: 1_048_576,
  busy_garbage_bytes: 16 * 1_048_576,
  /** … and less with each of so many ticks afterwards. */
  busy_ticks: 30,
  /** Writes and bytes of removed members' logs after which a transaction copies no further record. */
  adoption_writes: 512,
  adoption_bytes: 262_144,
  /** Retired logs whose final positions are kept. */
  retired_logs: 1_024,

  // ---- journal and checkpoints

  /** A file of this size is complete. Space is freed file by file. */
  journal_file_bytes: 16 * 1_048_576,
  /** The journal file grows ahead of need by writing zeros: at first by this much, */
  journal_first_step_bytes: 1_048_576,
  /** … later by as much as is in use, but at most by this much. */
  journal_step_bytes: 16 * 1_048_576,
  /** So many journal files that a checkpoint has made needless are kept, to be written again. */
  journal_spare_files: 3,
  /** Zeros are written in pieces of this size, so that they do not delay commits. */
  journal_slice_bytes: 262_144,
  /** If the disk is full and less than this is left in the file, writes that add data are refused. */
  journal_reserve_bytes: 4 * 1_048_576,
  /** A file of this size is removed when the disk is full. It is created this long after the start. */
  journal_reserve_file_bytes: 4 * 1_048_576,
  journal_reserve_file_ms: 10_000,
  /** Interval at which a journal without writes looks for deleted files (file-guard.ts). */
  journal_guard_ms: 2_000,
  /** Waiting appends are written together up to this size. A single append may be larger. */
  journal_batch_bytes: 4 * 1_048_576,
  /** Interval at which a write to a full disk is retried, */
  journal_retry_ms: 1_000,
  /** … and shortest pause after a checkpoint that was to free space and has not. */
  journal_space_checkpoint_ms: 10_000,
  /** A checkpoint is made after this many bytes of journal, */
  checkpoint_min_bytes: 16 * 1_048_576,
  /** … or after this many times the size of the last one if that is more. A start replays them. */
  checkpoint_factor: 3,
  /** The records that were last written or read are kept in memory up to this size. */
  record_cache_bytes: 4 * 1_048_576,

  // ---- damaged records (server/damage.ts)

  /** All needed records are read this long after the start, at this speed, */
  scrub_first_ms: 5_000,
  scrub_bytes_per_second: 8 * 1_048_576,
  /** … and again after a rest that makes it this speed on average, and is at least this long. */
  scrub_average_bytes_per_second: 32_768,
  scrub_rest_ms: 60_000,
  /** While there are damaged records: how often they are counted, and a member's turn to join again. */
  damage_look_ms: 1_000,
  damage_turn_ms: 2_000,
  /**
   * With so many quarantined directories of the last day, a running replica does not join again for damage.
   */
  damage_repairs_per_day: 3,

  // ---- the process's log (host/log-output.ts)

  /** Lines wait for a reader that is behind, up to this size for each output. Further lines are lost. */
  log_backlog_bytes: 1_048_576,
  /** Interval at which they are offered to it again. */
  log_retry_ms: 20,

  // ---- watches

  /** With more unsent bytes than this a watch stream counts as slow, and reads from history. */
  watch_buffer_bytes: 1_048_576,
  /** A larger watch message is split between two revisions. */
  watch_message_bytes: 1_048_576,
  /** Changes that are read from history in one step, and the watchers that get them, as in etcd. */
  watch_slice_changes: 1_024,
  watch_slice_watchers: 512,
  /** A batch with more changes is not sent to the watchers directly; they read it from history. */
  watch_batch_changes: 8_192,
  /** The same for a batch with more bytes, previous values included. */
  watch_batch_bytes: 4 * 1_048_576,
  /** Time to send one batch to the watchers. Those that are left read it from history. */
  watch_fan_out_ms: 10,
  /** So many watchers of one range wait this long for more events during a burst (kv/watch/bursts.ts). */
  watch_burst_watchers: 128,
  watch_burst_ms: 10,
  /** Pairs of a change and a watched range in one step. With more, watchers read history one by one. */
  watch_pairs: 1_048_576,

  // ---- leases

  /** A replica grants no more. Those of peers are never refused. */
  leases_max: 1_000_000,
  /** Leases that expire together, and the pause before the next ones: 1,000 a second, as in etcd. */
  lease_expire_batch: 100,
  lease_expire_pause_ms: 100,
  /** Interval at which failed revocations and deletions of leased keys are retried. */
  lease_retry_ms: 1_000,
  /**
   * A lease whose keeper is away expires this long after its TTL, plus one step for each slot up to
   * seven, so that the replicas do not all revoke it at once.
   */
  lease_takeover_grace_ms: 10_000,
  lease_takeover_step_ms: 1_000,
  /** A catch-up, which may bring a renewal at another replica, delays an expiry by at most this time. */
  lease_catch_up_ms: 60_000,
  /** Keys whose lease no longer exists are deleted after this time. */
  lease_orphan_ms: 10_000,
  /** Shortest interval between two checkpoints of the remaining TTLs; */
  lease_checkpoint_ms: 5_000,
  /** … one millisecond is added for each of this many leases, */
  lease_checkpoint_per_ms: 2,
  /** … and if only time has passed, a checkpoint waits for this share of the shortest TTL. */
  lease_checkpoint_share: 0.05,

  ...gossipLimits,

  ...membershipLimits,

  // ---- users and roles

  /** A replica adds no more. Those of peers are never refused. */
  users_max: 100_000,
  roles_max: 100_000,
  /** How far users and roles may exceed the quota. */
  auth_extra_bytes: 16 * 1_048_576,
  /**
   * Length of a new name of a user or role, and of the keys in a new permission. They become part of system
   * keys, which are slow to find if they are longer than `key_bytes`.
   */
  auth_name_characters: 256,
  permission_key_bytes: 1_024,
  /** Permissions of one role, and their keys and range ends together. A role is read in one turn. */
  role_permissions: 1_000,
  role_key_bytes: 131_072,
  /** Permissions in all roles of one user, which are combined in one turn. */
  user_permissions: 2_000,
  /** Removed users, roles, grants and permissions that one change of them tries to collect. */
  auth_collected_facts: 128,
  /** Passwords that wait to be hashed. More are refused. */
  password_queue: 1_000,
  /** Logins that wait for the check of their passwords, from all hosts together. */
  waiting_logins: 1_000,
  /** A login with a longer name does not wait, unless there is such a user. */
  login_name_characters: 1_024,
  /** The thread that hashes passwords ends after this long without work. */
  password_idle_ms: 60_000,
  /** The highest bcrypt cost of a hash that is accepted or checked, unless --bcrypt-cost is higher. */
  password_hash_cost: 14,
  /** Passwords that need not be hashed again. */
  verified_passwords: 1_000,
  /** Tokens in use. A simple token beyond that is not extended. */
  auth_sessions: 100_000,
  /** Shortest interval between two log messages about wrong passwords. */
  auth_failure_log_ms: 60_000,
  /** How long a change of users or roles waits for the members in reach. */
  auth_replicated_ms: 2_000,
  /** A member that has not been heard of for this long counts as not connected. */
  auth_disconnected_ms: 3_000,

  // ---- merging

  /** Interval at which siblings are merged for good, and how many in one turn (protocol rule 4). */
  merge_look_ms: 500,
  merge_batch: 256,
  /**
   * Keys with siblings whose objects stay decoded. The others keep a summary (kv/keyspace/merge-summary.ts).
   */
  decoded_conflicts: 4,
  /** Updates of a sync batch that are decided before writers wait (kv/keyspace/early-outcomes.ts). */
  early_outcomes: 100_000,
  /** How long stable siblings wait for their merge record before another member writes it, at least. */
  merge_takeover_ms: 600_000,

  ...reportLimits,

  ...healLimits,

  /** How long one slice of background work may block the event loop. */
  slice_ms: 5,
} as const;
