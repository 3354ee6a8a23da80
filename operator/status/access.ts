/** The condition OpenToAll: whether a client needs anything but a route to read and delete all data. */
import { condition, previousCondition, type BareCondition } from './condition.ts';
import type { StatusInput } from './input.ts';

export function openToAllCondition({ store, reports }: StatusInput): BareCondition {
  const { tls, networkPolicy } = store.spec;
  const before = previousCondition(store, 'OpenToAll');
  if (reports.size === 0 && before?.observedGeneration === store.metadata.generation) return before;
  // The replicas know better than the spec: users are data of the store, and an update may be under way.
  const bySpec = tls.client.clientCertAuth ? 'certificate' : 'none';
  const needs =
    reports.size === 0 ? [bySpec] : [...reports.values()].map(({ clientAuth }) => clientAuth ?? bySpec);
  if (needs.every((need) => need === 'certificate'))
    return condition('OpenToAll', false, 'Certificates', 'clients need a certificate');
  if (!needs.includes('none')) return condition('OpenToAll', false, 'Users', 'clients need a user');
  // An empty list admits everyone in a NetworkPolicy, but the operator adds itself and the replicas to it.
  if (networkPolicy.enabled && networkPolicy.clientFrom !== undefined)
    return condition(
      'OpenToAll',
      false,
      'NetworkPolicy',
      'only spec.networkPolicy.clientFrom may connect, if the network plugin enforces NetworkPolicies',
    );
  return condition(
    'OpenToAll',
    true,
    'NoAuthentication',
    'any pod can read and delete all data; to require certificates, set spec.tls.client.clientCertAuth',
  );
}
