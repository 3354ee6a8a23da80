/** What the plugin knows of a store and its replicas. */
import type { ReplicaFigures } from '../../datastore/cli/figures.ts';
import type { BackupOverview, Condition, EdgeStoreStatus, LagBucket } from '../resource/status.ts';

export interface ReplicaSummary extends Partial<ReplicaFigures> {
  readonly pod: string;
  readonly node?: string;
  /** Whether the pod is ready. */
  readonly ready: boolean;
  /** As reported by the operator. */
  readonly lag?: LagBucket;
  /** Why the pod is not ready, as reported by the operator. */
  readonly problem?: string;
  /** Why the metrics of the replica could not be read. */
  readonly error?: string;
}

export interface StoreSummary {
  readonly namespace: string;
  readonly name: string;
  readonly desired: number;
  readonly ready: number;
  readonly phase?: string;
  /** Set if the operator is down, or if the status does not match the spec or the pods. */
  readonly outdated?: true;
  /** The primary of the group or, without a group, the pod behind the Service NAME-primary. */
  readonly primary?: string;
  /** What is known instead, if the replicas of a group do not name exactly one primary. */
  readonly primaryNote?: string;
  /** The group that the replicas have formed. */
  readonly group?: string;
  readonly groupKind?: string;
  readonly voters?: readonly string[];
  readonly witness?: EdgeStoreStatus['witness'];
  readonly clusterId?: string;
  /** The pod that is being removed. */
  readonly draining?: string;
  readonly backup?: BackupOverview;
  readonly conditions: readonly Condition[];
  readonly replicas: readonly ReplicaSummary[];
}
