/** The Deployments of the simulation. Each uid and each value of a field is a number that is used once. */

export const PREFIX = '/registry/';
export const DEPLOYMENTS = `${PREFIX}deployments/`;
export const FIRST_VALUE = 7_000_000;
export const FIELDS = ['label', 'history', 'ready', 'status'] as const;
export type Field = (typeof FIELDS)[number];

export interface SimObject extends Readonly<Record<Field, number>> {
  readonly uid: string;
  readonly finalizers: readonly string[];
  readonly isTerminating: boolean;
}

export interface Stored {
  metadata: {
    uid: string;
    generation: number;
    labels: Record<string, string>;
    annotations?: Record<string, string>;
    finalizers?: string[];
    deletionTimestamp?: string;
    deletionGracePeriodSeconds?: number;
  };
  spec: { revisionHistoryLimit: number; minReadySeconds: number };
  status: { collisionCount: number };
}

export const PATHS: Record<Field, string> = {
  label: 'metadata/labels/value',
  history: 'spec/revisionHistoryLimit',
  ready: 'spec/minReadySeconds',
  status: 'status',
};

export const parse = (value: Uint8Array): Stored => JSON.parse(Buffer.from(value).toString()) as Stored;
export const bytesOf = (stored: Stored): Uint8Array => Buffer.from(`${JSON.stringify(stored)}\n`);
export const keyOf = (namespace: string, name: string): string => `${PREFIX}deployments/${namespace}/${name}`;

export const summaryOf = ({ metadata, spec, status }: Stored): SimObject => ({
  // An apiserver appends to the uid of what was created at the hub.
  uid: metadata.uid.split('.')[0]!,
  label: Number(metadata.labels.value),
  history: spec.revisionHistoryLimit,
  ready: spec.minReadySeconds,
  status: status.collisionCount,
  finalizers: (metadata.finalizers ?? []).toSorted(),
  isTerminating: metadata.deletionTimestamp !== undefined,
});

export function setField(stored: Stored, field: Field, value: number): void {
  if (field === 'label') stored.metadata.labels.value = String(value);
  else if (field === 'status') stored.status.collisionCount = value;
  else {
    stored.spec[field === 'history' ? 'revisionHistoryLimit' : 'minReadySeconds'] = value;
    stored.metadata.generation++;
  }
}

export function blank(namespace: string, name: string, uid: string): Stored {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name, image: name }] } };
  const object = {
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: { name, namespace, uid, generation: 1, labels: {} },
    spec: { selector: { matchLabels: labels }, template, minReadySeconds: 0, revisionHistoryLimit: 0 },
    status: { collisionCount: 0 },
  };
  return object;
}
