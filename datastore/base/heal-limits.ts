/** The times of a heal (heal/). They are part of `limits`. */
export const healLimits = {
  /** A member that has not been heard of for this long is out of reach; and how often that is looked at. */
  heal_away_ms: 3_000,
  heal_look_ms: 1_000,
  /** How long the controllers of a member that has returned may still act on what they believed before. */
  heal_settle_ms: 20_000,
  /** How long a rollout is watched after a heal. A controller that was refused waits longer each time. */
  heal_rollout_ms: 300_000,
  /** After this time a controller that was refused is made to try again. */
  heal_reminder_ms: 3_000,
  /** How far the caches of controllers may be behind the store while they take in a heal. */
  heal_caches_ms: 10_000,
  /** Pods are kept from a controller manager that has lost its Lease for at most this long. */
  heal_two_leaders_ms: 60_000,
  /** Corrections that are written in one turn. */
  heal_batch: 256,
} as const;
