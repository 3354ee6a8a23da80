/** `edgestore site`: sets up a replica and a control plane on this machine, and lets other machines join. */
import { randomBytes } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ConfigError } from '../config/errors.ts';
import { isEnrolmentToken } from '../fleet/transport/token.ts';
import { EDGESTORE_VERSION } from '../config/version.ts';
import { helpFlag, helpOf, subcommandOf, usage } from './flags.ts';
import { failover } from './site/failover.ts';
import { fleetAccess, joinFleet, type FleetAccess } from './site/fleet.ts';
import { CHANGEABLE_GROUP_FLAGS, groupFlags, withGroupFlags, withWitnessFiles } from './site/group.ts';
import { EditedFilesError, SiteInstallation } from './site/installation.ts';
import { acceptInvitation, openInvitation, parseLine, previewInvitation } from './site/invitation.ts';
import { hasK3sOnSqlite, takeOverK3s } from './site/k3s-takeover.ts';
import { createClusterKeys, type ClusterKeys } from './site/keys.ts';
import {
  TOLERATION_SECONDS,
  checkMachine,
  checkSettings,
  settingsOfGuest,
  withPeer,
  type SiteMember,
  type SiteSettings,
} from './site/settings.ts';
import { fetchLocalReplica, localTarget, membersOf, siteStatus } from './site/status.ts';

const INVITATION_PORT = 2383;
const INVITATION_MINUTES = 15;
/** How long a guest waits for the replica of this site, which may still be starting. */
const REPLICA_START_MS = 90_000;

const defaults = {
  layout: 'systemd',
  serviceRange: '10.96.0.0/16',
  maxSites: 8,
  image: `edgestore.dev/edgestore:${EDGESTORE_VERSION}`,
  kubernetesVersion: 'v1.36.3',
} as const;

const flags = {
  name: { type: 'string', value: 'NAME', help: 'Name of this machine. Default: the host name.' },
  address: {
    type: 'string',
    value: 'IP',
    help: 'Where the other machines reach this machine. Default: its only IPv4 address.',
  },
  'skip-address-check': {
    type: 'boolean',
    help: 'Accept an --address that this machine does not have now, as behind NAT.',
  },
  layout: {
    type: 'string',
    value: 'LAYOUT',
    help: `What runs the programs: systemd, static-pods or k3s. Default: ${defaults.layout}.`,
  },
  'service-range': {
    type: 'string',
    value: 'CIDR',
    help: `Service addresses of all sites together. Default: ${defaults.serviceRange}.`,
  },
  'max-sites': {
    type: 'string',
    value: 'N',
    help: `Number of cells that share Service addresses and node ports. Default: ${defaults.maxSites}.`,
  },
  ...groupFlags,
  alone: { type: 'boolean', help: 'Do not invite another machine.' },
  image: {
    type: 'string',
    value: 'IMAGE',
    help: `Image of the replica's static pod. Default: ${defaults.image}.`,
  },
  'kubernetes-version': {
    type: 'string',
    value: 'TAG',
    help: `Version of the other static pods. Default: ${defaults.kubernetesVersion}.`,
  },
  'replica-flag': {
    type: 'string',
    multiple: true,
    value: 'FLAG',
    help: `
      A further flag of the replica, as in --replica-flag=--peer-bandwidth=10M. Repeat it
      for several. They replace all earlier ones; --replica-flag= removes them. Default of join: those of the
      inviting site.`,
  },
  'fleet-hub': { type: 'string', value: 'URL', help: 'Join the fleet of this hub.' },
  'fleet-token-file': {
    type: 'string',
    value: 'FILE',
    help: 'What "edgestore fleet add" has printed at that hub.',
  },
  statefulsets: {
    type: 'string',
    value: 'on|off',
    help: 'Whether the StatefulSet controller runs here. It must run at exactly one cell.',
  },
  'toleration-seconds': {
    type: 'string',
    value: 'N',
    help: `
      How long new pods stay on an unreachable node before they are replaced. Sites that join get the same.
      Default: ${TOLERATION_SECONDS}, a day, for cells, and Kubernetes' own 300 in a group.`,
  },
  'new-keys': {
    type: 'boolean',
    help: 'Replace the CAs and the key of service accounts. Read docs/operations/sites.md first.',
  },
  'dry-run': { type: 'boolean', help: 'Show the files and commands of a real run, and change nothing.' },
  root: { type: 'string', value: 'DIR', help: 'Keep all files below this directory, and start nothing.' },
  ...helpFlag,
} as const;

const MACHINE = ['name', 'address', 'skip-address-check'] as const;
const VERSIONS = ['image', 'kubernetes-version'] as const;
const FLEET = ['fleet-hub', 'fleet-token-file'] as const;
const INSTALL = ['replica-flag', 'dry-run', 'root'] as const;

export const siteUsage = usage(
  'edgestore site COMMAND [flags]',
  [
    `
      Sets up a replica on this machine, and a Kubernetes control plane that uses it. Each machine is a cell,
      or with "init --group" a member of one quorum group. Run it as root.`,
    `
      All commands can be run again. They never replace a file that someone else has written or edited.`,
  ],
  flags,
  {
    init: {
      summary: 'Set up the first machine of a cluster, and invite the second.',
      description: [
        `
          With --layout k3s on a K3s server that uses SQLite, it prints a plan, copies the data of the stopped
          server into the replica, and invites no machine. See docs/guides/moving-from-k3s.md.`,
      ],
      flags: [
        ...MACHINE,
        ...VERSIONS,
        ...FLEET,
        ...INSTALL,
        'group',
        ...CHANGEABLE_GROUP_FLAGS,
        'layout',
        'service-range',
        'max-sites',
        'toleration-seconds',
        'alone',
      ],
    },
    invite: {
      summary: 'Print a join token for one machine, and wait for that machine.',
      description: [`It listens on port ${INVITATION_PORT} for up to ${INVITATION_MINUTES} minutes.`],
      flags: ['root'],
    },
    join: {
      words: 'TOKEN',
      summary: 'Set up another machine. With "-", the join token is read from standard input.',
      flags: [...MACHINE, ...INSTALL],
    },
    status: {
      summary: 'Show whether any one machine may fail now. The exit code is 1 if not.',
      flags: ['root'],
    },
    apply: {
      summary: 'Write the files again, after an upgrade or with other flags.',
      flags: [
        ...VERSIONS,
        ...FLEET,
        ...INSTALL,
        ...CHANGEABLE_GROUP_FLAGS,
        'statefulsets',
        'toleration-seconds',
        'new-keys',
      ],
    },
    failover: {
      words: 'NODE,…',
      summary: 'Move all pods off nodes whose machines are off, also those of StatefulSets.',
      description: [
        `
          It marks the nodes as out of service. A cell also starts the StatefulSet controller unless a connected
          cell runs it. If the machines still run, so do their pods, and these then run twice.`,
      ],
      flags: ['root'],
    },
    renew: {
      summary: 'Renew the certificates that are due. A timer does this daily and at boot.',
      flags: ['dry-run', 'root'],
    },
  },
);

const parse = (args: readonly string[]) =>
  parseArgs({ args: [...args], options: flags, allowPositionals: true });
type SiteFlags = ReturnType<typeof parse>['values'];

/** The flags that set a field of the settings. */
const fields = {
  name: 'name',
  address: 'address',
  layout: 'layout',
  group: 'group',
  'service-range': 'serviceRange',
  'max-sites': 'maxSites',
  image: 'image',
  'kubernetes-version': 'kubernetesVersion',
} as const;
const settingFlags = Object.keys(fields) as (keyof typeof fields)[];

const withReplicaFlags = (
  settings: SiteSettings,
  { 'replica-flag': given, 'fleet-hub': hub }: SiteFlags,
): SiteSettings => ({
  ...settings,
  ...(given && { replicaFlags: given.filter((flag) => flag !== '') }),
  ...(hub !== undefined && { isInFleet: true }),
});

function withToleration(settings: SiteSettings, { 'toleration-seconds': given }: SiteFlags): SiteSettings {
  if (given === undefined) return settings;
  if (!/^\d{1,9}$/.test(given))
    throw new ConfigError(`--toleration-seconds must be a whole number, not ${JSON.stringify(given)}`);
  return { ...settings, tolerationSeconds: Number(given) };
}

const withChangeableFlags = (settings: SiteSettings, values: SiteFlags): SiteSettings =>
  withGroupFlags(withToleration(withReplicaFlags(settings, values), values), values);

function withFlags(settings: SiteSettings, values: SiteFlags): SiteSettings {
  if (
    settings.layout !== 'static-pods' &&
    values.layout !== 'static-pods' &&
    (values.image ?? values['kubernetes-version']) !== undefined
  )
    throw new ConfigError('--image and --kubernetes-version are only for the layout static-pods');
  if (
    (values.layout ?? settings.layout) === 'k3s' &&
    (values['service-range'] ?? values.statefulsets) !== undefined
  )
    throw new ConfigError('--service-range and --statefulsets are not for the layout k3s');
  if (![undefined, 'on', 'off'].includes(values.statefulsets))
    throw new ConfigError(`--statefulsets must be on or off, not ${values.statefulsets}`);
  if (settings.group !== undefined && (values['max-sites'] ?? values.statefulsets) !== undefined)
    throw new ConfigError('--max-sites and --statefulsets are for cells, and not for a group');
  return checkSettings({
    ...withChangeableFlags(settings, values),
    ...Object.fromEntries(settingFlags.map((flag) => [fields[flag], values[flag] ?? settings[fields[flag]]])),
    maxSites: Number(values['max-sites'] ?? settings.maxSites),
    statefulSets: values.statefulsets === undefined ? settings.statefulSets : values.statefulsets === 'on',
  });
}

function thisMachine({
  name = hostname().toLowerCase().replace(/\..*/, ''),
  address,
  root,
  'skip-address-check': skipCheck = root !== undefined,
}: SiteFlags): Omit<SiteMember, 'slot'> {
  const all = Object.values(networkInterfaces()).flatMap((list) => list ?? []);
  const addresses = all
    .filter(({ family, internal }) => family === 'IPv4' && !internal)
    .map((one) => one.address);
  const present = `This machine has ${addresses.join(', ') || 'no IPv4 address'}`;
  if (address === undefined && addresses.length !== 1)
    throw new ConfigError(`--address is missing. ${present}`);
  const machine = { name, address: address ?? addresses[0]! };
  checkMachine(machine);
  if (!skipCheck && !all.some((one) => one.address === machine.address))
    throw new ConfigError(
      `--address ${address} is not an address of this machine, and cannot be changed later. ${present}. ` +
        'If it is right, as behind NAT, add --skip-address-check',
    );
  return machine;
}

/** Finishes what an earlier `init` or `join` has begun. */
function resume(installation: SiteInstallation, values: SiteFlags): Promise<void> {
  const saved = installation.settings();
  const changed = settingFlags.find(
    (flag) => ![undefined, String(saved[fields[flag]])].includes(values[flag]),
  );
  if (changed === 'group' && saved.group === undefined)
    throw new ConfigError('this machine is a cell already, and a cell cannot become a group');
  if (changed !== undefined)
    throw new ConfigError(`this machine is a site already, with --${changed} ${saved[fields[changed]]}`);
  installation.print(`This machine is the site ${saved.name} already.`);
  const settings = checkSettings(withChangeableFlags(saved, values));
  return install(installation, settings, withWitnessFiles(installation.keys(), settings, values));
}

function install(installation: SiteInstallation, settings: SiteSettings, keys: ClusterKeys): Promise<void> {
  if (settings.isTakingOver !== true) return installation.install(settings, keys);
  const { root, print } = installation;
  return takeOverK3s(installation, settings, keys, async () => {
    print('Waiting for the replica.');
    // With --root, nothing has started it.
    await awaitMembers(root, root === '/' ? REPLICA_START_MS : 0);
    return localTarget(root);
  });
}

async function linkToHub(installation: SiteInstallation, fleet: FleetAccess | null): Promise<void> {
  if (fleet === null) return;
  const { root, dryRun, print } = installation;
  const as = isEnrolmentToken(fleet.token)
    ? 'under the name of this machine or its group'
    : `as ${fleet.token.site}`;
  if (dryRun) return print(`A real run then joins the fleet of ${fleet.url} ${as}.`);
  print(`Waiting for the replica, to join the fleet of ${fleet.url}.`);
  await awaitMembers(root);
  const { group, name } = installation.settings();
  print(await joinFleet(root, fleet, group ?? name));
}

async function init(
  installation: SiteInstallation,
  values: SiteFlags,
  fleet: FleetAccess | null,
): Promise<void> {
  const isNew = !installation.exists();
  const isTakingOver = isNew
    ? values.layout === 'k3s' && hasK3sOnSqlite(installation.root)
    : installation.settings().isTakingOver === true;
  if (!isNew) await resume(installation, values);
  else {
    const { group } = values;
    const kind = group === undefined ? { statefulSets: true } : { statefulSets: false, group };
    const first = { cluster: randomBytes(4).toString('hex'), slot: 0, ...kind, peers: [] };
    const settings = withFlags(
      { ...thisMachine(values), ...defaults, ...first, ...(isTakingOver && { isTakingOver }) },
      values,
    );
    const keys = withWitnessFiles(await createClusterKeys(Date.now()), settings, values);
    await installation.preflight(settings, keys);
    await install(installation, settings, keys);
  }
  await linkToHub(installation, fleet);
  // After a takeover K3s is stopped, and should not wait for a guest.
  if (values.alone === true || isTakingOver || installation.root !== '/') return;
  if (installation.exists() && installation.settings().peers.length > 0) return;
  if (!installation.dryRun) await invite(installation);
  else
    installation.print(
      `A real run then listens on port ${INVITATION_PORT} of all addresses for up to ${INVITATION_MINUTES} ` +
        'minutes, until one machine has joined.',
    );
}

async function join(installation: SiteInstallation, line: string, values: SiteFlags): Promise<void> {
  const { cluster } = parseLine(line);
  if (installation.exists()) {
    if (installation.settings().cluster !== cluster)
      throw new ConfigError('this machine is a site of another cluster');
    return resume(installation, values);
  }
  const machine = thisMachine(values);
  // A trial with keys that are thrown away, so that a mistake does not use up the join token.
  const preview = withReplicaFlags(await previewInvitation(line, machine), values);
  const trial = [preview, await createClusterKeys(Date.now())] as const;
  await installation.preflight(...trial);
  if (installation.dryRun) return installation.install(...trial);
  const welcome = await acceptInvitation(line, machine);
  await installation.install(withReplicaFlags(welcome.site, values), welcome.keys);
  installation.print('"edgestore site status" shows when the site is ready.');
  const { group, witness, peers } = welcome.site;
  if (group !== undefined && witness === undefined && peers.length === 1)
    installation.print(
      'Without a witness, two machines need each other. Add a third: "edgestore site invite".',
    );
}

async function apply(installation: SiteInstallation, values: SiteFlags): Promise<void> {
  const settings = withFlags(installation.settings(), values);
  // The files of the witness stay, because only its owner can replace them.
  const keys =
    values['new-keys'] === true
      ? { ...(settings.witness && installation.keys()), ...(await createClusterKeys(Date.now())) }
      : installation.keys();
  await installation.install(settings, withWitnessFiles(keys, settings, values));
}

async function awaitMembers(root: string, waitMs = REPLICA_START_MS): Promise<ReturnType<typeof membersOf>> {
  for (const endMs = Date.now() + waitMs; ; await sleep(250)) {
    try {
      const replica = await fetchLocalReplica(root);
      if (replica.why !== null) throw new ConfigError(replica.why);
      return membersOf(replica);
    } catch (error) {
      if (Date.now() >= endMs) throw new ConfigError(`its replica is not ready: ${(error as Error).message}`);
    }
  }
}

/** @returns whether a machine has used the join token */
async function invite(installation: SiteInstallation): Promise<boolean> {
  const { root, print } = installation;
  const { line, used } = await openInvitation({
    site: installation.settings(),
    port: INVITATION_PORT,
    validMs: INVITATION_MINUTES * 60_000,
    settingsFor: async (guest) => settingsOfGuest(installation.settings(), await awaitMembers(root), guest),
    admit: async (guest, from) => {
      const keys = installation.keys();
      // From now on, this replica must ask for the data if its disk is empty, and not create a new cluster.
      await installation.install(withPeer(installation.settings(), guest), keys).catch((error: unknown) => {
        if (!(error instanceof EditedFilesError)) throw error;
        print(`Warning: ${error.message}`);
      });
      print(`Sending the keys to ${guest.name}, which has connected from ${from}.`);
      return keys;
    },
  });
  print(
    `\nRun this on the next machine within ${INVITATION_MINUTES} minutes:\n\n  edgestore site join ${line}\n`,
  );
  print('The join token works once, and gives full control of the cluster. Waiting; Ctrl-C cancels it.');
  if (await used) return true;
  print('The join token has expired. "edgestore site invite" prints a new one.');
  return false;
}

/** @returns the exit code @throws ConfigError */
export async function site(args: readonly string[], print: (text: string) => void): Promise<number> {
  const { values, positionals } = parse(args);
  const [command, line = ''] = positionals;
  if (values.help || command === undefined) {
    print(helpOf(siteUsage, command));
    return values.help ? 0 : 1;
  }
  const { words = '', flags: allowed } = subcommandOf(siteUsage, command);
  if (positionals.length !== (words === '' ? 1 : 2))
    throw new ConfigError(`usage: edgestore site ${command} ${words}`.trim());
  const stray = Object.keys(values).find((flag) => ![...allowed, 'help'].includes(flag));
  if (stray !== undefined) throw new ConfigError(`--${stray} is not a flag of "edgestore site ${command}"`);

  const fleet = fleetAccess(values['fleet-hub'], values['fleet-token-file']);
  if (fleet !== null && values.root !== undefined && values['dry-run'] !== true)
    throw new ConfigError('--fleet-hub needs a running replica, and --root starts none');

  const installation = new SiteInstallation(resolve(values.root ?? '/'), values['dry-run'] === true, print);
  if (!['init', 'renew'].includes(command) && installation.exists() && installation.settings().isTakingOver)
    throw new ConfigError('the takeover of K3s has not finished: run "edgestore site init" again');
  if (command === 'status') return siteStatus(installation.root, installation.settings(), print);
  if (command === 'invite') return (await invite(installation)) ? 0 : 1;
  if (command === 'init') await init(installation, values, fleet);
  else if (command === 'join')
    await join(installation, line === '-' ? await readText(process.stdin) : line, values);
  else if (command === 'failover') await failover(installation, line);
  else if (command === 'renew') await installation.renew(Date.now());
  else {
    await apply(installation, values);
    await linkToHub(installation, fleet);
  }
  return 0;
}
