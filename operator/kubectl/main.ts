#!/usr/bin/env node
/** `kubectl edgestore`: a kubectl plugin. kubectl finds it in $PATH as `kubectl-edgestore`. */
import { spawnSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { errorText } from '../../datastore/admin/error-text.ts';
import { printable, printableLines } from '../../datastore/base/printable.ts';
import { nodeClock } from '../../datastore/host/node-clock.ts';
import { CONTAINER } from '../desired/names.ts';
import { createClient } from '../runtime/client.ts';
import { connectLikeKubectl } from '../runtime/connection.ts';
import { requestBackup, requestRestore } from './backup.ts';
import type { PluginContext } from './backup.ts';
import { isHealthy, storesText } from './render.ts';
import { fetchStores } from './fetch.ts';
import { repairReplica } from './repair.ts';

const usages: Readonly<Record<string, string>> = {
  status: `kubectl edgestore status [NAME] [-n NAMESPACE | -A] [-o table|json]

Shows the status of EdgeStores: conditions and replicas as the operator reports them, and
the revision, size, version and replication lag that each replica reports itself.

Requires permission to get and list edgestores, to list pods, and to get pods/proxy, as in
the roles edit and admin. With the role view, only the report of the operator is shown.

Exits with 1 if an EdgeStore is not available or a replica could not be read.`,

  backup: `kubectl edgestore backup NAME [--name BACKUP] [--no-wait | --dry-run] [-n NAMESPACE]

Backs up an EdgeStore to its spec.backup.target, and waits for the result. "kubectl get estb" lists
the backups. Requires permission to get edgestores, and to create and get edgestorebackups.`,

  restore: `kubectl edgestore restore NAME --from BACKUP [--no-wait | --dry-run] [-n NAMESPACE]

Creates the EdgeStore NAME with the data and the spec of a backup, and waits until it is ready. Fails
if NAME or its volumes exist. Under a new name, the fields backup, federation and service are left
out. --dry-run only prints the manifest. Requires permission to get edgestorebackups, to create and
get edgestores, and to list persistentvolumeclaims.`,

  repair: `kubectl edgestore repair POD [--force] [-n NAMESPACE]

Replaces the volume of a replica with an empty one, after its disk or node has been lost for good.
The replica gets its data from the others. Fails if no other replica is ready. With --force, also
replaces a replica that is ready, and does not wait for an unreachable node. Requires permission
to get edgestores, and to list and delete pods and persistentvolumeclaims.`,

  exec: `kubectl edgestore exec POD [-n NAMESPACE] -- COMMAND...

Runs a command of edgestore in the pod of a replica, for example "member list", "conflicts" or
"drain --state". Requires permission to create pods/exec.`,
};

const commonUsage = `All commands use the cluster, user and namespace that kubectl would use, and take its
flags --kubeconfig, --context, --cluster and --user.`;

class UsageError extends Error {}

const print = (text: string): void => void process.stdout.write(`${printableLines(text)}\n`);
const complain = (line: string): void => void process.stderr.write(`${line}\n`);

const unknownCommand = (command: string): UsageError =>
  new UsageError(`unknown command "${command}"; the commands are status, backup, restore, repair and exec`);

/** Runs `edgestore COMMAND...` with `kubectl exec`. Returns its exit code. */
function execute(pod: string, command: readonly string[], flags: Readonly<Record<string, string>>): number {
  const given = Object.entries(flags).flatMap(([name, value]) =>
    value === '' ? [] : [`--${name}=${value}`],
  );
  const args = [...given, 'exec', pod, '-c', CONTAINER, '--', 'edgestore', ...command];
  const { error, status } = spawnSync('kubectl', args, { stdio: 'inherit' });
  if (error !== undefined) throw error;
  return status ?? 1;
}

async function main(args: readonly string[]): Promise<number> {
  const end = args.indexOf('--');
  const { values, positionals } = parseArgs({
    args: args.slice(0, end < 0 ? args.length : end),
    allowPositionals: true,
    options: {
      namespace: { type: 'string', short: 'n' },
      'all-namespaces': { type: 'boolean', short: 'A', default: false },
      output: { type: 'string', short: 'o', default: 'table' },
      kubeconfig: { type: 'string', default: '' },
      context: { type: 'string', default: '' },
      cluster: { type: 'string', default: '' },
      user: { type: 'string', default: '' },
      force: { type: 'boolean', default: false },
      name: { type: 'string' },
      from: { type: 'string' },
      'no-wait': { type: 'boolean', default: false },
      'dry-run': { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  const [command, name, ...more] = positionals;
  if (values.help || command === undefined || command === 'help') {
    const topic = command === 'help' ? name : command;
    if (topic !== undefined && !Object.hasOwn(usages, topic)) throw unknownCommand(topic);
    print([...(topic === undefined ? Object.values(usages) : [usages[topic]]), commonUsage].join('\n\n'));
    return values.help || command === 'help' ? 0 : 1;
  }
  if (command === 'backup' || command === 'restore') {
    const { from } = values;
    if (name === undefined || more.length > 0 || (command === 'restore') !== (from !== undefined))
      throw new UsageError('usage: kubectl edgestore backup NAME, or restore NAME --from BACKUP');
    const connection = await connectLikeKubectl(values, nodeClock);
    const context: PluginContext = {
      client: createClient(connection, 'kubectl-edgestore'),
      namespace: values.namespace || connection.namespace || 'default',
      print,
      mode: values['dry-run'] ? 'print' : values['no-wait'] ? 'create' : 'wait',
    };
    if (from === undefined) await requestBackup(context, name, values.name);
    else await requestRestore(context, name, from);
    return 0;
  }
  if (values['dry-run']) throw new UsageError('--dry-run is only for backup and restore');
  if (command === 'exec') {
    if (name === undefined || more.length > 0 || end < 0 || end === args.length - 1)
      throw new UsageError('usage: kubectl edgestore exec POD [-n NAMESPACE] -- COMMAND...');
    const { namespace = '', kubeconfig, context, cluster, user } = values;
    return execute(name, args.slice(end + 1), { namespace, kubeconfig, context, cluster, user });
  }
  if (command === 'repair') {
    if (name === undefined || more.length > 0)
      throw new UsageError('usage: kubectl edgestore repair POD [--force] [-n NAMESPACE]');
    const connection = await connectLikeKubectl(values, nodeClock);
    const namespace = values.namespace || connection.namespace || 'default';
    const client = createClient(connection, 'kubectl-edgestore');
    print(printable(await repairReplica(client, namespace, name, values.force)));
    return 0;
  }
  if (command !== 'status') throw unknownCommand(command);
  if (more.length > 0) throw new UsageError('specify at most one name');
  if (values.output !== 'table' && values.output !== 'json')
    throw new UsageError(`invalid output format "${values.output}": must be table or json`);
  if (values['all-namespaces'] && (name !== undefined || values.namespace !== undefined))
    throw new UsageError('-A cannot be combined with a name or a namespace');
  const connection = await connectLikeKubectl(values, nodeClock);
  const namespace = values['all-namespaces'] ? null : values.namespace || connection.namespace || 'default';
  const stores = await fetchStores(connection, namespace, name);
  if (values.output === 'json') print(JSON.stringify(stores, null, 2));
  else if (stores.length === 0)
    complain(`no EdgeStores found${namespace === null ? '' : ` in namespace ${printable(namespace)}`}`);
  else print(storesText(stores));
  return stores.every(isHealthy) ? 0 : 1;
}

process.stdout.on('error', () => process.exit(0));
try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  complain(`kubectl edgestore: ${errorText(error, 'kubectl edgestore help')}`);
  process.exit(1);
}
