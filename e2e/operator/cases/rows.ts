/** The cases of this suite, with their expected outcomes. Each step names the case that it belongs to. */

/**
 * What happens, and what must come out. After every step, no acknowledged write may be lost, no deleted key
 * may have returned, watchers must have no gaps, and all replicas must be equal (traffic/).
 */
export const rows = {
  // day-cases.ts: the pod returns on its volume. outpost-case.ts: the node returns after 24 times the
  // retention (an hour is six times the default), and the replica serves at once and catches up.
  away: 'a pod is deleted, or a node is lost for an hour: the replica returns',
  // drain-cases.ts
  successor: 'the operator is killed during a drain: its successor continues the same drain',
  lease: 'two operators: one holds the Lease, the other writes nothing',
  cancelled: 'an autoscaler adds replicas during a drain: the drain is cancelled, with an Event',
  blocked: 'a drain cannot complete: ScaleInBlocked says why, the pod stays, and it continues later',
  // day-cases.ts
  evicted: 'a pod is evicted: its writes are at the other replicas, which are not evicted',
  adopted: 'an EdgeStore is created again on retained volumes: only an annotation permits it',
  killed: 'all pods are killed at once: every acknowledged write exists',
  // upgrade-cases.ts
  rolled: 'upgrade and rollback of chart and image: one replica at a time, both versions read the data',
  // disk-cases.ts
  scaled: 'scaled 5 → 2 → 5: one drain at a time, new incarnations, no deleted key returns',
  putBack: 'the volume of a removed replica is put back by hand: its data are not used',
  // status-cases.ts
  quiet: 'normal scaling: the status never shows Degraded',
  refused: 'a change that the apiserver refuses: a condition and an Event have its words',
  broken: 'a pod that cannot start: the status says why, and the other replicas are not updated',
  hibernated: 'hibernation: no pods, and later the same data',
  // repair-cases.ts
  repaired: 'volumes are lost, or a replica is removed: replaced without an administrator',
  lost: 'the only volume is lost: the status says that a backup is needed',
} as const;

export type Row = keyof typeof rows;
