/** What the status of an EdgeStore is computed from. */
import type { LoadReport, ReplicaReport } from '../replica/replica-api.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { DrainRecord } from '../resource/status.ts';
import type { Problem } from '../scale/plan.ts';

export interface PodState {
  readonly name: string;
  readonly ordinal: number;
  readonly ready: boolean;
  readonly image: string;
  /** Why the pod is not ready, as Kubernetes reports it; null: there is no reason yet. */
  readonly problem: Problem | null;
}

/** The last test of replication. `unknown`: there has been none since the operator started. */
export interface ProbeState {
  readonly result: 'passed' | 'failed' | 'unknown' | 'off';
  readonly message: string;
}

export interface StatusInput {
  readonly store: EdgeStore;
  readonly nowMs: number;
  readonly clusterId: string | null;
  /** Desired number of replicas, within the limits of autoscaling. */
  readonly desired: number;
  /** When the autoscaler last changed that number; undefined: never, or there is none. */
  readonly lastScaleTime: string | undefined;
  /** Replicas of the StatefulSet; null if it does not exist yet. */
  readonly current: number | null;
  /** Whether all replicas are stopped on purpose. */
  readonly hibernated: boolean;
  /** By ordinal. */
  readonly pods: readonly PodState[];
  /** UIDs of the claims, by ordinal. */
  readonly volumes: ReadonlyMap<number, string>;
  readonly reports: ReadonlyMap<number, ReplicaReport>;
  /** Without a group, the pod that the Service NAME-primary leads to; undefined: none. */
  readonly primary?: string | undefined;
  /** The group that the replicas have formed; undefined: none. */
  readonly group?: string | undefined;
  /** Of each replica, per second; null: not measured yet. */
  readonly load?: readonly LoadReport[] | null;
  readonly drain: DrainRecord | null;
  readonly scaleInBlocked: Problem | null;
  readonly updating: boolean;
  /** Why the rolling update does not continue yet, or why the first replica does not start. */
  readonly waitingFor: string | null;
  /** Whether a write of this run has failed. */
  readonly hasFailed?: boolean;
  readonly probe: ProbeState;
  /** The operator does nothing until a user has resolved this problem. */
  readonly refused: Problem | null;
  /** Problems that do not stop the operator. */
  readonly problems: readonly Problem[];
}
