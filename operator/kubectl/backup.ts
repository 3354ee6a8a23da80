/** `kubectl edgestore backup` and `restore`. They create a resource, and follow its status. */
import { setTimeout as sleep } from 'node:timers/promises';
import { printable, shellWord } from '../../datastore/base/printable.ts';
import type { Print } from '../../datastore/cli/progress.ts';
import { bytesText } from '../../datastore/cli/table.ts';
import { kinds } from '../desired/kinds.ts';
import { CONTAINER, selectorText } from '../desired/names.ts';
import { mergeFields } from '../desired/pod-template.ts';
import { BACKUP_KIND, type EdgeStoreBackup } from '../resource/backup.ts';
import { API_VERSION, KIND, type EdgeStore } from '../resource/edgestore.ts';
import { isNotFound, type KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import { isUnused } from '../status/claim.ts';

const POLL_MS = 500;
const NO_STATUS = 'waiting for the operator';

export interface PluginContext {
  readonly client: KubeClient;
  readonly namespace: string;
  readonly print: Print;
  /** `print`: only print the resource. `create`: do not wait for the result. */
  readonly mode: 'print' | 'create' | 'wait';
}

const get = async <T>({ client, namespace }: PluginContext, resource: Resource, name: string): Promise<T> =>
  (await client.call({ method: 'GET', path: pathOf(resource, namespace, name) })) as T;

/** Creates an object, and prints each new text about it until it is done. */
async function createAndFollow<T>(
  context: PluginContext,
  resource: Resource,
  body: object,
  describe: (object: T) => { readonly text: string; readonly done?: true },
): Promise<void> {
  const { client, namespace, print, mode } = context;
  if (mode === 'print') return print(JSON.stringify(body, null, 2));
  const { name } = (await client.call({ method: 'POST', path: pathOf(resource, namespace), body })).metadata;
  print(`${resource.kind.toLowerCase()}/${name} created`);
  let printed = '';
  while (mode === 'wait') {
    await sleep(POLL_MS);
    const { text, done } = describe(await get<T>(context, resource, name));
    if (text !== printed) print(printable((printed = text)));
    if (done) return;
  }
}

/** @param backupName undefined: a generated name @throws Error if the backup fails */
export async function requestBackup(
  context: PluginContext,
  name: string,
  backupName: string | undefined,
): Promise<void> {
  const { spec } = await get<EdgeStore>(context, kinds.edgestore, name);
  if (spec.backup === undefined) throw new Error(`${name} has no target for backups: set spec.backup.target`);
  const metadata = {
    ...(backupName === undefined ? { generateName: `${name}-` } : { name: backupName }),
    namespace: context.namespace,
  };
  const body = { apiVersion: API_VERSION, kind: BACKUP_KIND, metadata, spec: { edgeStoreName: name } };
  await createAndFollow<EdgeStoreBackup>(context, kinds.backup, body, ({ status }) => {
    if (status?.phase === 'Failed') throw new Error(`the backup has failed: ${status.message}`);
    if (status?.phase !== 'Completed') return { text: status?.message ?? NO_STATUS };
    return {
      text: `saved ${status.keys} keys (${bytesText(status.sizeBytes ?? 0)}) at ${status.location}`,
      done: true,
    };
  });
}

/** What the backup needed to reach its target, a restore needs too. But it has a replica's resources. */
function restoreTemplate({ backup, bootstrap }: Partial<EdgeStore['spec']> = {}): object | undefined {
  if (backup?.podTemplate === undefined) return bootstrap?.podTemplate;
  const spec = { containers: [{ name: CONTAINER, resources: undefined }] };
  return mergeFields(mergeFields(backup.podTemplate, { spec }), bootstrap?.podTemplate ?? {});
}

/** The EdgeStore as it was at the time of the backup. */
function restoredStore(name: string, { metadata, spec, status }: EdgeStoreBackup): object {
  // A copy must neither join the federation of the original, nor take the addresses of its load balancers.
  const omitted = [
    'paused',
    'hibernated',
    ...(name === spec.edgeStoreName ? [] : ['backup', 'federation', 'service']),
  ];
  const kept = Object.entries(status?.edgeStoreSpec ?? {}).filter(([field]) => !omitted.includes(field));
  return {
    apiVersion: API_VERSION,
    kind: KIND,
    metadata: { name, namespace: metadata.namespace },
    spec: {
      ...Object.fromEntries(kept),
      bootstrap: {
        restore: { backupName: metadata.name },
        podTemplate: restoreTemplate(status?.edgeStoreSpec),
      },
    },
  };
}

async function checkUnused(context: PluginContext, name: string): Promise<void> {
  const { client, namespace } = context;
  const store = await get(context, kinds.edgestore, name).catch((error: unknown) => {
    if (!isNotFound(error)) throw error;
  });
  const labelSelector = selectorText(name);
  const { items } = await client.call({
    method: 'GET',
    path: pathOf(kinds.claim, namespace),
    query: { labelSelector },
  });
  if (store === undefined && (items as KubeObject[]).every(isUnused)) return;
  throw new Error(
    `${store === undefined ? `volumes of ${name} exist` : `${name} exists`}, and a restore never ` +
      'overwrites data. Choose another name, or delete the present data for good: ' +
      (store === undefined
        ? ''
        : `kubectl delete edgestore -n ${shellWord(namespace)} ${shellWord(name)} && `) +
      `kubectl delete pvc -n ${shellWord(namespace)} -l ${shellWord(labelSelector)}`,
  );
}

/** Creates the EdgeStore `name` from a backup. @throws Error if it exists, or if the restore fails */
export async function requestRestore(
  context: PluginContext,
  name: string,
  backupName: string,
): Promise<void> {
  const backup = await get<EdgeStoreBackup>(context, kinds.backup, backupName);
  const { phase = 'Pending' } = backup.status ?? {};
  if (phase !== 'Completed') throw new Error(`the backup ${backupName} is ${phase}, not Completed`);
  if (context.mode !== 'print') await checkUnused(context, name);
  await createAndFollow<EdgeStore>(
    context,
    kinds.edgestore,
    restoredStore(name, backup),
    ({ status = {} }) => {
      const { bootstrap, conditions = [], readyReplicas, desiredReplicas } = status;
      if (bootstrap?.phase === 'Completed' && readyReplicas === desiredReplicas)
        return { text: `restored ${bootstrap.keys} keys from ${bootstrap.location}`, done: true };
      const active = (wanted: string) =>
        conditions.find((one) => one.type === wanted && one.status === 'True');
      const problem = active('Degraded');
      // Other problems, such as a volume that is not there yet, often go away.
      if (conditions.some(({ reason }) => reason === 'ProgressDeadlineExceeded'))
        throw new Error(`${problem?.message}. The operator keeps trying`);
      return { text: (problem ?? active('Progressing'))?.message ?? NO_STATUS };
    },
  );
}
