/** Volumes and claims that no longer belong together, because each site has bound them differently. */
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { itemsAt, textAt } from '../../merge/tree.ts';
import type { Key } from '../../replication/types.ts';
import { command, findObjects, lostObjectOf, nameOf, namespaceOf, objectAt, rootOf } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';

export interface Claim {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export const claimOf = ({ tree }: DecodedObject): Claim => ({
  namespace: textAt(tree, 'spec', 'claimRef', 'namespace'),
  name: textAt(tree, 'spec', 'claimRef', 'name'),
  uid: textAt(tree, 'spec', 'claimRef', 'uid'),
});

export const claimKey = (root: Key, { namespace, name }: Claim): Key =>
  `${root}persistentvolumeclaims/${namespace}/${name}`;

export const volumesOf = (keyspace: Keyspace, root: Key, uid: string): ReturnType<typeof findObjects> =>
  findObjects(keyspace, `${root}persistentvolumes/`, uid, (volume) => claimOf(volume).uid === uid);

export const isRetained = ({ tree }: DecodedObject): boolean =>
  textAt(tree, 'spec', 'persistentVolumeReclaimPolicy') !== 'Delete';

const volumeNameOf = ({ tree }: DecodedObject): string => textAt(tree, 'spec', 'volumeName');
const handleOf = ({ tree }: DecodedObject): string => textAt(tree, 'spec', 'csi', 'volumeHandle');

export function volumeSuspicions(conflict: Conflict): NewSuspicion[] {
  const { key, kind, merge } = conflict;
  if (kind !== 'PersistentVolume' && kind !== 'PersistentVolumeClaim') return [];
  const [lost, won] = [lostObjectOf(conflict), merge?.object ?? null];
  if (lost === null || won === null) return [];
  if (kind === 'PersistentVolumeClaim')
    return lost.uid === won.uid && volumeNameOf(lost) === volumeNameOf(won)
      ? []
      : [{ type: 'volume-without-claim', key, cause: lost.uid, details: volumeNameOf(lost) }];
  if (handleOf(lost) !== handleOf(won)) return [createdTwice(key, lost)];
  const claim = claimOf(lost);
  return claim.uid === '' || claim.uid === claimOf(won).uid
    ? []
    : [{ type: 'claim-without-volume', key, cause: claim.uid, details: claim }];
}

/** A provisioner names a volume after its claim, so two that serve one claim give the same name. */
function createdTwice(key: Key, lost: DecodedObject): NewSuspicion {
  const what =
    `Two sites have each created the volume ${nameOf(lost)}. The storage with the handle ${handleOf(lost)} ` +
    'may hold data, and has no PersistentVolume any more.';
  const cure = ['Copy the data that you need, delete that storage in its own system, and dismiss this.'];
  return { type: 'stated', key, cause: handleOf(lost), details: { what, cure } };
}

/** The suspicion has the key of a claim, and the uid and the volume of the version that lost. */
export function volumeWithoutClaim(suspicion: Suspicion<string>, keyspace: Keyspace): Advice | null {
  const { key, cause: uid, details: lostVolume } = suspicion;
  const root = rootOf(key, 3);
  const claim = objectAt(keyspace, key);
  const used = claim === null ? '' : volumeNameOf(claim);
  // An unbound claim is about to get one of its volumes.
  const isInUse = (volume: DecodedObject): boolean =>
    claim?.uid === uid && (used === '' || used === nameOf(volume));
  // A volume that has been saved from deletion may be reserved for the name of the claim alone.
  const isReserved = (volume: DecodedObject): boolean =>
    nameOf(volume) === lostVolume && claimOf(volume).uid === '' && claimKey(root, claimOf(volume)) === key;
  const found = [
    ...volumesOf(keyspace, root, uid),
    ...findObjects(keyspace, `${root}persistentvolumes/`, lostVolume || uid, isReserved),
  ].find(({ object }) => !isInUse(object));
  if (found === undefined) return null;
  const volume = nameOf(found.object);
  const { namespace, name } = claimOf(found.object);
  if (claim !== null && used === volume)
    return {
      key: found.key,
      what: `Two sites have each created the claim ${namespace}/${name}. ${volume} names the lost one.`,
      cure: ['Bind it to the one that remains:', patch(volume, { claimRef: { uid: claim.uid } })],
    };
  return {
    key: found.key,
    what:
      `Two sites have each bound the claim ${namespace}/${name}. The volume ${volume} has lost it, and ` +
      `holds what pods have written there.${used === '' ? '' : ` New pods get ${used}.`}`,
    cure: [
      ...recoveryOf(found.object),
      'Or, once no pod uses it, give it up. Its storage is left for you to delete:',
      command('kubectl', 'delete', 'pv', volume),
    ],
  };
}

const patch = (volume: string, spec: object): string =>
  command('kubectl', 'patch', 'pv', volume, '-p', JSON.stringify({ spec }));

/** How to get at the data of a volume whose claim is gone. */
export function recoveryOf(volume: DecodedObject): string[] {
  const { tree } = volume;
  const { namespace, name: lost } = claimOf(volume);
  const name = `${lost}-recovered-${volume.uid.slice(0, 4)}`;
  const claim = {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { namespace, name },
    spec: {
      volumeName: nameOf(volume),
      storageClassName: textAt(tree, 'spec', 'storageClassName'),
      volumeMode: textAt(tree, 'spec', 'volumeMode') || undefined,
      accessModes: itemsAt(tree, 'spec', 'accessModes').map((mode) => textAt(mode)),
      resources: { requests: { storage: textAt(tree, 'spec', 'capacity', 'storage') } },
    },
  };
  return [
    `To get at the data of ${nameOf(volume)}, give it a claim of its own:`,
    patch(nameOf(volume), { persistentVolumeReclaimPolicy: 'Retain', claimRef: { name, uid: null } }),
    `${command('echo', JSON.stringify(claim))} | kubectl apply -f -`,
  ];
}

/** The suspicion has the key of a volume, and the claim that the version that lost was bound to. */
export function claimWithoutVolume({ key, details }: Suspicion<Claim>, keyspace: Keyspace): Advice | null {
  const root = rootOf(key, 2);
  const [volume, claim] = [objectAt(keyspace, key), objectAt(keyspace, claimKey(root, details))];
  if (volume === null || claim?.uid !== details.uid || volumeNameOf(claim) !== nameOf(volume)) return null;
  const owner = claimOf(volume);
  const namespace = namespaceOf(claim);
  // A claim of the same name is the case of `volumeWithoutClaim`.
  if (owner.uid === details.uid || claimKey(root, owner) === claimKey(root, details)) return null;
  const pods = findObjects(keyspace, `${root}pods/${namespace}/`, details.name, ({ tree }) =>
    itemsAt(tree, 'spec', 'volumes').some(
      (mounted) => textAt(mounted, 'persistentVolumeClaim', 'claimName') === details.name,
    ),
  ).map(({ object }) => nameOf(object));
  return {
    key: claimKey(root, details),
    what:
      `Two sites have each bound the volume ${nameOf(volume)}. It belongs to ${owner.namespace}/` +
      `${owner.name}, but the pods of the claim ${namespace}/${details.name} may have written to it, too.`,
    cure: [
      'Copy what these pods have written. Then delete the claim with its pods, and create them again:',
      command(
        'kubectl',
        '-n',
        namespace,
        'delete',
        `pvc/${details.name}`,
        ...pods.map((pod) => `pod/${pod}`),
      ),
    ],
  };
}
