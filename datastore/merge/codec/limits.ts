export const limits = {
  /** Larger values stay opaque. A request to kube-apiserver can have 3 MiB, one to etcd 1.5 MiB. */
  value_bytes_max: 3 * 1024 * 1024,
  /** Values that are decoded of one object (value-budget.ts). Part of the merge rules. */
  values_max: 4_096,
  /**
   * Size of the merge metadata of one write, and of the changes that it lists. An update with more changes
   * lists the unchanged fields instead (diff/unchanged-fields.ts).
   */
  changes_bytes_max: 262_144,
  /** Memory that one listed change needs beside its path. */
  change_overhead_bytes: 16,
  /** Bytes that are moved to sort the maps of a value in CBOR. Each map moves all that is nested in it. */
  sorted_bytes_max: 16 * 1024 * 1024,
  /** Kinds and keys of list elements that are longer are not cached, because no quota counts the caches. */
  cached_text_length_max: 512,
  /** Structs within structs in protobuf. Only the schemas of custom resources nest without limit. */
  protobuf_depth_max: 256,
} as const;
