/** Deletes objects that the spec no longer asks for. */
import { isOwnedBy, type ObjectWriter } from '../apply/object-writer.ts';
import { kinds } from '../desired/kinds.ts';
import { certificateName, headlessName, podName } from '../desired/names.ts';
import { REPLICA_LABEL } from '../desired/services.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Informers } from './informers.ts';

/** @param services number of replicas that have a Service of their own */
export async function deleteUndesired(
  informers: Informers,
  writer: ObjectWriter,
  key: string,
  store: EdgeStore,
  services: number,
): Promise<void> {
  const {
    spec,
    metadata: { name },
  } = store;
  const optional = {
    disruptionBudget: spec.podDisruptionBudget.enabled,
    autoscaler: spec.autoscaling !== undefined,
    networkPolicy: spec.networkPolicy.enabled,
  };
  for (const kind of ['disruptionBudget', 'autoscaler', 'networkPolicy'] as const) {
    const object = informers.of(kind, key).get(name);
    if (!optional[kind] && object !== undefined) await writer.deleteOwned(store, kinds[kind], object);
  }

  const { enabled, kind: monitorKind } = spec.monitoring;
  if (!enabled || monitorKind !== 'PodMonitor') await writer.deleteUnwatched(store, kinds.podMonitor, name);
  if (!enabled || monitorKind !== 'ServiceMonitor')
    await writer.deleteUnwatched(store, kinds.serviceMonitor, headlessName(name));
  // cert-manager would keep renewing an unused Secret.
  for (const port of ['client', 'peer'] as const)
    if (spec.tls[port].source !== 'CertManager')
      await writer.deleteUnwatched(store, kinds.certificate, certificateName(name, port));

  const desired = new Set(
    spec.service.perReplica ? Array.from({ length: services }, (_, ordinal) => podName(name, ordinal)) : [],
  );
  for (const [service, object] of informers.of('service', key)) {
    if (
      object.metadata.labels?.[REPLICA_LABEL] !== undefined &&
      !desired.has(service) &&
      isOwnedBy(object, store)
    )
      await writer.deleteOwned(store, kinds.service, object);
  }
}
