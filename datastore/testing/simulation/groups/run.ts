/**
 * Runs one seed with groups. The replicas are judged by what clients are told.
 * While faults come one at a time, a merging group must be one etcd; a quorum group must be one whatever comes.
 * Neither may ever lose anything.
 */
import { limits } from '../../../base/limits.ts';
import { revisionOf } from '../api/messages.ts';
import { Counters } from '../counters.ts';
import { conduct, type RunOptions, type RunResult } from '../run.ts';
import { checkAgreement, converge } from './checks/agreement.ts';
import { Client, orRefused } from './clients/client.ts';
import { Ledger } from './clients/ledger.ts';
import { Locks } from './clients/locks.ts';
import { Registers, REGISTERS } from './clients/registers.ts';
import { enableUsers, Guest } from './clients/users.ts';
import { checkPodRuns } from './clients/workload.ts';
import { amidCalls, FAULTS, possibleFaults, stop, storm, type FaultName } from './faults.ts';
import type { Plan } from './plan.ts';
import { quorumStorm } from './quorum-faults.ts';
import { HOME, World } from './world.ts';

export interface GroupRunOptions extends Pick<RunOptions, 'print' | 'counters'> {
  /** What the seed does not decide. */
  readonly plan?: Partial<Plan>;
  /** What happens while the clients check the group. Default: random faults, one at a time. */
  readonly faults?: (world: World) => Promise<void>;
}

const RUN_MS_MAX = 300_000;

export async function runGroupSeed(
  seed: number,
  { print, counters = new Counters(), plan = {}, faults = randomFaults }: GroupRunOptions = {},
): Promise<RunResult> {
  const world = new World(seed, counters, print ?? null, plan);
  const { conflict_entries, client_memory_bytes, connection_bytes } = limits;
  return conduct(world, () => {
    // The checks read all conflicts, and all clients share a connection.
    Object.assign(limits, { conflict_entries, client_memory_bytes, connection_bytes });
    return world.play(() => run(world, faults), RUN_MS_MAX);
  });
}

async function run(world: World, faults: (world: World) => Promise<void>): Promise<void> {
  const { plan, random } = world;
  const ledger = new Ledger();
  const writers = world.sites.map((site): Role => [`l${site}`, (client) => ledger.step(client), site]);
  const grouped = world.machines.filter(({ site }) => site === HOME || world.at(site).length > 1);
  const setFlag = async (isGrouped: boolean): Promise<void> => {
    for (const machine of world.machines.filter((one) =>
      isGrouped ? grouped.includes(one) : one.isGrouped,
    )) {
      await amidCalls(world);
      await stop(world, machine);
      machine.isGrouped = isGrouped;
      machine.start();
      await world.whole();
    }
  };

  for (const machine of grouped) machine.isGrouped = !plan.beginsUngrouped;
  for (const machine of world.machines) world.clock.after(random.float() * 400, () => machine.start());
  await world.whole();
  if (plan.users) await enableUsers(world);
  if (plan.beginsUngrouped) await withClients(world, writers, () => setFlag(true));
  if (plan.storm) {
    const others: Role[] = [
      ['loc', (client) => ledger.stepLocally(client)],
      ['any', scribble],
    ];
    await withClients(world, [...writers, ...others], () => storm(world));
    ledger.checkLocal(world, await checkAgreement(world));
  }
  await checkOneEtcd(world, writers, async () => {
    if (plan.quorum === 'later') await changeKind(world, 'stop');
    await faults(world);
    if (world.hasQuorum && (plan.endsUngrouped || (plan.quorum === 'later' && random.chance(0.4))))
      await changeKind(world, 'continue');
  });
  if (plan.endsUngrouped) await withClients(world, writers, () => setFlag(false));
  const keys = await checkAgreement(world);
  ledger.check(keys);
  checkPodRuns(keys);
}

async function checkOneEtcd(
  world: World,
  others: readonly Role[],
  faults: () => Promise<void>,
): Promise<void> {
  const { plan, random } = world;
  await converge(world);
  const registers = await Registers.begin(world);
  const locks = new Locks();
  const guest = new Guest(world);
  const roles: Role[] = [...others, ['w', (client, isBusy) => registers.inform(client, isBusy)]];
  for (const name of ['c0', 'c1', 'c2']) roles.push([name, (client) => registers.step(client)]);
  if (random.chance(0.35))
    for (const name of ['k0', 'k1']) roles.push([name, (client, isBusy) => locks.step(client, isBusy)]);
  if (random.chance(0.5))
    roles.push(['comp', async (client) => (random.chance(0.25) ? registers.compact(client) : undefined)]);
  if (plan.users) roles.push(['root', (client) => guest.step(client)]);
  await withClients(world, roles, faults);
  await registers.check();
  checkPodRuns(registers.history.events);
}

/** Restarts the members one after the other with another `--without-quorum`. */
async function changeKind(world: World, withoutQuorum: World['withoutQuorum']): Promise<void> {
  world.withoutQuorum = withoutQuorum;
  world.counters.add(`event kind changed to ${withoutQuorum}`);
  for (const machine of world.machines) {
    if (machine.isGrouped) {
      await amidCalls(world);
      await stop(world, machine);
    }
    machine.groupFlags = world.groupFlags;
    machine.start();
    await world.whole();
  }
}

async function randomFaults(world: World): Promise<void> {
  if (world.hasQuorum && world.at(HOME).length > 1 && world.random.chance(0.8)) return quorumStorm(world);
  for (let count = 1 + world.random.below(3); count > 0; count--)
    await inject(world, world.random.pick(possibleFaults(world)));
}

/** Brings a fault on a member, mostly the primary, and waits until the group has recovered. */
export async function inject(world: World, name: FaultName): Promise<void> {
  await amidCalls(world);
  await world.whole();
  const machine = world.random.chance(0.6) ? world.primary()! : world.random.pick(world.at(HOME));
  world.trace.add(machine.name, `fault: ${name}`);
  world.counters.add(`fault ${name}`);
  await FAULTS[name](world, machine);
  await world.whole();
}

/** A client: its name, what it does again and again, and its site. */
type Role = readonly [string, (client: Client, isBusy: () => boolean) => Promise<void>, string?];

/** Keeps clients busy during a task, and waits for their last calls. */
async function withClients(world: World, roles: readonly Role[], task: () => Promise<void>): Promise<void> {
  let isBusy = true;
  const clients = roles.map(async ([name, step, site = HOME]) => {
    const client = new Client(world, site, name);
    while (isBusy) {
      await step(client, () => isBusy);
      if (isBusy) await world.think();
    }
  });
  const work = task().then(async () => {
    await amidCalls(world);
    isBusy = false;
    world.rush();
  });
  await Promise.all([work, ...clients]);
}

/** Writes, deletes and compacts without a check, so that the parts of a split group have much to reconcile. */
async function scribble(client: Client): Promise<void> {
  const { world } = client;
  const machine = client.pick();
  const key = Buffer.from(world.random.pick(REGISTERS));
  const written = world.random.chance(0.25)
    ? await client.call('delete', { key }, machine)
    : await client.call('put', { key, value: Buffer.from(world.unique()) }, machine);
  if (written !== null && world.random.chance(0.15))
    await orRefused(client.call('compact', { revision: BigInt(revisionOf(written)) }, machine), 'revision');
}
