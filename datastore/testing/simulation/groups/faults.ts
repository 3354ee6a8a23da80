/** The faults that a group hides from its clients if they come one at a time. Each ends with its repair. */
import { limits } from '../../../base/limits.ts';
import { check } from '../checks/violation.ts';
import { crashAtDiskCall, failFlush, fillDisk, mendDisk } from '../faults/disks.ts';
import { Client, orRefused } from './clients/client.ts';
import { evictPod, renewNode, startPod } from './clients/workload.ts';
import type { SimNode } from '../cluster/node.ts';
import { FAR, HOME, type World } from './world.ts';

type Fault = (world: World, machine: SimNode) => Promise<void>;

/** Lets the clients begin calls, so that the next step interrupts some. */
export function amidCalls(world: World): Promise<void> {
  world.rush();
  return world.sleep(world.random.float() * 20);
}

/** A moment, about the election timeout, or much longer. */
async function outage(world: World): Promise<void> {
  const { random, plan } = world;
  await world.sleep(plan.electionTimeoutMs * (random.pick([0, 0.8, 1.3, 2.5]) + random.float() * 0.5));
  await amidCalls(world);
}

const mateOf = (world: World, machine: SimNode): SimNode =>
  world.random.pick(world.at(machine.site).filter((other) => other !== machine));

export async function stop(world: World, machine: SimNode): Promise<void> {
  machine.terminate();
  await world.until(() => (machine.process === null ? null : `${machine.name} has not stopped`), 20_000);
}

/** Waits until all replicas vote, so that the store can do without a disk or a member. */
export async function steady(world: World): Promise<void> {
  const logs = (): string =>
    world.machines
      .map(({ parts }) => parts?.store.replica.log)
      .sort()
      .join();
  const isSteady = ({ parts }: SimNode): boolean =>
    parts?.store.membership.undecided === false &&
    parts.store.membership.configuration.members
      .map(({ log, standing }) => standing === 'voting' && log)
      .sort()
      .join() === logs();
  await world.until(() => (world.machines.every(isSteady) ? null : 'not all replicas vote'));
  await world.whole();
  await amidCalls(world);
}

/** Keeps the clients busy until a fault of the disk has ended the process. */
async function untilEnded(world: World, machine: SimNode): Promise<void> {
  const { process } = machine;
  for (const endMs = world.nowMs + 60_000; machine.process === process; await world.sleep(50)) {
    check(world.nowMs < endMs, () => `${machine.name} goes on although its disk has failed`);
    await amidCalls(world);
  }
}

/** The journal allocates its files in advance, so only large values make a machine notice that its disk is full. */
export async function writeUntilFull(world: World, machine: SimNode): Promise<void> {
  const client = new Client(world, machine.site, 'fill');
  const isFull = (): boolean => machine.process?.store?.diskShortage != null;
  for (let puts = 0; puts < 12 && !isFull(); puts++) {
    const value = Buffer.from(world.unique().padEnd(12_000, '.'));
    if ((await client.call('put', { key: Buffer.from('filler'), value })) === null) break;
  }
  if (isFull()) world.counters.add('event full disk in a group');
}

export const FAULTS = {
  async crash(world, machine) {
    machine.kill(world.random.pick(['process', 'power'] as const));
    await outage(world);
    machine.start();
  },

  /** The rest of the group must take writes before the machine returns. */
  async longOutage(world, machine) {
    machine.kill('power');
    await new Client(world, HOME, 'rest').insist('put', { key: Buffer.from('filler') });
    machine.start();
  },

  async crashAtDiskCall(world, machine) {
    crashAtDiskCall(machine, world.random);
    await untilEnded(world, machine);
  },

  async failFlush(world, machine) {
    failFlush(machine);
    await untilEnded(world, machine);
  },

  async fillDisk(world, machine) {
    const makeRoom = fillDisk(world, machine, world.random);
    await writeUntilFull(world, machine);
    await outage(world);
    await outage(world);
    makeRoom();
    await world.until(() =>
      machine.parts?.store.diskShortage === null ? null : `${machine.name} still takes its disk for full`,
    );
    // Until the primary has heard of that, it refuses this member as its successor.
    await world.sleep(100);
  },

  async restart(world, machine) {
    await stop(world, machine);
    await outage(world);
    machine.start();
  },

  async pause(world, machine) {
    machine.process!.scheduler.pause();
    await outage(world);
    world.trace.add(machine.name, 'continues');
    machine.process!.scheduler.resume(world.random.chance(0.5));
    // Until it has run, its status is that of before the pause.
    await world.sleep(100);
  },

  async resetLink(world, machine) {
    world.net.breakLinks(machine.name, mateOf(world, machine).name);
    await world.sleep(500);
  },

  async cutLink(world, machine) {
    const mate = mateOf(world, machine);
    const ways = world.random.pick(['to', 'from', 'to and from']);
    world.trace.add(machine.name, `nothing gets ${ways} ${mate.name}`);
    if (ways !== 'from') world.net.cutOneWay(machine.name, mate.name);
    if (ways !== 'to') world.net.cutOneWay(mate.name, machine.name);
    await outage(world);
    world.connectAll();
    await world.sleep(100);
  },

  async isolate(world, machine) {
    for (const other of world.machines) if (other !== machine) world.net.cut(machine.name, other.name);
    await outage(world);
    await outage(world);
    world.connectAll();
    await world.sleep(100);
  },

  /** All members lose power, and return within an election timeout of each other. */
  async blackout(world) {
    for (const machine of world.at(HOME)) machine.kill('power');
    await outage(world);
    for (const machine of world.at(HOME))
      world.clock.after(world.random.float() * 300, () => machine.start());
  },

  async moveLeader(world) {
    const primary = world.primary()!;
    // As in etcd, a learner is refused as the successor.
    const { voters } = primary.parts!.replication.group!.status;
    const successors = world.at(HOME).filter((m) => m !== primary && (voters?.includes(m.name) ?? true));
    const targetID = world.random.pick(successors).parts!.store.self.id;
    await new Client(world, HOME, 'move').call('moveLeader', { targetID }, primary);
  },

  async drain(world, machine) {
    const { drain } = machine.parts!;
    await drain.drain();
    await outage(world);
    drain.undrain();
    // Until the primary has heard of that, it refuses this member as its successor.
    await world.sleep(100);
  },

  async join(world) {
    await steady(world);
    const joiner = world.addAt(HOME, true);
    joiner.isGrouped = true;
    joiner.start();
  },

  async leave(world, machine) {
    await steady(world);
    machine.mayBeRemoved = true;
    const request = { ID: machine.parts!.store.self.id };
    await orRefused(
      new Client(world, HOME, 'rm').insist('removeMember', request, mateOf(world, machine)),
      'member not found',
    );
    machine.leave();
  },

  async loseDisk(world, machine) {
    await steady(world);
    machine.loseDisk();
    await outage(world);
    machine.start();
  },

  async restoreDisk(world, machine) {
    await steady(world);
    machine.backUpDisk();
    await outage(world);
    machine.restoreDisk();
    await outage(world);
    machine.start();
  },

  /** The far site evicts a pod during a partition, and the primary is lost just when that becomes known. */
  async takeoverDuringHeal(world): Promise<void> {
    const { random, plan } = world;
    await startPod(world);
    await renewNode(world);
    await world.sleep(4 * plan.distanceMs);
    world.separateSites();
    await world.sleep(limits.heal_away_ms + 1_500);
    await renewNode(world);
    await evictPod(world);
    const takeover = random.pick(['crash', 'crash', 'restart', 'pause', 'moveLeader'] as const);
    const isBefore = random.chance(0.3);
    world.clock.after(isBefore ? random.float() * 2 * plan.electionTimeoutMs : 0, () => world.connectAll());
    await world.sleep(plan.distanceMs + random.float() * random.pick([10, 30, 500]));
    world.trace.add(world.primary()!.name, `fault: ${takeover}`);
    await FAULTS[takeover](world, world.primary()!);
    await world.until(() => (world.apartAtMs === Infinity ? 'the sites are apart' : null));
  },

  async crashFarAway(world): Promise<void> {
    world.apartAtMs = Infinity;
    await FAULTS.crash(world, world.random.pick(world.at(FAR)));
    world.connectAll();
  },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;

/** Those that the store has enough replicas for; the more likely ones several times. */
export function possibleFaults(world: World): FaultName[] {
  const size = world.at(HOME).length;
  if (size === 1) return ['join', 'join', 'join', 'join', 'crash', 'fillDisk'];
  const names: FaultName[] = [
    'crash',
    'crash',
    'crash',
    'crashAtDiskCall',
    'failFlush',
    'fillDisk',
    'fillDisk',
    'pause',
    'pause',
    'restart',
    'resetLink',
    'moveLeader',
    'drain',
    'join',
  ];
  // Two replicas without their link are a split group.
  if (size > 2) names.push('cutLink', 'cutLink', 'leave', 'loseDisk', 'restoreDisk');
  const hasWitness = world.plan.witness && world.hasQuorum;
  if (hasWitness) names.push('cutLink', 'cutLink', 'loseDisk', 'loseDisk', 'longOutage', 'longOutage');
  if (hasWitness || (size >= 3 && world.hasQuorum)) names.push(...Array<FaultName>(8).fill('isolate'));
  names.push(world.sites.length > 1 ? 'crashFarAway' : 'blackout');
  // After a partition, the eviction of a pod is refused for a while.
  if (world.sites.length > 1 && world.apartAtMs === -Infinity)
    names.push(...Array<FaultName>(8).fill('takeoverDuringHeal'));
  return names;
}

const STORM_STEPS = [
  ...(['kill', 'reboot', 'stop', 'pause', 'split', 'split', 'heal', 'heal'] as const),
  ...(['crashAtDiskCall', 'failFlush', 'fillDisk'] as const),
];

/** Faults that overlap, so that groups split, and copies and elections are interrupted. No disk is lost. */
export async function storm(world: World): Promise<void> {
  const { random, machines, net, trace, plan } = world;
  world.apartAtMs = world.sites.length > 1 ? Infinity : world.apartAtMs;
  for (let steps = 3 + random.below(8); steps > 0; steps--) {
    await amidCalls(world);
    const machine = (random.chance(0.4) ? world.primary() : undefined) ?? random.pick(machines);
    const scheduler = machine.process?.scheduler;
    const step = scheduler?.isPaused !== false ? 'revive' : random.pick(STORM_STEPS);
    trace.add(machine.name, `storm: ${step}`);
    world.counters.add(`fault storm ${step}`);
    if (step === 'kill' || step === 'reboot') machine.kill(random.pick(['process', 'power'] as const));
    if (step === 'revive' || step === 'reboot') revive(world, machine);
    if (step === 'stop') machine.terminate();
    if (step === 'pause') scheduler!.pause();
    if (step === 'crashAtDiskCall') crashAtDiskCall(machine, random);
    if (step === 'failFlush') failFlush(machine);
    if (step === 'fillDisk') {
      world.clock.after(random.float() * 8 * plan.electionTimeoutMs, fillDisk(world, machine, random));
      await writeUntilFull(world, machine);
    }
    if (step === 'split' || step === 'heal') {
      const names = machines.map(({ name }) => name);
      const apart = names.filter((name) => step === 'heal' || name === machine.name || random.chance(0.2));
      trace.add('net', `one part is ${apart.join()}`);
      net.partition(
        apart,
        names.filter((name) => !apart.includes(name)),
      );
    }
    await world.sleep(random.float() * random.pick([0.05, 1, 3]) * plan.electionTimeoutMs);
  }
  await endStorm(world);
}

/** Mends all links and disks, and starts all machines. */
export async function endStorm(world: World): Promise<void> {
  const { machines } = world;
  world.connectAll();
  world.witness.mend();
  for (const machine of machines) {
    mendDisk(machine);
    revive(world, machine);
  }
  // A machine that has crashed in a disk call is gone a moment later.
  await world.sleep(50);
  await world.until(() =>
    machines.some(({ process }) => process?.stopping) ? 'a replica has not stopped' : null,
  );
  for (const machine of machines) machine.start();
}

export function revive(world: World, machine: SimNode): void {
  machine.process?.scheduler.resume(world.random.chance(0.5));
  machine.start();
}
