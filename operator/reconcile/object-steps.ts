/** The steps of a reconciliation that write the objects of an EdgeStore, apart from the StatefulSet. */
import type { Clock, Random } from '../../datastore/host/host.ts';
import type { ObjectWriter } from '../apply/object-writer.ts';
import { expiryMs } from '../certificates/issue.ts';
import { retainCa } from '../certificates/retained-ca.ts';
import { credentialsIfNeeded, issueIfNeeded, secretText } from '../certificates/tls-secrets.ts';
import { adminTokenSecret } from '../desired/admin-token.ts';
import { caBundle } from '../desired/ca-bundle.ts';
import { dependents, prerequisites } from '../desired/desired.ts';
import { adminSecretName, mountedSecretName } from '../desired/names.ts';
import type { OperatorPods } from '../desired/network-policy.ts';
import type { ReplicaReport } from '../replica/replica-api.ts';
import { awaitsBootstrap, type EdgeStore } from '../resource/edgestore.ts';
import type { PendingEvent, Problem } from '../scale/plan.ts';
import type { CertificateSecretChecker } from './certificate-secrets.ts';
import type { ClaimAnnotator } from './claim-annotations.ts';
import { deleteUndesired } from './cleanup.ts';
import { identitySecret, type ClusterIdentity } from './identity.ts';
import type { Informers } from './informers.ts';
import type { ResourceMetrics } from './resource-metrics.ts';
import type { StatefulSetDefaults } from './stateful-set.ts';
import type { VolumeExpander } from './volume-expansion.ts';

export interface ObjectPorts {
  readonly informers: Informers;
  readonly writer: ObjectWriter;
  readonly volumes: VolumeExpander;
  readonly annotateClaims: ClaimAnnotator;
  readonly certificateSecrets: CertificateSecretChecker;
  readonly metrics: ResourceMetrics;
  readonly clock: Clock;
  readonly random: Random;
  readonly statefulSetDefaults: StatefulSetDefaults;
  readonly operatorPods: OperatorPods;
}

/** What a run has found so far. */
export interface Findings {
  readonly problems: Problem[];
  readonly events: PendingEvent[];
}

/**
 * Records the cluster ID once the first replica has created the cluster. From then on, replicas with an empty
 * volume join it. Returns null as long as there is no cluster, or if its ID could not be recorded.
 */
export async function recordCluster(
  { writer }: ObjectPorts,
  store: EdgeStore,
  identity: ClusterIdentity,
  reports: ReadonlyMap<number, ReplicaReport>,
  { problems, events }: Findings,
): Promise<string | null> {
  const first = reports.get(0);
  // A replica that runs before the bootstrap is one of an earlier EdgeStore.
  if (first === undefined || !first.serving || awaitsBootstrap(store)) return null;
  const problem = await writer.write(store, identitySecret(store, identity.token, first.clusterId), {
    ownerOptional: true,
  });
  if (problem !== null) {
    problems.push(problem);
    return null;
  }
  events.push({
    type: 'Normal',
    reason: 'ClusterCreated',
    note: `${first.name} created cluster ${first.clusterId}`,
  });
  return first.clusterId;
}

/** Writes the objects that pods need to start. */
export async function writePrerequisites(
  ports: ObjectPorts,
  key: string,
  store: EdgeStore,
  clusterExists: boolean,
  replicas: number,
  { problems, events }: Findings,
): Promise<void> {
  const { informers, writer, certificateSecrets, clock, random, statefulSetDefaults, operatorPods } = ports;
  const { clusterDomain } = statefulSetDefaults;
  if (informers.of('secret', key).get(adminSecretName(store.metadata.name)) === undefined) {
    const token = Buffer.from(random.bytes(32)).toString('base64url');
    problems.push(...(await writer.writeAll(store, [adminTokenSecret(store, token)])));
  }
  const ca = retainCa(store, informers.of('secret', key));
  const caProblem = ca === null ? null : await writer.write(store, ca, { ownerOptional: true });
  if (caProblem !== null) problems.push(caProblem);
  for (const port of ['client', 'peer'] as const) {
    const issued = await issueIfNeeded(
      store,
      port,
      clusterDomain,
      (name) => informers.of('secret', key).get(name),
      clock.wallMs(),
    );
    if (issued === null) continue;
    const failed = await writer.writeAll(store, issued.secrets);
    problems.push(...failed);
    if (failed.length === 0)
      events.push({
        type: 'Normal',
        reason: 'CertificateIssued',
        note: `Issued a certificate for the ${port} port: ${issued.reason}`,
      });
  }
  const credentials = await credentialsIfNeeded(
    store,
    (name) => informers.of('secret', key).get(name),
    clock.wallMs(),
  );
  if (credentials !== null) problems.push(...(await writer.writeAll(store, [credentials])));
  // The list of peers is written before the StatefulSet grows. A new pod reads from it that the cluster
  // exists.
  problems.push(
    ...(await writer.writeAll(
      store,
      prerequisites(store, clusterExists, replicas, clusterDomain, operatorPods),
    )),
    ...(await certificateSecrets.check(store)),
  );
  const bundle = caBundle(
    store,
    store.spec.tls.client.source === 'SelfSigned'
      ? secretText(informers.of('secret', key).get(mountedSecretName(store, 'client') ?? ''), 'ca.crt')
      : certificateSecrets.caOf(store, 'client'),
  );
  if (bundle !== null) problems.push(...(await writer.writeAll(store, [bundle])));
  reportExpiry(ports, key, store);
}

function reportExpiry(
  { informers, certificateSecrets, metrics }: ObjectPorts,
  key: string,
  store: EdgeStore,
): void {
  for (const port of ['client', 'peer'] as const) {
    const own = informers.of('secret', key).get(mountedSecretName(store, port) ?? '');
    metrics.certificate(
      key,
      port,
      store.spec.tls[port].source === 'SelfSigned'
        ? expiryMs(secretText(own, 'tls.crt'))
        : certificateSecrets.expiryMs(store, port),
    );
  }
}

/**
 * Writes the objects that refer to pods, and deletes those that are no longer desired.
 * @param services number of replicas that need a Service of their own
 */
export async function writeDependents(
  { informers, writer, volumes, annotateClaims }: ObjectPorts,
  key: string,
  store: EdgeStore,
  services: number,
  { problems }: Findings,
): Promise<void> {
  problems.push(...(await writer.writeAll(store, dependents(store, services))));
  await deleteUndesired(informers, writer, key, store, services);
  const claims = informers.byOrdinal('claim', key);
  await annotateClaims(claims.values());
  const problem = await volumes.expand(store, claims);
  if (problem !== null) problems.push(problem);
}
