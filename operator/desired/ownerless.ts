/** Objects that outlive their EdgeStore: its identity, its CA, its claims, and the records of its backups. */
import type { DesiredObject } from './kinds.ts';

/**
 * Argo CD can track by the label app.kubernetes.io/instance. It then takes an object without an owner for a
 * leftover of the application with the name of the EdgeStore, and deletes it.
 */
export const KEEP_ANNOTATIONS: Readonly<Record<string, string>> = {
  'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

export function ownerless({ resource, object }: DesiredObject): DesiredObject {
  const { ownerReferences: _, ...metadata } = object.metadata;
  const annotations = { ...metadata.annotations, ...KEEP_ANNOTATIONS };
  return { resource, object: { ...object, metadata: { ...metadata, annotations } } };
}
