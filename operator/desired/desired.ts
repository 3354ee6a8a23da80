/**
 * The desired objects of an EdgeStore, except for the identity Secret, self-signed certificates and the
 * StatefulSet. Pure functions.
 */
import type { EdgeStore } from '../resource/edgestore.ts';
import { autoscaler } from './autoscaler.ts';
import { certManagerCertificate } from './certificate.ts';
import { peersConfigMap } from './config-map.ts';
import { disruptionBudget } from './disruption-budget.ts';
import type { DesiredObject } from './kinds.ts';
import { monitor } from './monitoring.ts';
import { networkPolicy, type OperatorPods } from './network-policy.ts';
import { clientService, headlessService, replicaService } from './services.ts';

const present = (objects: readonly (DesiredObject | null)[]): DesiredObject[] =>
  objects.filter((object) => object !== null);

/** Objects that must exist before the pods start. */
export function prerequisites(
  store: EdgeStore,
  clusterExists: boolean,
  replicas: number,
  clusterDomain: string,
  operator: OperatorPods,
): DesiredObject[] {
  return present([
    peersConfigMap(store, clusterExists, replicas, clusterDomain),
    headlessService(store),
    clientService(store),
    certManagerCertificate(store, 'client', clusterDomain),
    certManagerCertificate(store, 'peer', clusterDomain),
    networkPolicy(store, operator),
    disruptionBudget(store),
  ]);
}

/** Objects that refer to the pods. */
export function dependents(store: EdgeStore, replicas: number): DesiredObject[] {
  return present([
    ...(store.spec.service.perReplica
      ? Array.from({ length: replicas }, (_, ordinal) => replicaService(store, ordinal))
      : []),
    autoscaler(store),
    monitor(store),
  ]);
}
