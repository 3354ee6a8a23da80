/** The limits and times of the connections between sites and gateways. */
export const linkLimits = {
  /** Unsent bytes above which the other end counts as not reading. */
  unsent_bytes: 33_554_432,

  /** Connections that have not shown a site's certificate yet, and the time that they have. */
  strangers: 2_048,
  stranger_ms: 30_000,
  /** A request to join or to the witness, or the answer to it. */
  join_bytes: 4_096,

  /** Silence is counted in steps of this time. A site pings just under four minutes after the last ping. */
  silence_step_ms: 29_000,
  site_silent_steps: 7,
  gateway_silent_steps: 10,
  /** More than this within a step is part of a message, and not a ping or a pong. */
  receiving_bytes: 1_024,
  /** How long the answer to a ping may take, and how long if another replica asks for the link. */
  pong_ms: 60_000,
  contested_pong_ms: 10_000,
  /** How long the other end may take to confirm the end of a connection. */
  close_ms: 5_000,
} as const;
