/**
 * Runs a Kubernetes cluster with one node on this machine, without Docker.
 *
 *   npm run cluster -- demo
 *   npm run cluster -- up [--mode full|light] [--store etcd|edgestore|group]
 *   npm run cluster -- down | kubeconfig | status | load ARCHIVE | exec COMMAND...
 *
 * Several clusters may run at the same time; --name NAME selects one (default: dev). Mode full has
 * containerd, kubelet, kube-proxy, CoreDNS, metrics-server and volumes, and needs root. Mode light has only
 * the control plane and KWOK, which simulates nodes and pods.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { kubeconfigPath } from './kubeconfig.ts';
import { down, inside, load, running, up } from './lifecycle.ts';
import { apiserverUrl, type Mode, type Settings, type StoreKind } from './settings.ts';

function oneOf<T extends string>(flag: string, value: string, choices: readonly T[]): T {
  const found = choices.find((choice) => choice === value);
  if (found === undefined) throw new Error(`${flag} must be one of ${choices.join(', ')}, not ${value}`);
  return found;
}

function runningSettings(name: string): Settings {
  const settings = running(name);
  if (settings === undefined)
    throw new Error(`cluster ${name} is not running; start it with: npm run cluster -- up --name ${name}`);
  return settings;
}

async function main(args: readonly string[]): Promise<number> {
  // The arguments after `exec` belong to another program.
  const cut = args.indexOf('exec');
  const {
    values,
    positionals: [command = '', ...rest],
  } = parseArgs({
    args: cut === -1 ? [...args] : args.slice(0, cut + 1),
    options: {
      name: { type: 'string', default: 'dev' },
      mode: { type: 'string', default: 'full' },
      store: { type: 'string', default: 'etcd' },
    },
    allowPositionals: true,
  });
  const { name } = values;
  const store = oneOf<StoreKind>('--store', values.store, ['etcd', 'edgestore', 'group']);
  switch (command) {
    case 'demo': {
      if (values.mode !== 'full') throw new Error('demo needs --mode full, because it runs pods');
      const { demo } = await import('./demo.ts');
      await demo(name, store);
      return 0;
    }
    case 'up': {
      const from = Date.now();
      const settings = await up(
        name,
        oneOf<Mode>('--mode', values.mode, ['full', 'light']),
        store,
        console.log,
      );
      console.log(
        [
          `cluster ${name} is ready after ${((Date.now() - from) / 1000).toFixed(1)} s: ` +
            `${apiserverUrl(settings)}`,
          '',
          `  export KUBECONFIG=${kubeconfigPath(settings)}`,
          '',
          `logs: ${join(settings.folder, 'log')}`,
        ].join('\n'),
      );
      return 0;
    }
    case 'down':
      await down(name);
      return 0;
    case 'kubeconfig':
      console.log(kubeconfigPath(runningSettings(name)));
      return 0;
    case 'status': {
      const settings = running(name);
      console.log(
        settings === undefined ? `cluster ${name} is not running` : JSON.stringify(settings, null, 2),
      );
      return settings === undefined ? 1 : 0;
    }
    case 'load':
      if (rest.length === 0) throw new Error('load needs at least one archive');
      for (const archive of rest) load(runningSettings(name), archive);
      return 0;
    case 'exec': {
      const [program = '', ...programArgs] = [...inside(runningSettings(name)), ...args.slice(cut + 1)];
      return spawnSync(program, programArgs, { stdio: 'inherit' }).status ?? 1;
    }
    default:
      throw new Error(
        `unknown command '${command}'; the commands are demo, up, down, load, kubeconfig, status, exec`,
      );
  }
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
