/** What the page shows. The browser gets nothing else, so no value of a Secret may get in here. */

export interface Overview {
  readonly title: string;
  readonly replicas: readonly ReplicaView[];
  /** Sentences with the kind and the voters of each group. */
  readonly groups?: readonly string[] | undefined;
  readonly alarms: readonly AlarmView[];
  readonly conflicts: ConflictsView;
  /** The periods in which a member of a group was its primary without a majority. */
  readonly splits?:
    { readonly heads: readonly string[]; readonly rows: readonly (readonly string[])[] } | undefined;
  /** Only at a hub. */
  readonly fleet?: FleetView | undefined;
  /** Only with `edgestore dev` and `edgestore fleet dev`. */
  readonly demo?: DemoView | undefined;
}

export interface ReplicaView {
  readonly name: string;
  /** `unknown`: it could not be asked. */
  readonly state: 'ready' | 'not ready' | 'unknown';
  /** Why it is not ready, or could not be asked. */
  readonly reason?: string | undefined;
  readonly version?: string | undefined;
  readonly group?: string | undefined;
  readonly isPrimary?: boolean | undefined;
  readonly isLearner?: boolean | undefined;
  readonly links: readonly LinkView[];
}

export interface LinkView {
  readonly peer: string;
  readonly connected: boolean;
  /** The age of the oldest write of the replica that the peer does not have on disk. */
  readonly lagSeconds: number;
}

export interface AlarmView {
  readonly name: string;
  readonly replicas: readonly string[];
  readonly meaning: string;
  readonly remedy: string;
}

export interface ConflictsView {
  /** The newest first. */
  readonly lost: readonly LostEdit[];
  readonly needsPerson: readonly { readonly key: string; readonly what: string; readonly cure: string }[];
  readonly reverted: readonly { readonly key: string; readonly what: string }[];
  /** What is missing from the lists, and why. */
  readonly notes: readonly string[];
}

export interface LostEdit {
  readonly key: string;
  readonly time: string | null;
  readonly writtenAt: string;
  readonly rule: string;
  readonly fields: readonly FieldVersions[];
}

/** A value as text, or a remark that stands in for it. The page shows the two differently. */
export type ShownValue = string | { readonly remark: string };

export interface FieldVersions {
  /** Empty for the whole value. */
  readonly path: string;
  readonly lost: ShownValue;
  readonly current: ShownValue;
}

export interface FleetView {
  readonly sites: readonly SiteView[];
  readonly rollouts: readonly RolloutView[];
}

export interface SiteView {
  readonly name: string;
  readonly labels: string;
  readonly connected: boolean;
  /** In any rollout. */
  readonly isFailing: boolean;
  readonly pending: number;
  readonly conflicts: number;
  readonly refused: number;
  readonly note: string;
}

export interface RolloutView {
  readonly name: string;
  readonly ready: number;
  readonly sites: number;
  readonly isFailing: boolean;
  readonly summary: string;
  /** The sites that fail, differ or are away. */
  readonly note: string;
}

export interface DemoView {
  /** The names of what can be disconnected. */
  readonly choices: readonly string[];
  readonly disconnected: string | null;
  readonly object: string;
  /** The fields of the object at each place; null where it is missing or cannot be read. */
  readonly copies: readonly { readonly at: string; readonly data: Readonly<Record<string, string>> | null }[];
}
