/**
 * Fills aggregated ClusterRoles, such as `view`, `edit` and `admin`, as kube-controller-manager would. The
 * apiserver lets anybody bind an empty role, and at the sites these roles are not empty.
 */
import { decode, encode } from '../../merge/codec/codec.ts';
import { equal, itemsAt, list, nodeAt, replaceAt, textAt, type TreeNode } from '../../merge/tree.ts';
import type { Kv, KvEntry } from '../kv.ts';

function matches(selector: TreeNode, labels: TreeNode | undefined): boolean {
  const has = (key: string, value: TreeNode): boolean =>
    nodeAt(labels, key) !== undefined && textAt(labels, key) === textAt(value);
  const exact = nodeAt(selector, 'matchLabels');
  if (exact?.kind === 'fields' && ![...exact.entries].every(([key, value]) => has(key, value))) return false;
  return itemsAt(selector, 'matchExpressions').every((expression) => {
    const [key, operator] = [textAt(expression, 'key'), textAt(expression, 'operator')];
    const isFound = operator.endsWith('In')
      ? itemsAt(expression, 'values').some((value) => has(key, value))
      : nodeAt(labels, key) !== undefined;
    return isFound !== operator.includes('Not');
  });
}

/** One level. A role that it changes has it called again. @param entries all ClusterRoles */
export async function aggregateRoles(kv: Kv, entries: readonly KvEntry[]): Promise<void> {
  const roles = entries
    .toSorted((a, b) => (a.key < b.key ? -1 : 1))
    .flatMap((entry) => {
      const role = decode(entry.value);
      return role === null ? [] : [{ ...entry, role }];
    });
  for (const { key, modRevision, role } of roles) {
    const selectors = itemsAt(role.tree, 'aggregationRule', 'clusterRoleSelectors');
    if (selectors.length === 0) continue;
    const all = roles
      .filter(
        (other) =>
          other.key !== key &&
          selectors.some((one) => matches(one, nodeAt(other.role.tree, 'metadata', 'labels'))),
      )
      .flatMap((other) => itemsAt(other.role.tree, 'rules'));
    const rules = all.filter((rule, i) => all.findIndex((other) => equal(rule, other)) === i);
    const present = itemsAt(role.tree, 'rules');
    if (rules.length === present.length && rules.every((rule) => present.some((other) => equal(rule, other))))
      continue;
    const value = encode({ ...role, tree: replaceAt(role.tree, ['rules'], list(rules)) });
    await kv.txn({ unchanged: [[key, modRevision]], writes: [{ key, value }] });
  }
}
