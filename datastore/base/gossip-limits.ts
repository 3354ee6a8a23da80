/** The part of `limits` that concerns the links between replicas. Use it through limits.ts. */

export const gossipLimits = {
  // ---- links between replicas

  /** The largest message. */
  frame_bytes: 16 * 1_048_576,
  /**
   * The largest message that is sent in parts. Only large values, if --max-request-bytes permits them, and
   * records of versions that did not divide large transactions need more than `frame_bytes`.
   */
  long_message_bytes: 256 * 1_048_576,
  /** The parts of incomplete messages, on all links together. Above it, links are closed (parts.ts). */
  incomplete_messages_bytes: 320 * 1_048_576,
  /** With more unsent bytes than this the queue to a peer is dropped, and anti-entropy takes over. */
  peer_buffer_bytes: 32 * 1_048_576,
  /** Bounds of the backoff between attempts to reach a peer. */
  dial_backoff_min_ms: 100,
  dial_backoff_max_ms: 10_000,
  /** Time to open a connection: TCP, TLS and WebSocket. The proof of membership has `handshake_ms`. */
  dial_timeout_ms: 10_000,
  /** Time to resolve a host name, and the number of its addresses that are used. */
  resolve_ms: 4_000,
  resolved_addresses: 256,
  /**
   * Interval at which members without a link are searched for at addresses that may be theirs, and the number
   * of simultaneous attempts.
   */
  seed_ms: 2_000,
  seed_dials: 8,
  /** A link that lasted this long resets its backoff. */
  link_steady_ms: 5_000,
  /** Time for the peer's hello to arrive. The side that was dialled allows as much for TLS and the proof. */
  handshake_ms: 10_000,
  /** Inbound links whose handshake is not over. The oldest one yields to a new one. */
  unknown_links: 64,
  /** Inbound connections, in all and before the peer's hello. One of them yields to a new one. */
  unproven_sockets: 256,
  /** What a peer may send before its hello has been accepted or it has proven that it is a member; */
  unproven_bytes: 4_608,
  /** … and afterwards until the link is accepted, in bytes and in messages that are kept. */
  early_bytes: 1_048_576,
  early_messages: 64,
  /** Size of the hello message, and of each text in it. */
  hello_bytes: 4_096,
  hello_text_bytes: 512,
  /** Interval of pings on a silent link, and the silence after which it is closed; */
  ping_ms: 3_000,
  silence_ms: 15_000,
  /** … the interval if there are more peers than this. */
  ping_few_peers: 15,
  ping_many_ms: 15_000,
  /** The silence that a link survives if there are that many peers, or if it is metered or slow. */
  silence_long_ms: 50_000,
  /**
   * The round trip of a slow link. If one has taken this long within `slow_link_memory_ms`, the link gets
   * `silence_long_ms`: TCP repeats a lost packet after more than a round trip, and doubles that each time.
   */
  slow_link_ms: 1_000,
  slow_link_memory_ms: 30_000,
  /** Other links are pinged at this interval, to measure the difference between the clocks. */
  ping_clock_ms: 30_000,
  ping_clock_many_ms: 120_000,
  /**
   * When a second link claims the same identity (a cloned disk), the first has this long to answer a ping.
   */
  clone_probe_ms: 1_500,
  /** Longer messages are sent in parts of this size, so that a slow link still shows activity. */
  part_bytes: 65_536,
  /** A longer message is sent in time slices, until more than `send_backlog_bytes` wait (paced-output.ts). */
  sent_at_once_bytes: 524_288,
  send_backlog_bytes: 8 * 1_048_576,
  /** With at least this many peers, messages between these sizes are packed (packing.ts). */
  packing_peers: 4,
  packed_bytes_min: 200,
  packed_bytes: 4_096,
  /** Compression takes up to 6 MiB for each link, so with more peers only those of the group get it. */
  compression_peers: 7,
  /** Shorter messages are not worth the time, and on a metered link their bundle does as well. */
  compressed_bytes_min: 512,
  compressed_metered_bytes_min: 2_048,
  /** A link that has inflated this much continues in the next turn (paced-input.ts). */
  inflated_turn_bytes: 65_536,
  /** How long a replica that stops, or closes a link, goes on sending. The rest is lost, with the reason. */
  stop_ms: 2_000,

  // ---- metered links (protocol rule 26)

  /** The lowest --peer-bandwidth. */
  bandwidth_bytes_min: 1_000,
  /** How long heartbeats, pulses and reports wait at most. Less than `lease_takeover_grace_ms`. */
  metered_delay_ms: 8_000,
  /** A bundle takes no further message when it has this size before compression, or this many messages. */
  bundle_bytes: 32_768,
  bundle_messages: 256,
  /** `part_bytes` of a metered link. */
  metered_part_bytes: 4_096,
  /** Interval of pings on a silent link, and on others. */
  ping_metered_ms: 20_000,
  ping_clock_metered_ms: 600_000,
  /** `frame_wait_ms` of a metered link: the other frame may be a heartbeat that waits. */
  frame_wait_metered_ms: 9_000,
  /** `pull_stall_ms` of a metered link, where one bundle can take 13 s, and of a response that has begun. */
  pull_stall_slow_ms: 15_000,
  /** Interval of anti-entropy while the peer reports nothing that is missing. */
  anti_entropy_metered_ms: 600_000,

  // ---- exchange of writes

  /**
   * A replica's frames wait at most this long to be sent together, and not at all after a pause of this
   * length.
   */
  push_batch_ms: 5,
  /** They wait this much longer while the log grows by `push_busy_records` in each `push_busy_window_ms`. */
  push_busy_ms: 20,
  push_busy_records: 125,
  push_busy_window_ms: 250,
  /** For each member above this number (pace.ts), */
  small_cluster_members: 8,
  /** … a few small frames wait this much longer, up to the maximum, */
  push_delay_member_ms: 12,
  push_delay_max_ms: 500,
  /** … and the interval of reports to peers that do not wait for them grows by this much. */
  background_report_member_ms: 400,
  /** A peer that has requested a report gets the following ones without that delay for this long. */
  report_request_ms: 30_000,
  /** This many bytes of frames are sent without waiting. */
  push_batch_bytes: 262_144,
  /** Interval at which a replica tells its peers when its frames were made. */
  made_ms: 100,
  /**
   * Frames that depend on another member's frame wait for it this long, up to this many bytes for each peer.
   */
  frame_wait_ms: 100,
  frame_wait_bytes: 16 * 1_048_576,
  /**
   * Shortest interval between two reports that no peer is waiting for: the longer of these two, the second
   * for each member.
   */
  report_ms: 100,
  report_member_ms: 40,
  /** Interval of pulses (protocol rule 20). With more peers than this, each pulse goes to some of them. */
  pulse_ms: 1_000,
  pulse_all_peers: 7,
  pulse_random_peers: 3,
  /** A peer whose knowledge of another member is older than this is told what is known here. */
  relay_ms: 5_000,
  /** Interval of anti-entropy with a random peer. */
  anti_entropy_ms: 5_000,
  /** … and with each peer, while `streaming_frames` arrive in each of those intervals. */
  anti_entropy_streaming_ms: 60_000,
  streaming_frames: 50,
  /** Shortest interval between two pulls from the same peer. */
  pull_interval_ms: 50,
  /**
   * After a response, frames that seem to be on their way are not requested for this many times as long as it
   * took, up to the maximum.
   */
  pull_rest_factor: 20,
  pull_rest_max_ms: 600_000,
  /** Frames may be on their way on a link for this long after its last data; less if a client waits. */
  link_busy_ms: 15_000,
  link_busy_urgent_ms: 3_000,
  /** After this long without progress a pull no longer blocks the next one. */
  pull_stall_ms: 3_000,
  /** Shortest interval between two exchanges of the whole state with a peer, unless the link is new. */
  full_sync_interval_ms: 60_000,
  /** One piece of an anti-entropy response. */
  answer_chunk_bytes: 65_536,
  /** Received pieces go to a temporary file whenever there are this many bytes of them. */
  spool_bytes: 2 * 1_048_576,
  /** With more unsent bytes than this to a peer, the response to it pauses. */
  answer_buffer_bytes: 1_048_576,
  /** Interval at which a paused response or a dropped queue checks whether the link has drained. */
  drain_poll_ms: 20,
  /** How long a linearizable read waits for a peer that does not respond, or whose writes do not arrive. */
  read_barrier_ms: 500,
  /** A peer is nearby if a round trip to it has taken at most this time. */
  nearby_ms: 5,
  /** Logs in the vector of a peer. */
  vector_logs: 65_536,
  /**
   * Number of a replica's frames that it remembers individually until all peers have reported them. Beyond
   * that, neighbouring frames are counted together.
   */
  unacked_entries: 4_096,
  /** --write-acks: how long a write waits until other replicas hold it. */
  write_acks_ms: 5_000,
} as const;
