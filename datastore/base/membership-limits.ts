/** The part of `limits` that concerns members and their disks. Use it through limits.ts. */
export const membershipLimits = {
  /** Duration of one ballot, and the pause before the next, which doubles and is randomised. */
  agreement_round_ms: 2_000,
  agreement_pause_ms: 100,
  /** After another member's ballot, the proposers that wait begin within this time for each voter. */
  agreement_spread_ms: 30,
  /** A ballot's round is at most this much above the last one. */
  ballot_step: 1_000,
  /**
   * The highest round in 1970, and the highest number of a configuration. It grows by `ballot_step` in each
   * millisecond, until the year 2255.
   */
  ballot_rounds: 2 ** 40,
  /** The peer URLs that a client gives a member. The configuration is sent before a link is accepted. */
  peer_urls_bytes: 2_048,
  /** How long a membership change is attempted. */
  membership_change_ms: 5_000,
  /** For --strict-reconfig-check, a voter counts once it has been connected for this long, as in etcd. */
  steady_voter_ms: 5_000,
  /** How long adding or promoting a learner waits for the group to hear of it. */
  learner_change_ms: 2_000,
  /** A member without a link that is silent for this long is removed without a drain. A few pulses. */
  removal_silence_ms: 3_000,
  /** How long a removal waits for the member's drain: rounds of anti-entropy, if there is no direct link. */
  removal_drain_ms: 30_000,
  /** How long it then waits until all connected members hold the data. */
  removal_copies_ms: 500,
  /** How long a member stays drained for a removal. Much longer than the drain and the vote together. */
  removal_hold_ms: 60_000,
  /**
   * Interval at which a replica checks for pending proposals and for members that have been away too long.
   */
  membership_look_ms: 1_000,
  /** The longest pause before a member repeats a proposal of its own that keeps failing. */
  upkeep_pause_max_ms: 30_000,
  /**
   * A member's opinion on who is absent counts for the longer of these two times, the second for each member:
   * in a large cluster it is not heard every second.
   */
  opinion_ms: 10_000,
  opinion_member_ms: 1_000,
  /**
   * A forced configuration skips this many numbers, so that no vote under way can decide about its number.
   */
  forced_numbers: 1_000,
  /**
   * The same for the decision which part of a split cluster is kept. Several removals do not add up to it.
   */
  forced_decision_numbers: 1_000_000,
  /** Interval at which members that were removed by force are looked for: they may still run. */
  forced_look_ms: 60_000,
  /** Interval at which a joining replica repeats its request. */
  join_retry_ms: 1_000,
  /** How long a replica waits for a peer to name its cluster. It can delay the first start after a restore. */
  cluster_id_ms: 5_000,
  /** How often a restored replica without other members looks for other stores at their addresses. */
  restored_look_ms: 5_000,
  /** How long the alarm NO-MAJORITY lasts after a request to join that no majority has answered. */
  refused_join_ms: 30_000,
  /** How long a peer's configuration waits for a majority to confirm it. */
  unconfirmed_configuration_ms: 10_000,
  /** For how long a new store of one member is given up if the members of an earlier one connect. */
  new_store_ms: 600_000,
  /** How long an alarm about a peer lasts after its cause was last seen. */
  peer_alarm_ms: 60_000,
  /** How long writes wait for the proof of a report; at most once in `peer_alarm_ms`. */
  proof_wait_ms: 3_000,
  /** How long a peer gets no link after its update has failed: the first time, and at most. */
  blocked_peer_ms: 60_000,
  blocked_peer_max_ms: 3_600_000,
  /**
   * A donor whose disk is not verified checks at this interval whether it may respond to an empty replica,
   * and responds anyway after the longer time.
   */
  donor_unverified_retry_ms: 250,
  donor_unverified_wait_ms: 10_000,
  /**
   * After a restart, writes wait this long until all members have verified the disk. Then they go to the log
   * of a new incarnation.
   */
  disk_verification_ms: 2_000,
  /** The same, if all of them are about to confirm, or if `--peer-bandwidth` names one of them. */
  slow_verification_ms: 8_000,
  /** The same, if all of them are still about to confirm then: four handshakes take 10 s at 2 kB/s. */
  slowest_verification_ms: 15_000,
  /** A replica that has received changes for this long without writing anything appends a record. */
  log_marker_ms: 300_000,
  /** Interval at which a drain checks whether the other members hold everything. */
  drain_look_ms: 50,
  /** Interval at which the quarantined data directories are looked at. */
  quarantine_look_ms: 30_000,
  /** The status names a quarantined directory that has not been salvaged after this time. */
  quarantine_alarm_ms: 60_000,
  /** A process that has not ended this long after the time for flushing is ended at once. */
  shutdown_ms: 12_000,
  /** How long the end of the process waits for the other members to hold everything. */
  flush_ms: 3_000,
} as const;
