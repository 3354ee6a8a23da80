/** `edgestore ui`: a page that shows a store, and at a hub its fleet. */
import { parseArgs } from 'node:util';
import { ConfigError } from '../config/errors.ts';
import { helpFlag, helpOf, usage } from './flags.ts';
import { prefixFrom } from './fleet/flags.ts';
import { adminTokenFlag, endpointsFlags, targetsFrom } from './target.ts';
import { parsePort, serveUntilInterrupted } from './ui/server.ts';
import { storeOverview } from './ui/store.ts';

const flags = {
  ...endpointsFlags,
  ...adminTokenFlag,
  port: {
    type: 'string',
    value: 'PORT',
    default: '0',
    help: 'Port of the page on 127.0.0.1; 0 takes a free one.',
  },
  prefix: {
    type: 'string',
    value: 'PREFIX',
    default: '/registry',
    help: 'At a hub: the --etcd-prefix of its kube-apiserver.',
  },
  json: { type: 'boolean', default: false, help: 'Print what the page would show, and exit.' },
  site: {
    type: 'string',
    value: 'SITE',
    help: 'With --json at a hub: the site whose conflicts are printed.',
  },
  timeout: { type: 'string', value: 'SECONDS', default: '5', help: 'Time that each replica has to respond.' },
  ...helpFlag,
} as const;

export const uiUsage = usage(
  'edgestore ui [flags]',
  [
    `
      Serves a read-only page with the replicas, their links, alarms and conflicts, and at a hub the sites and
      rollouts. List every replica in --endpoints, because each reports only about itself.`,
    `
      The page is served on this machine only, until Ctrl-C. The printed address has a token, without which
      nobody can read it.`,
  ],
  flags,
);

/** @returns the exit code @throws ConfigError */
export async function ui(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(helpOf(uiUsage));
    return 0;
  }
  if (values.site !== undefined && !values.json) throw new ConfigError('--site needs --json');
  const port = parsePort(values.port);
  const overview = storeOverview(targetsFrom(values, environment), prefixFrom(values));
  const first = await overview(values.site ?? null);
  // A wrong address or certificate is best seen in the terminal. The store of a hub may be an etcd.
  if (first.fleet === undefined && first.replicas.every(({ state }) => state === 'unknown'))
    throw new ConfigError(first.replicas.map(({ reason }) => reason).join('; '));
  if (values.json) print(JSON.stringify(first, null, 2));
  else await serveUntilInterrupted({ port, overview }, print);
  return 0;
}
