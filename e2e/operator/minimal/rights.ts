/** `kubectl edgestore status` for users with limited permissions in a namespace. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { kubeconfigPath } from '../../../hack/cluster/kubeconfig.ts';
import { run } from '../../support/process.ts';
import { until } from '../../support/until.ts';
import { ROOT, type RealCluster } from '../real-cluster.ts';
import type { DeployedStore } from '../store.ts';

interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs the plugin as a user with this ClusterRole in the namespace, or with none. */
async function runAs(
  cluster: RealCluster,
  namespace: string,
  role: 'view' | 'edit' | null,
  args: readonly string[],
): Promise<CommandResult> {
  const name = role === null ? 'stranger' : `only-${role}`;
  await cluster.apply(
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name, namespace } },
    ...(role === null
      ? []
      : [
          {
            apiVersion: 'rbac.authorization.k8s.io/v1',
            kind: 'RoleBinding',
            metadata: { name, namespace },
            roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role },
            subjects: [{ kind: 'ServiceAccount', name, namespace }],
          },
        ]),
  );
  const config = JSON.parse(readFileSync(kubeconfigPath(cluster.settings), 'utf8')) as {
    users: { name: string }[];
  };
  const token = (await cluster.kubectl(['create', 'token', name, '-n', namespace])).trim();
  const file = join(cluster.folder, `kubeconfig.${name}`);
  writeFileSync(
    file,
    JSON.stringify({ ...config, users: [{ name: config.users[0]?.name, user: { token } }] }),
    { mode: 0o600 },
  );
  return run(
    process.execPath,
    [
      '--disable-warning=ExperimentalWarning',
      join(ROOT, 'operator/kubectl/main.ts'),
      ...args,
      '-n',
      namespace,
      '--kubeconfig',
      file,
    ],
    { timeoutMs: 60_000 },
  );
}

/**
 * With `view` the plugin shows the status and names the missing permission. With `edit` it shows everything.
 * Without a role it names the missing permission.
 */
export async function checkPermissions(
  cluster: RealCluster,
  { namespace, name }: DeployedStore,
): Promise<string> {
  const describe = ({ code, stdout, stderr }: CommandResult): string =>
    `exit code ${code}\n${stdout}${stderr}`;
  // It takes a moment until aggregated roles are effective.
  const view = await until('a user with the role view gets the status', 30, async () => {
    const answer = await runAs(cluster, namespace, 'view', ['status', name]);
    return answer.stdout === '' ? undefined : answer;
  });
  assert.ok(
    view.code === 1 && new RegExp(`^${namespace}/${name}: Ready, 3 of 3 replicas ready`).test(view.stdout),
    describe(view),
  );
  for (const ordinal of [0, 1, 2])
    assert.ok(
      new RegExp(
        `${name}-${ordinal} .*CaughtUp; metrics unavailable: requires permission to get pods/proxy`,
      ).test(view.stdout),
      describe(view),
    );
  const edit = await runAs(cluster, namespace, 'edit', ['status', name, '-o', 'json']);
  const [store] = JSON.parse(edit.stdout) as {
    replicas: { pod: string; revision?: number; links?: unknown[]; error?: string }[];
  }[];
  assert.ok(
    edit.code === 0 &&
      store?.replicas.length === 3 &&
      store.replicas.every(
        ({ revision, links, error }) => (revision ?? 0) > 0 && links?.length === 2 && error === undefined,
      ),
    describe(edit),
  );
  const none = await runAs(cluster, namespace, null, ['status', name]);
  assert.ok(
    none.code === 1 &&
      none.stdout === '' &&
      /edgestores.*is forbidden|cannot get resource "edgestores"/.test(none.stderr),
    describe(none),
  );
  return none.stderr.trim();
}
