/**
 * Custom resources that one site has stored while another removed their version from the definition, or the
 * definition itself. kube-apiserver cannot list a kind if one object has a version that it does not know.
 */
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import { decode } from '../../merge/codec/codec.ts';
import { detectKind } from '../../merge/detect-kind.ts';
import type { Key } from '../../replication/types.ts';
import { command, headOf, isEncrypted, NAMED_MAX, rootOf, textOf, valueAt, walkFolder } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';

export const DEFINITIONS = '/apiextensions.k8s.io/customresourcedefinitions/';

/** kube-apiserver stores definitions as JSON. They are often too large for `decode`. */
function versionsOf(definition: Uint8Array | null): string[] | null {
  if (definition === null) return [];
  if (detectKind(definition) !== 'apiextensions.k8s.io/CustomResourceDefinition') return null;
  try {
    const { spec } = JSON.parse(Buffer.from(definition).toString()) as {
      spec: { versions: { name: string }[] };
    };
    return spec.versions.map(({ name }) => name);
  } catch {
    return null;
  }
}

/** @param arriving the value of a peer's write, which is about to be applied */
export function definitionSuspicions(
  key: Key,
  arriving: Uint8Array | null,
  keyspace: Keyspace,
): NewSuspicion[] {
  const [before, after] = [versionsOf(valueAt(keyspace, key)), versionsOf(arriving)];
  if (before === null || after === null || before.length === 0) return [];
  // The write may lose, so a version that only it has may be dropped, too.
  return before.join() === after.join() ? [] : [{ type: 'definition', key, cause: '', details: null }];
}

function storedVersionOf(value: Uint8Array): string | undefined {
  const apiVersion = /^\{"apiVersion":"([^"]+)"/.exec(headOf(value))?.[1] ?? decode(value)?.apiVersion;
  return apiVersion?.split('/')[1];
}

export function strandedObjects({ key }: Suspicion, keyspace: Keyspace): Advice | null {
  const versions = versionsOf(valueAt(keyspace, key));
  if (versions === null) return null;
  const name = key.slice(key.lastIndexOf('/') + 1);
  const folder = `${rootOf(key, 3)}${name.slice(name.indexOf('.') + 1)}/${name.split('.')[0]}/`;
  const objects: string[] = [];
  const missing = new Set<string>();
  walkFolder(keyspace, folder, (entry) => {
    const { value } = entry.live!;
    const version = isEncrypted(value) ? undefined : storedVersionOf(value);
    if (versions.length > 0 && (version === undefined || versions.includes(version))) return false;
    if (version !== undefined) missing.add(version);
    return objects.push(textOf(entry.key.slice(folder.length))) === NAMED_MAX;
  });
  if (objects.length === 0) return null;
  const named = `${objects.join(', ')}${objects.length === NAMED_MAX ? ' and perhaps more' : ''}`;
  if (versions.length === 0)
    return {
      what:
        `One site has deleted the definition ${name} while another stored ${named}. Whoever creates the ` +
        'definition again gets these objects.',
      cure: [
        'Apply the definition again. If you do not need its objects, then delete it with them:',
        command('kubectl', 'delete', 'crd', name),
      ],
    };
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  const additions = [...missing].map((version) => ({
    op: 'add',
    path: '/spec/versions/-',
    value: { name: version, served: false, storage: false, schema },
  }));
  return {
    what:
      `One site has removed ${[...missing].join(', ')} from the definition ${name} while another stored ` +
      `${named} in it. The kind cannot be listed, and namespaces cannot be deleted.`,
    cure: [
      'Add the version again. A conversion webhook must know it, too:',
      command('kubectl', 'patch', 'crd', name, '--type', 'json', '-p', JSON.stringify(additions)),
      'Store the objects in the current version. After that, the old one can be removed:',
      `${command('kubectl', 'get', name, '-A', '-o', 'json')} | kubectl replace -f -`,
    ],
  };
}
