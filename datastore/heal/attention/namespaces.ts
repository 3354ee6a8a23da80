/**
 * A namespace that one site has deleted while another created objects in it. They would live on without a
 * namespace, and whoever used the name next would get them.
 *
 * The replica that holds such objects when the deletion arrives writes the namespace again, as terminating.
 * So Kubernetes' own controller deletes them, with their finalizers and grace periods, and no key is deleted
 * here because of a guess about its name. A namespace that has been created again is never touched.
 */
import { shellWord } from '../../base/printable.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import { supersedes } from '../../kv/keyspace/siblings.ts';
import { decode, encode } from '../../merge/codec/codec.ts';
import { isTerminating } from '../../merge/terminating.ts';
import { replaceAt, string } from '../../merge/tree.ts';
import { Space, type Key, type LogRecord, type Write } from '../../replication/types.ts';
import { identityOf, knewObject, unseenContents, type Content } from './namespace-contents.ts';
import { command, isEncrypted, NAMED_MAX, objectAt, rootOf, textOf, valueAt } from './objects.ts';
import type { Advice, NewSuspicion, ReportPorts, Suspicion } from './types.ts';
import { claimKey, claimOf, isRetained, recoveryOf, volumesOf } from './volumes.ts';

export const NAMESPACE = /\/namespaces\/[^/]+$/;

export interface NamespaceDetails {
  /** Of the deleted namespace; '' if it was encrypted. */
  readonly uid: string;
  readonly contents: readonly Content[];
  /** It has been written again. That happens only once, even if Kubernetes leaves an object. */
  readonly isReopened?: true;
}

const nameIn = (key: Key): string => key.slice(key.lastIndexOf('/') + 1);

/** Whether a namespace is deleted or terminating. */
export const isEnding = (keyspace: Keyspace, key: Key): boolean =>
  valueAt(keyspace, key) === null || isTerminating(objectAt(keyspace, key));

/** @param arriving the value of a peer's write, which is about to be applied */
export function namespaceSuspicions(
  key: Key,
  arriving: Uint8Array | null,
  record: LogRecord,
  keyspace: Keyspace,
): NewSuspicion<NamespaceDetails>[] {
  const entry = keyspace.state.keys.get(key);
  if (entry?.live == null) return [];
  const [before, after] = [decode(entry.live.value), arriving === null ? null : decode(arriving)];
  if (before === null ? !isEncrypted(entry.live.value) : before.kind !== 'Namespace') return [];
  const isReplaced =
    before !== null && after !== null && before.uid !== after.uid && knewObject(record, entry);
  const isGone = arriving === null || isReplaced;
  if (!isGone && (!isTerminating(after) || isTerminating(before))) return [];
  const contents = unseenContents(keyspace, { root: rootOf(key, 2), namespace: nameIn(key) }, record, isGone);
  const cause = contents.map(({ identity }) => identity).join();
  return contents.length === 0
    ? []
    : [{ type: 'namespace', key, cause, details: { uid: before?.uid ?? '', contents } }];
}

/**
 * A peer's volume whose claim is in a namespace that is terminating here. Kubernetes may delete the claim
 * before that peer has heard of it.
 */
export function doomedVolumeSuspicions(
  key: Key,
  arriving: Uint8Array | null,
  record: LogRecord,
  keyspace: Keyspace,
): NewSuspicion<NamespaceDetails>[] {
  const volume = arriving === null ? null : decode(arriving);
  if (volume?.kind !== 'PersistentVolume' || isRetained(volume)) return [];
  const [root, claim] = [rootOf(key, 2), claimOf(volume)];
  const namespaceKey = `${root}namespaces/${claim.namespace}`;
  const [known, namespace] = [objectAt(keyspace, key), objectAt(keyspace, namespaceKey)];
  if (!isTerminating(namespace) || (known !== null && claimOf(known).uid === claim.uid)) return [];
  const request = keyspace.state.keys.get(namespaceKey)!.record;
  if (request === null || supersedes(record, request)) return [];
  const contents = [{ key: claimKey(root, claim), identity: claim.uid, isListed: false }];
  return [{ type: 'namespace', key: namespaceKey, cause: key, details: { uid: namespace!.uid, contents } }];
}

/** Those that still exist. */
const remaining = (keyspace: Keyspace, contents: readonly Content[]): Content[] =>
  contents.filter(({ key, identity }) => {
    const entry = keyspace.state.keys.get(key);
    return entry !== undefined && identityOf(entry) === identity;
  });

const volumesIn = (
  keyspace: Keyspace,
  root: Key,
  contents: readonly Content[],
): ReturnType<typeof volumesOf> =>
  contents
    .filter(({ key }) => key.startsWith(`${root}persistentvolumeclaims/`))
    .flatMap(({ identity }) => volumesOf(keyspace, root, identity));

/** Lists the objects as lost writes while they still exist, so that they can be printed later. */
export function keepContents({ key, details }: Suspicion<NamespaceDetails>, ports: ReportPorts): void {
  const { keyspace } = ports;
  if (!isEnding(keyspace, key)) return;
  for (const content of remaining(keyspace, details.contents)) {
    const { live, record } = keyspace.state.keys.get(content.key)!;
    if (content.isListed) ports.keepEnded(content.key, live!.value, record!);
  }
}

/** The writes that keep the volumes of the unseen claims when these are deleted. */
export function retainVolumes(suspicion: Suspicion<NamespaceDetails>, keyspace: Keyspace): Write[] {
  const { key, details, dismissed } = suspicion;
  if (!isEnding(keyspace, key)) return [];
  const claims = dismissed === true ? remaining(keyspace, details.contents) : details.contents;
  return volumesIn(keyspace, rootOf(key, 2), claims)
    .filter(({ object }) => !isRetained(object))
    .map(({ key: volumeKey, object }) => {
      const tree = replaceAt(object.tree, ['spec', 'persistentVolumeReclaimPolicy'], string('Retain'));
      return { space: Space.client, key: volumeKey, value: encode({ ...object, tree }), lease: 0n };
    });
}

/** The write that lets Kubernetes empty the namespace; null if none is needed. */
export function reopening(suspicion: Suspicion<NamespaceDetails>, keyspace: Keyspace): Write | null {
  const { key, details, timeMs } = suspicion;
  // kube-apiserver may refuse a value that is not encrypted, and then lists no namespace at all.
  if (details.isReopened === true || details.uid === '' || valueAt(keyspace, key) !== null) return null;
  if (remaining(keyspace, details.contents).length === 0) return null;
  const name = nameIn(key);
  const time = new Date(timeMs).toISOString().replace(/\.\d+/, '');
  const labels = { 'kubernetes.io/metadata.name': name };
  const namespace = {
    kind: 'Namespace',
    apiVersion: 'v1',
    metadata: { name, uid: details.uid, creationTimestamp: time, deletionTimestamp: time, labels },
    spec: { finalizers: ['kubernetes'] },
    status: { phase: 'Terminating' },
  };
  return { space: Space.client, key, value: Buffer.from(`${JSON.stringify(namespace)}\n`), lease: 0n };
}

/** As kubectl names it: `secrets/a`, `widgets.example.com/b`. */
function kubectlName(root: Key, key: Key): string {
  const [first = '', ...rest] = textOf(key.slice(root.length)).split('/');
  const nested = first === 'services' ? (rest[0] === 'specs' ? first : rest[0]) : `${rest[0]}.${first}`;
  return `${rest.length === 2 ? first : nested}/${rest.at(-1)}`;
}

export function endedNamespace(suspicion: Suspicion<NamespaceDetails>, keyspace: Keyspace): Advice | null {
  const { key, details } = suspicion;
  const [root, name] = [rootOf(key, 2), nameIn(key)];
  const listed = details.contents.filter(({ isListed }) => isListed);
  const left = remaining(keyspace, listed);
  const names = (contents: readonly Content[]): string[] =>
    contents.map((each) => kubectlName(root, each.key));
  const more = listed.length > NAMED_MAX ? ` and ${listed.length - NAMED_MAX} more` : '';
  const named = names(listed.slice(0, NAMED_MAX)).join(', ') + more;
  const what = `One site has deleted the namespace ${name} while another put ${named} into it.`;
  const volumes = volumesIn(keyspace, root, listed).flatMap(({ object }) => recoveryOf(object));
  if (listed.length === 0 || (!isEnding(keyspace, key) && objectAt(keyspace, key)?.uid === details.uid))
    return null;
  if (!isEnding(keyspace, key)) {
    if (left.length === 0) return volumes.length === 0 ? null : { what, cure: volumes };
    return {
      what: `${what} It has been created again, and they are in the new one.`,
      cure: [
        'If they belong there, dismiss this. Otherwise:',
        command('kubectl', '-n', name, 'delete', ...names(left)),
      ],
    };
  }
  const create = command('kubectl', 'create', 'namespace', name);
  const byHand =
    left.length > 0 && valueAt(keyspace, key) === null
      ? [
          'While a member is missing, or if namespaces are encrypted, you must end them:',
          `${create} && kubectl delete namespace ${shellWord(name)}`,
        ]
      : [];
  const objects = listed.filter((each) => !each.key.startsWith(`${root}persistentvolumeclaims/`));
  return {
    what: `${what} They end with it${volumes.length === 0 ? '' : ', but their volumes are kept'}.`,
    cure: [
      ...byHand,
      'If they are not needed, dismiss this. Otherwise, once the namespace is gone, apply each again:',
      create,
      ...objects
        .slice(0, NAMED_MAX)
        .map(
          (each) => `${command('edgestore', 'conflicts', '--show', textOf(each.key))} | kubectl apply -f -`,
        ),
      ...volumes,
    ],
  };
}
