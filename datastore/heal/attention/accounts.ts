/** A ServiceAccount that two sites have created: tokens name the uid, so those of one site are refused. */
import type { Conflict } from '../../kv/keyspace/conflict.ts';
import type { Keyspace } from '../../kv/keyspace/keyspace.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { textAt } from '../../merge/tree.ts';
import { command, findObjects, NAMED_MAX, nameOf, namespaceOf, objectAt, rootOf } from './objects.ts';
import type { Advice, NewSuspicion, Suspicion } from './types.ts';

export const accountSuspicions = ({ key, kind, rule, merge }: Conflict): NewSuspicion[] =>
  kind === 'ServiceAccount' && rule === 'uid' && merge?.object != null
    ? [{ type: 'account', key, cause: merge.object.uid, details: null }]
    : [];

/** The cause is the uid that has won. */
export function refusedTokens({ key, cause, timeMs }: Suspicion, keyspace: Keyspace): Advice | null {
  const account = objectAt(keyspace, key);
  if (account?.uid !== cause) return null;
  const [namespace, name] = [namespaceOf(account), nameOf(account)];
  const pods = (test: (pod: DecodedObject) => boolean): string[] =>
    findObjects(
      keyspace,
      `${rootOf(key, 3)}pods/${namespace}/`,
      name,
      (pod) => textAt(pod.tree, 'spec', 'serviceAccountName') === name && test(pod),
    ).map(({ object }) => nameOf(object));
  const old = pods(({ tree }) => Date.parse(textAt(tree, 'metadata', 'creationTimestamp')) < timeMs);
  const areReplaced = old.length === 0 && pods(() => true).length > 0;
  // Control planes that start at the same time each create these, and renew their own tokens.
  const isBuiltIn = namespace.startsWith('kube-') || (namespace === 'default' && name === 'default');
  if (areReplaced || (isBuiltIn && old.length === 0)) return null;
  const replace = [
    `Replace ${old.length === NAMED_MAX ? 'its pods, at first these' : 'its pods'}, one after another:`,
    ...old.map((pod) => command('kubectl', '-n', namespace, 'delete', 'pod', pod)),
  ];
  return {
    what:
      `Two sites have each created the ServiceAccount ${namespace}/${name}. The tokens that one of them ` +
      'has issued are refused (401).',
    cure: [
      ...(old.length === 0 ? [] : replace),
      `Give new tokens to programs outside the cluster${old.length === 0 ? ', and dismiss this' : ''}:`,
      command('kubectl', '-n', namespace, 'create', 'token', name),
    ],
  };
}
