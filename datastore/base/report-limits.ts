/** The limits of what `edgestore conflicts` shows. They are part of `limits`. */

export const reportLimits = {
  /** Each category of the conflict log: its entries, those of one key, and their size. */
  conflict_entries: 4_096,
  conflict_key_entries: 64,
  conflict_bytes: 2_097_152,
  /** The longest value that is listed with its entry. */
  conflict_value_bytes: 8_192,
  /** The whole values that are kept of edits, and of each other category. One may take a quarter. */
  conflict_edit_values_bytes: 8_388_608,
  conflict_other_values_bytes: 524_288,
  /** How long entries are kept. */
  conflict_age_ms: 30 * 86_400_000,
  /** The larger the log is, the less often it is saved. */
  conflict_saved_bytes_per_ms: 100,
  /** How many kinds of objects it tells apart, and the longest name of one. The rest counts as `other`. */
  conflict_kinds: 256,
  conflict_kind_characters: 320,

  /** The shortest interval at which the report is checked and written. */
  report_look_ms: 1_000,
  /** Changes that each replica lists as taken back. */
  report_taken_back: 1_024,
  /** Matters that may need a person, dismissed ones included. */
  report_suspicions: 2_048,
  /** Objects of a deleted namespace: how many are looked at, and how many are listed. */
  report_decoded_objects: 2_048,
  report_namespace_objects: 200,
  /** A larger Helm release is not unpacked. */
  report_release_bytes: 8_388_608,
} as const;
