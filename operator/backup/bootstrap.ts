/**
 * `spec.bootstrap`: a Job fills the volume of the first replica before the StatefulSet exists. The pods of
 * the replicas know nothing of it, so one that later loses its volume cannot restore the backup again.
 */
import type { V1PersistentVolumeClaim } from '@kubernetes/client-node';
import { isOwnedBy } from '../apply/object-writer.ts';
import { kinds } from '../desired/kinds.ts';
import { bootstrapJobName, claimName, identitySecretName, labelsOf } from '../desired/names.ts';
import { KEEP_ANNOTATIONS } from '../desired/ownerless.ts';
import { claimSpec } from '../desired/stateful-set.ts';
import { SPEC_LABEL, bootstrapJob, fileAccess, importAccess, type PodPart } from '../desired/worker-jobs.ts';
import { secretText } from '../certificates/tls-secrets.ts';
import type { EdgeStoreBackup } from '../resource/backup.ts';
import { awaitsBootstrap, type EdgeStore } from '../resource/edgestore.ts';
import type { BootstrapStatus } from '../resource/status.ts';
import type { Plain } from '../plain.ts';
import { formatTime } from '../runtime/timestamps.ts';
import {
  createObject,
  observeWorker,
  removeWorker,
  startWorker,
  workerInput,
  type BackupPorts,
} from './workers.ts';

/** On the claim that the operator has created for a bootstrap: the UID of the EdgeStore. */
const CLAIM_ANNOTATION = 'edgestore.dev/bootstrap-for';

const failing = (message: string): BootstrapStatus => ({ phase: 'Failing', message });
const running = (message: string): BootstrapStatus => ({ phase: 'Running', message });

/** Takes the next step. @returns status.bootstrap */
export async function advanceBootstrap(
  ports: BackupPorts,
  key: string,
  store: EdgeStore,
): Promise<BootstrapStatus | undefined> {
  const { informers, clock } = ports;
  const { name, uid } = store.metadata;
  const before = store.status?.bootstrap;
  if (store.spec.paused) return before;
  if (!awaitsBootstrap(store)) {
    // The Job stays until its result is in the status.
    await removeWorker(ports, informers.of('job', key).get(bootstrapJobName(name)));
    return before?.phase === 'Completed' || before?.phase === 'Skipped' ? before : undefined;
  }
  // Until the identity is that of this EdgeStore, the volumes may be those of an earlier one.
  const identity = informers.of('secret', key).get(identitySecretName(name));
  if (secretText(identity, 'uid') !== uid) return before;
  if (secretText(identity, 'clusterId') !== '')
    return { phase: 'Skipped', message: 'nothing was loaded, because the volumes have data already' };
  return { ...(await load(ports, key, store)), startTime: before?.startTime ?? formatTime(clock.wallMs()) };
}

/** How the Job gets the data, or why it cannot. */
function sourceOf({ informers }: BackupPorts, { metadata, spec }: EdgeStore): PodPart[] | BootstrapStatus {
  if (spec.bootstrap?.import !== undefined) return importAccess(spec.bootstrap.import);
  const { backupName, source, path = '' } = spec.bootstrap?.restore ?? {};
  if (source !== undefined) return fileAccess('restore', source, path);
  const backup = informers.backups.get(`${metadata.namespace}/${backupName}`) as EdgeStoreBackup | undefined;
  if (backup === undefined) return failing(`the EdgeStoreBackup ${backupName} does not exist`);
  const { status } = backup;
  if (status?.phase === 'Failed') return failing(`the EdgeStoreBackup ${backupName} has failed`);
  if (status?.phase !== 'Completed') return running(`waiting for the EdgeStoreBackup ${backupName}`);
  return fileAccess('restore', status.target ?? {}, status.path ?? '');
}

/** Creates the claim that the StatefulSet will use for the first replica. @returns what prevents it */
async function prepareClaim(ports: BackupPorts, key: string, store: EdgeStore): Promise<string | null> {
  const { namespace, uid } = store.metadata;
  const name = claimName(store.metadata.name, 0);
  const claim = ports.informers.of('claim', key).get(name);
  if (claim === undefined)
    return createObject(ports, kinds.claim, {
      metadata: {
        name,
        namespace,
        labels: labelsOf(store.metadata.name),
        annotations: { [CLAIM_ANNOTATION]: uid, ...KEEP_ANNOTATIONS },
      },
      spec: claimSpec(store, store.spec.storage.size),
    } satisfies Plain<V1PersistentVolumeClaim>);
  if (claim.metadata.deletionTimestamp !== undefined) return `the claim ${name} is being deleted`;
  return claim.metadata.annotations?.[CLAIM_ANNOTATION] === uid
    ? null
    : `the claim ${name} is older than this EdgeStore: delete it`;
}

async function load(ports: BackupPorts, key: string, store: EdgeStore): Promise<BootstrapStatus> {
  const source = sourceOf(ports, store);
  if (!Array.isArray(source)) return source;
  const desired = bootstrapJob(workerInput(ports, store), source);
  const { name, labels } = desired.metadata;
  const job = ports.informers.of('job', key).get(name);
  const obstacle = await prepareClaim(ports, key, store);
  if (obstacle !== null) {
    await removeWorker(ports, job);
    return failing(obstacle);
  }
  if (job === undefined) {
    const { problem, message } = await startWorker(ports, desired);
    return problem === null ? running(message) : failing(problem);
  }
  if (!isOwnedBy(job, store) || job.metadata.labels?.[SPEC_LABEL] !== labels?.[SPEC_LABEL]) {
    await removeWorker(ports, job);
    return running(`replacing the Job ${name}`);
  }
  const claim = ports.informers.byOrdinal('claim', key).get(0);
  const { result, failures, problem, message } = await observeWorker(ports, job, claim);
  if (result !== null) {
    const { location, revision, keys, sizeBytes } = result;
    return {
      phase: 'Completed',
      completionTime: formatTime(ports.clock.wallMs()),
      location,
      revision,
      keys,
      sizeBytes,
    };
  }
  if (failures === Infinity) return failing(`${message}; delete the Job ${name} to try again`);
  return problem === null ? running(message) : failing(problem);
}
