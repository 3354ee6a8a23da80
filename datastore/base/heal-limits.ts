/** The times of a heal (heal/). They are part of `limits`. */
export const healLimits = {
  /** A member that has not been heard of for this long is out of reach. */
  heal_away_ms: 3_000,
  /** How often that is looked at, and how often a write that waits is tried again. */
  heal_look_ms: 1_000,
  /** How far the caches of controllers may be behind the store, which cannot see them. */
  heal_settle_ms: 20_000,
  /** How often a deletion is tried before it counts as that of a controller (heal/pod-deletions.ts). */
  heal_deletion_tries: 6,
  /** The Lease of a deposed controller manager counts as expired after this time, whatever it says. */
  heal_two_leaders_ms: 60_000,
  /** Corrections that are written in one turn. */
  heal_batch: 256,
} as const;
