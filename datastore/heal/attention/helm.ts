/**
 * A revision of a Helm release that two sites have written. Helm keeps each revision in a Secret or
 * ConfigMap, and knows nothing of the one that lost, while the objects have the changes of both.
 */
import { gunzipSync } from 'node:zlib';
import { loadAll } from 'js-yaml';
import { limits } from '../../base/limits.ts';
import type { Conflict } from '../../keyspace/conflict.ts';
import type { KeyEntry } from '../../storage/key-entry.ts';
import type { Keyspace } from '../../keyspace/keyspace.ts';
import { supersedes } from '../../keyspace/siblings.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { nodeAt } from '../../merge/tree.ts';
import type { Stamp } from '../../replica/types.ts';
import { command, lostObjectOf, shellWords, textOf } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';

const REVISION = /^(.*\/(secrets|configmaps)\/([^/]+)\/sh\.helm\.release\.v1\.([^/]+)\.v)(\d+)$/;
const LEFTOVERS_MAX = 50;

export interface HelmDetails {
  /** The two writes. */
  readonly stamps: readonly Stamp[];
  /** Objects that only the lost revision has, as namespace and KIND/NAME; null if that cannot be read. */
  readonly leftovers: readonly (readonly [string, string])[] | null;
}

/** Encrypted revisions have no uid to compare, so the later write wins. */
export const isLostRevision = ({ key, rule, value }: Conflict): boolean =>
  (rule === 'uid' || rule === 'last-writer') && value !== null && REVISION.test(key);

export function helmDetails(conflict: Conflict): HelmDetails {
  const namespace = REVISION.exec(conflict.key)![3]!;
  const [lost, won] = [lostObjectOf(conflict), conflict.merge?.object ?? null].map((revision) =>
    objectsOf(revision, namespace),
  );
  const kept = new Set(won?.map(String));
  return {
    stamps: [conflict.winner, conflict.loser],
    leftovers:
      lost && won ? lost.filter((object) => !kept.has(String(object))).slice(0, LEFTOVERS_MAX) : null,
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
  readonly metadata?: { readonly name?: string; readonly namespace?: string };
}

/** Helm writes a release as JSON, compressed with gzip, in base64. @returns null if it is anything else */
function objectsOf(revision: DecodedObject | null, namespace: string): [string, string][] | null {
  const node = nodeAt(revision?.tree, 'data', 'release');
  if (node?.kind !== 'bytes' && node?.kind !== 'string') return null;
  try {
    const packed = Buffer.from(Buffer.from(node.value).toString(), 'base64');
    const release = gunzipSync(packed, { maxOutputLength: limits.report_release_bytes }).toString();
    const manifests = loadAll((JSON.parse(release) as { manifest: string }).manifest) as (Manifest | null)[];
    return manifests.flatMap((manifest): [string, string][] => {
      const { apiVersion = '', kind, metadata } = manifest ?? {};
      if (kind === undefined || metadata?.name === undefined) return [];
      const group = apiVersion.includes('/') ? `.${apiVersion.split('/')[0]}` : '';
      return [[String(metadata.namespace ?? namespace), `${kind.toLowerCase()}${group}/${metadata.name}`]];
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
  return {
    what:
      `Two sites have each written revision ${revision} of the Helm release ${namespace}/${release}. Helm ` +
      'knows only one, but the objects have the changes of both.',
    cure: [
      ...(leftovers === null
        ? ['Delete the objects that only the lost revision has created.']
        : [
            'These were the values of the lost revision:',
            `${command('edgestore', 'conflicts', '--show', textOf(key))} | ${unpack} | jq .config`,
          ]),
      ...(leftovers?.length
        ? ['Only it has these objects. Delete them, unless your next upgrade has them:']
        : []),
      ...(leftovers ?? []).map(([where, object]) =>
        command('kubectl', '-n', where, 'delete', '--ignore-not-found', object),
      ),
      'Then run "helm upgrade" with the values that you want, or apply the revision that remains again:',
      `$ ${shellWords(...helm, 'rollback', release, String(latest.number))}`,
    ],
  };
}
