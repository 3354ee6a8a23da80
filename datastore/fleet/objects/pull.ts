/** What becomes of a site's object when the hub's version of it is pulled: creations, deletions and uids. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import {
  EMPTY,
  equal,
  fields,
  itemsAt,
  list,
  nodeAt,
  number,
  replaceAt,
  string,
  textAt,
} from '../../merge/tree.ts';
import type { FieldsNode, TreeNode } from '../../merge/tree.ts';
import { bodyOf, mergeThreeWay, same } from './three-way.ts';

type Version = DecodedObject | null;

export interface LostVersion {
  /** The end whose version has lost. */
  readonly at: 'site' | 'hub';
  readonly why:
    'changed at both ends' | 'deleted at the other end' | 'created at both ends' | 'the hub was restored';
  /** Empty: the whole object. */
  readonly fields: readonly string[];
  readonly object: DecodedObject;
}

export interface Pulled {
  readonly object: Version;
  readonly lost: readonly LostVersion[];
}

export interface PullPorts {
  /** RFC 3339, in seconds. */
  now(): string;
  newUid(): string;
}

const withMetadata = (object: DecodedObject, name: string, value: TreeNode | undefined): DecodedObject => ({
  ...object,
  tree: replaceAt(object.tree, ['metadata', name], value),
});

export const isTerminating = ({ tree }: DecodedObject): boolean =>
  textAt(tree, 'metadata', 'deletionTimestamp') !== '';

/** Without what changes by itself. */
function authored(object: DecodedObject): FieldsNode {
  const metadata = ['labels', 'annotations'].map(
    (name) => [name, nodeAt(object.tree, 'metadata', name) ?? EMPTY] as const,
  );
  return replaceAt(bodyOf(object), ['metadata'], fields(metadata));
}

const STAMPS = ['lastHeartbeatTime', 'lastProbeTime'];

function statusWithoutHeartbeats({ tree }: DecodedObject): TreeNode | undefined {
  const status = nodeAt(tree, 'status');
  if (status?.kind !== 'fields') return status;
  const conditions = itemsAt(status, 'conditions').map((condition) =>
    condition.kind === 'fields'
      ? fields([...condition.entries].filter(([name]) => !STAMPS.includes(name)))
      : condition,
  );
  return replaceAt(status, ['conditions'], list(conditions));
}

/** How soon a change at the site must go to the hub. */
export function urgencyOf(base: DecodedObject, site: DecodedObject): 'now' | 'later' | 'never' {
  const [before, after] = [base, site].map(({ tree }) =>
    replaceAt(replaceAt(tree, ['status'], undefined), ['metadata', 'managedFields'], undefined),
  );
  if (base.apiVersion !== site.apiVersion || !equal(before!, after!)) return 'now';
  return same(statusWithoutHeartbeats(base), statusWithoutHeartbeats(site)) ? 'never' : 'later';
}

/**
 * The other end has deleted the object. That beats edits, but a finalizer that the deleter had not seen keeps
 * the object, terminating.
 */
function afterDeletion(
  base: DecodedObject,
  object: DecodedObject,
  at: 'site' | 'hub',
  ports: PullPorts,
): Pulled {
  const seen = itemsAt(base.tree, 'metadata', 'finalizers');
  const unseen = itemsAt(object.tree, 'metadata', 'finalizers').filter(
    (one) => !seen.some((other) => equal(one, other)),
  );
  const isEdited = !equal(authored(base), authored(object));
  const lost: LostVersion[] = isEdited ? [{ at, why: 'deleted at the other end', fields: [], object }] : [];
  if (unseen.length === 0) return { object: null, lost };
  if (isTerminating(object)) return { object, lost };
  const marked = withMetadata(object, 'deletionTimestamp', string(ports.now()));
  return { object: withMetadata(marked, 'deletionGracePeriodSeconds', number('0')), lost };
}

function mergeVersions(base: Version, site: DecodedObject, hub: DecodedObject): Pulled {
  const { object, lostAtSite, lostAtHub } = mergeThreeWay(base, site, hub);
  const lost = (at: 'site' | 'hub', paths: readonly string[], version: DecodedObject): LostVersion[] =>
    paths.length === 0
      ? []
      : [{ at, why: 'changed at both ends', fields: paths.filter((path) => path !== ''), object: version }];
  return { object, lost: [...lost('site', lostAtSite, site), ...lost('hub', lostAtHub, hub)] };
}

/** There are no tombstones: a base without its object means a deletion. */
export function pullOwn(base: Version, site: Version, hub: Version, ports: PullPorts): Pulled {
  if (site !== null && site.uid === hub?.uid)
    return mergeVersions(base?.uid === site.uid ? base : null, site, hub);
  const [atSite, atHub] = (
    [
      ['site', site],
      ['hub', hub],
    ] as const
  ).map(([at, object]): Pulled =>
    object !== null && object.uid === base?.uid
      ? afterDeletion(base, object, at, ports)
      : { object, lost: [] },
  ) as [Pulled, Pulled];
  const lost = [...atSite.lost, ...atHub.lost];
  // The site's object is running.
  if (atSite.object !== null && atHub.object !== null)
    lost.push({ at: 'hub', why: 'created at both ends', fields: [], object: atHub.object });
  return { object: atSite.object ?? atHub.object, lost };
}

/** What belongs to the copy of a shared object alone. */
const IDENTITY = [
  'uid',
  'creationTimestamp',
  'generation',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

function asVersionOf(copy: DecodedObject, shared: DecodedObject): DecodedObject {
  const object = IDENTITY.reduce(
    (one, name) => withMetadata(one, name, nodeAt(copy.tree, 'metadata', name)),
    shared,
  );
  return { ...object, uid: copy.uid, tree: replaceAt(object.tree, ['status'], nodeAt(copy.tree, 'status')) };
}

/** Only what the hub has changed since the base is applied, so a fix at the site holds until then. */
export function pullShared(base: Version, site: Version, hub: Version, ports: PullPorts): Pulled {
  if (hub === null) {
    // With a namespace, everything in it would end.
    if (base === null || site === null || (site.group === '' && site.kind === 'Namespace'))
      return { object: site, lost: [] };
    // No finalizer has been dealt with at the hub.
    return {
      ...afterDeletion(withMetadata(base, 'finalizers', undefined), site, 'site', ports),
      lost: lostWithCopy(base, site),
    };
  }
  if (site !== null) return mergeVersions(base && asVersionOf(site, base), site, asVersionOf(site, hub));
  const uid = ports.newUid();
  const copy = withMetadata(withMetadata(hub, 'uid', string(uid)), 'creationTimestamp', string(ports.now()));
  return { object: { ...copy, uid }, lost: [] };
}

/** Controllers add annotations to every copy, so only its spec tells of a fix. */
const lostWithCopy = (base: DecodedObject, copy: DecodedObject): LostVersion[] =>
  equal(bodyOf(base), bodyOf(copy))
    ? []
    : [{ at: 'site', why: 'deleted at the other end', fields: [], object: copy }];

/** The hub has forgotten the base. The site's object stays, and goes back to the hub. */
export function pullForgotten(bases: readonly Version[], site: Version, hub: Version): Pulled {
  const isKnown =
    hub === null || [site, ...bases].some((one) => one !== null && equal(authored(one), authored(hub)));
  return {
    object: site,
    lost: isKnown ? [] : [{ at: 'hub', why: 'the hub was restored', fields: [], object: hub }],
  };
}
