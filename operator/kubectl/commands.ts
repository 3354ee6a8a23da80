/** The commands of `kubectl edgestore`: each checks its arguments, and has its own help. */
import { spawnSync } from 'node:child_process';
import { parsePort, serveUntilInterrupted } from '../../datastore/cli/ui/server.ts';
import { OVERRIDE_RISKS } from '../../datastore/cli/group-text.ts';
import { wrapText } from '../../datastore/base/text.ts';
import { printable } from '../../datastore/base/printable.ts';
import { createClient } from '../runtime/client.ts';
import { requestBackup, requestRestore, type PluginContext } from './backup.ts';
import { fetchStores } from './fetch.ts';
import {
  UsageError,
  complain,
  execArguments,
  print,
  targetOf,
  type Invocation,
  type PluginFlags,
} from './invocation.ts';
import { isHealthy, storesText } from './render.ts';
import { repairReplica } from './repair.ts';
import { edgeStoreOverview } from './ui.ts';

export interface PluginCommand {
  readonly usage: string;
  readonly hasDryRun?: true;
  /** @returns the exit code */
  run(invocation: Invocation): Promise<number> | number;
}

async function contextOf(flags: PluginFlags): Promise<PluginContext> {
  const { connection, namespace } = await targetOf(flags);
  const mode = flags['dry-run'] ? 'print' : flags['no-wait'] ? 'create' : 'wait';
  return { client: createClient(connection, 'kubectl-edgestore'), namespace, print, mode };
}

const status: PluginCommand = {
  usage: `kubectl edgestore status [NAME] [-n NAMESPACE | -A] [-o table|json]

Shows the status of EdgeStores: conditions and replicas as the operator reports them, and
the revision, size, version and replication lag that each replica reports itself.

Requires permission to get and list edgestores, to list pods, and to get pods/proxy, as in
the roles edit and admin. With the role view, only the report of the operator is shown.

Exits with 1 if an EdgeStore is not available or a replica could not be read.`,
  async run({ names: [name, ...more], flags }) {
    if (more.length > 0) throw new UsageError('specify at most one name');
    if (flags.output !== 'table' && flags.output !== 'json')
      throw new UsageError(`invalid output format "${flags.output}": must be table or json`);
    if (flags['all-namespaces'] && (name !== undefined || flags.namespace !== undefined))
      throw new UsageError('-A cannot be combined with a name or a namespace');
    const target = await targetOf(flags);
    const namespace = flags['all-namespaces'] ? null : target.namespace;
    const stores = await fetchStores(target.connection, namespace, name);
    if (flags.output === 'json') print(JSON.stringify(stores, null, 2));
    else if (stores.length === 0)
      complain(`no EdgeStores found${namespace === null ? '' : ` in namespace ${printable(namespace)}`}`);
    else print(storesText(stores));
    return stores.every(isHealthy) ? 0 : 1;
  },
};

const BACKUP_USAGE = 'usage: kubectl edgestore backup NAME, or restore NAME --from BACKUP';

const backup: PluginCommand = {
  usage: `kubectl edgestore backup NAME [--name BACKUP] [--no-wait | --dry-run] [-n NAMESPACE]

Backs up an EdgeStore to its spec.backup.target, and waits for the result. "kubectl get estb" lists
the backups. Requires permission to get edgestores, and to create and get edgestorebackups.`,
  hasDryRun: true,
  async run({ names: [name, ...more], flags }) {
    if (name === undefined || more.length > 0 || flags.from !== undefined) throw new UsageError(BACKUP_USAGE);
    await requestBackup(await contextOf(flags), name, flags.name);
    return 0;
  },
};

const restore: PluginCommand = {
  usage: `kubectl edgestore restore NAME --from BACKUP [--no-wait | --dry-run] [-n NAMESPACE]

Creates the EdgeStore NAME with the data and the spec of a backup, and waits until it is ready. Fails
if NAME or its volumes exist. Under a new name, the fields backup, federation and service are left
out. --dry-run only prints the manifest. Requires permission to get edgestorebackups, to create and
get edgestores, and to list persistentvolumeclaims.`,
  hasDryRun: true,
  async run({ names: [name, ...more], flags }) {
    if (name === undefined || more.length > 0 || flags.from === undefined) throw new UsageError(BACKUP_USAGE);
    await requestRestore(await contextOf(flags), name, flags.from);
    return 0;
  },
};

const repair: PluginCommand = {
  usage: `kubectl edgestore repair POD [--force] [-n NAMESPACE]

Replaces the volume of a replica with an empty one, after its disk or node has been lost for good.
The replica gets its data from the others. Fails if no other replica is ready. With --force, also
replaces a replica that is ready, and does not wait for an unreachable node. Requires permission
to get edgestores, and to list and delete pods and persistentvolumeclaims.`,
  async run({ names: [pod, ...more], flags }) {
    if (pod === undefined || more.length > 0)
      throw new UsageError('usage: kubectl edgestore repair POD [--force] [-n NAMESPACE]');
    const { client, namespace } = await contextOf(flags);
    print(printable(await repairReplica(client, namespace, pod, flags.force)));
    return 0;
  },
};

/** @returns its exit code */
function kubectl(args: readonly string[]): number {
  const result = spawnSync('kubectl', args, { stdio: 'inherit' });
  if (result.error !== undefined) throw result.error;
  return result.status ?? 1;
}

const GROUP_USAGE = 'kubectl edgestore group continue POD [--yes] [-n NAMESPACE]';

const group: PluginCommand = {
  usage: `${GROUP_USAGE}

Lets POD, the survivor of a quorum group, go on as its only voter. Use this only if most voters are
lost, or you cannot wait for them. It asks first, unless you add --yes, and refuses if POD reaches a
quorum, or a replica with newer writes. Requires permission to create pods/exec.

${OVERRIDE_RISKS.map((risk) => `- ${wrapText(risk, 98, '  ').trimStart()}`).join('\n')}`,
  run({ names: [action, pod, ...more], flags }) {
    if (action !== 'continue' || pod === undefined || more.length > 0)
      throw new UsageError(`usage: ${GROUP_USAGE}`);
    // The command in the pod warns and asks, because only the replica knows whom it reaches.
    const command = ['group', 'continue', ...(flags.yes ? ['--yes'] : [])];
    return kubectl(execArguments(pod, command, flags, !flags.yes && process.stdin.isTTY));
  },
};

const exec: PluginCommand = {
  usage: `kubectl edgestore exec POD [-n NAMESPACE] -- COMMAND...

Runs a command of edgestore in the pod of a replica, for example "member list", "conflicts" or
"drain --state". Requires permission to create pods/exec.`,
  run({ names: [pod, ...more], flags, passedOn }) {
    if (pod === undefined || more.length > 0 || passedOn.length === 0)
      throw new UsageError('usage: kubectl edgestore exec POD [-n NAMESPACE] -- COMMAND...');
    return kubectl(execArguments(pod, passedOn, flags));
  },
};

const ui: PluginCommand = {
  usage: `kubectl edgestore ui [NAME] [--port PORT] [-n NAMESPACE]

Serves a read-only page with the replicas, links, alarms and conflicts of an EdgeStore on this
machine, until Ctrl-C. NAME can be left out if the namespace has only one. Requires the permissions
of "status" and, to show conflicts, that of "exec".`,
  async run({ names: [name, ...more], flags }) {
    if (more.length > 0 || flags['all-namespaces'])
      throw new UsageError('usage: kubectl edgestore ui [NAME] [--port PORT] [-n NAMESPACE]');
    const port = parsePort(flags.port);
    const target = await targetOf(flags);
    const names = (await fetchStores(target.connection, target.namespace, name)).map((store) => store.name);
    if (names.length === 0) throw new UsageError(`no EdgeStores found in namespace ${target.namespace}`);
    if (names.length > 1) throw new UsageError(`specify one of the EdgeStores: ${names.join(', ')}`);
    await serveUntilInterrupted({ port, overview: edgeStoreOverview(target, names[0]!, flags) }, print);
    return 0;
  },
};

/** By name, in the order of the help. */
export const commands: ReadonlyMap<string, PluginCommand> = new Map(
  Object.entries({ status, backup, restore, repair, group, exec, ui }),
);
