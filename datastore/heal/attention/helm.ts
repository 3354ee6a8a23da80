/**
 * A revision of a Helm release that two sites have written. Helm keeps each revision in a Secret or
 * ConfigMap, and knows nothing of the one that lost, while the objects have the changes of both.
 */
import { gunzipSync } from 'node:zlib';
import { loadAll } from 'js-yaml';
import { limits } from '../../base/limits.ts';
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import type { KeyEntry } from '../../disk/tables/key-entry.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import { supersedes } from '../../kv/keyspace/siblings.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { nodeAt } from '../../merge/tree.ts';
import type { Stamp } from '../../replication/types.ts';
import { command, lostObjectOf, shellWords, textOf } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';

const REVISION = /^(.*\/(secrets|configmaps)\/([^/]+)\/sh\.helm\.release\.v1\.([^/]+)\.v)(\d+)$/;
const LEFTOVERS_MAX = 50;

/** Deleting one of these deletes data, or other objects. */
const HOLDS_DATA = /^(persistentvolumeclaim|persistentvolume|namespace|customresourcedefinition\.[^/]+)\//;

/** `isKept`: it has `helm.sh/resource-policy: keep`. */
type Leftover = readonly [namespace: string, object: string, isKept?: boolean];

const nameOf = ([namespace, object]: Leftover): string => `${object} in ${namespace}`;
const isPrecious = ([, object, isKept]: Leftover): boolean => isKept === true || HOLDS_DATA.test(object);

export interface HelmDetails {
  /** The two writes. */
  readonly stamps: readonly Stamp[];
  /** Objects that only the lost revision has, as namespace and KIND/NAME; null if that cannot be read. */
  readonly leftovers: readonly Leftover[] | null;
}

/** Encrypted revisions have no uid to compare, so the later write wins. */
export const isLostRevision = ({ key, rule, value }: Conflict): boolean =>
  (rule === 'uid' || rule === 'last-writer') && value !== null && REVISION.test(key);

export function helmDetails(conflict: Conflict): HelmDetails {
  const namespace = REVISION.exec(conflict.key)![3]!;
  const lost = objectsOf(lostObjectOf(conflict), namespace);
  const won = objectsOf(conflict.merge?.object ?? null, namespace);
  const kept = new Set(won?.map(nameOf));
  return {
    stamps: [conflict.winner, conflict.loser],
    leftovers:
      lost && won ? lost.filter((object) => !kept.has(nameOf(object))).slice(0, LEFTOVERS_MAX) : null,
  };
}

export const helmSuspicion = (conflict: Conflict): Omit<NewSuspicion, 'details'> => ({
  type: 'helm',
  key: conflict.key,
  cause: lostObjectOf(conflict)?.uid ?? '',
});

interface Manifest {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: {
    readonly name?: string;
    readonly namespace?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
}

/** Helm writes a release as JSON, compressed with gzip, in base64. @returns null if it is anything else */
function objectsOf(revision: DecodedObject | null, namespace: string): Leftover[] | null {
  const node = nodeAt(revision?.tree, 'data', 'release');
  if (node?.kind !== 'bytes' && node?.kind !== 'string') return null;
  try {
    const packed = Buffer.from(Buffer.from(node.value).toString(), 'base64');
    const release = gunzipSync(packed, { maxOutputLength: limits.report_release_bytes }).toString();
    const manifests = loadAll((JSON.parse(release) as { manifest: string }).manifest) as (Manifest | null)[];
    return manifests.flatMap((manifest): Leftover[] => {
      const { apiVersion = '', kind, metadata } = manifest ?? {};
      if (kind === undefined || metadata?.name === undefined) return [];
      const group = apiVersion.includes('/') ? `.${apiVersion.split('/')[0]}` : '';
      const isKept = metadata.annotations?.['helm.sh/resource-policy'] === 'keep';
      return [
        [String(metadata.namespace ?? namespace), `${kind.toLowerCase()}${group}/${metadata.name}`, isKept],
      ];
    });
  } catch {
    return null;
  }
}

export function lostRevision({ key, details }: Suspicion<HelmDetails>, keyspace: Keyspace): Advice | null {
  const [, start = '', storage, namespace = '', release = '', revision] = REVISION.exec(key)!;
  let latest = { number: 0, entry: null as KeyEntry | null };
  keyspace.state.keys.walk(`${start}0`, `${start}:`, (entry) => {
    const number = Number(entry.key.slice(start.length));
    if (entry.live !== null && number > latest.number) latest = { number, entry };
  });
  if (latest.entry === null) return null;
  const { record, write } = latest.entry;
  const knowsBoth = record !== null && !write?.merged && details.stamps.every((s) => supersedes(record, s));
  if (latest.number > Number(revision) && knowsBoth) return null;
  const helm = [...(storage === 'secrets' ? [] : ['HELM_DRIVER=configmap']), 'helm', '-n', namespace];
  const unpack = `jq -r .data.release | ${storage === 'secrets' ? 'base64 -d | ' : ''}base64 -d | gunzip`;
  const { leftovers } = details;
  const precious = leftovers?.filter(isPrecious) ?? [];
  const disposable = leftovers?.filter((one) => !isPrecious(one)) ?? [];
  return {
    what:
      `Two sites have each written revision ${revision} of the Helm release ${namespace}/${release}. Helm ` +
      'knows only one, but the objects have the changes of both.',
    cure: [
      ...(leftovers === null
        ? ['Delete the objects that only the lost revision has created, unless they hold data.']
        : [
            'These were the values of the lost revision:',
            `${command('edgestore', 'conflicts', '--show', textOf(key))} | ${unpack} | jq .config`,
          ]),
      ...(disposable.length > 0
        ? ['Only it has these objects. Delete them, unless your next upgrade has them:']
        : []),
      ...disposable.map(([where, object]) =>
        command('kubectl', '-n', where, 'delete', '--ignore-not-found', object),
      ),
      ...precious.map(
        (one) => `Only it has ${nameOf(one)}, which may hold data. Keep that unless you are sure.`,
      ),
      'Then run "helm upgrade" with the values that you want, or apply the revision that remains again:',
      `$ ${shellWords(...helm, 'rollback', release, String(latest.number))}`,
    ],
  };
}
