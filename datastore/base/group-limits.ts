/** The limits of groups. Times that are not here are fractions of `--election-timeout`. */
export const groupLimits = {
  election_timeout_min_ms: 500,
  /** Members tell each other their state this often within the election timeout. */
  ticks_per_timeout: 10,
  /** A primary hands over if one flush takes longer. */
  stuck_disk_ticks: 30,
  /** A member that has been unready for this long turns away the clients that require a leader. */
  no_leader_ticks: 20,
  /** A member that sends its clients elsewhere takes them again after so many election timeouts without a primary. */
  lagging_election_timeouts: 5,
  /** A call waits this long for its group, and twice the election timeout, as in etcd. */
  call_ms: 5_000,
  /** After an orderly stop, a member waits this many election timeouts for the members that went on. */
  outlived_timeouts: 30,
  /** So many periods without a majority are recorded in a store. */
  recorded_splits: 100,
  /** The shortest interval at which such a period is saved while it lasts. */
  split_save_ms: 1_000,
  /** A period counts for the alert if it has lasted this long, and for this long after its end. */
  split_alert_min_ms: 5_000,
  split_alert_for_ms: 3_600_000,
  /** A new primary raises its Lamport counter by at least this, above all unanswered writes. */
  takeover_counters: 65_536,
  /** Revisions of earlier primaries than these count as compacted. */
  spans: 256,
  /** So many terms of a quorum group are remembered. A member that has missed more discards all that is unsettled. */
  terms: 64,
  /** An entry with more bytes of records is sent without them, and followers fetch them in pieces. */
  entry_frame_bytes: 8 * 1_048_576,
  /** A busy primary collects writes until its last entry is committed, but at most this long. */
  entry_pause_ms: 10,
  /** The primary of a quorum group keeps this much for followers that lag. They skip older entries. */
  kept_rounds: 1_024,
  kept_frame_bytes: 16 * 1_048_576,
  /** The default and the limit of --group-voters. */
  voters: 5,
  voters_max: 7,
  /** While nothing happens, a member reads the witness's key once in so many election timeouts. */
  witness_read_timeouts: 5,
  /** After a change of the group's kind has failed, the primary waits for so many election timeouts. */
  kind_retry_timeouts: 5,
  /** A piece of the feed ends with the version that reaches one of these. */
  piece_versions: 512,
  piece_bytes: 1_048_576,
  /** The feed to a follower pauses when so much is not confirmed. */
  unconfirmed_pieces: 256,
  unconfirmed_bytes: 16 * 1_048_576,
  /** A follower that confirms nothing for this long must join again, so that it delays no compaction. */
  stalled_follower_ms: 60_000,
  /** Values that a follower keeps because they were overwritten before their versions came. */
  overwritten_bytes: 8 * 1_048_576,
  /** Messages to one member are sent together up to this size. */
  packet_bytes: 1_048_576,
  /** The longest answer to a call that a follower has passed on. */
  answer_bytes: 128 * 1_048_576,
} as const;
