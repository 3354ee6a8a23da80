/** Faults that overlap, in any number. A quorum group must stay one etcd through all of them. */
import { crashAtDiskCall, failFlush, fillDisk } from '../faults/disks.ts';
import type { SimNode } from '../cluster/node.ts';
import { Client } from './clients/client.ts';
import { amidCalls, endStorm, revive, steady, writeUntilFull } from './faults.ts';
import { HOME, type World } from './world.ts';

type Step = (world: World, machine: SimNode) => void | Promise<void>;

const namesOf = (machines: readonly SimNode[]): string[] => machines.map(({ name }) => name);

function cutOff(world: World, apart: readonly SimNode[]): void {
  world.trace.add('net', `one part is ${namesOf(apart).join()}`);
  world.net.partition(namesOf(apart), namesOf(world.machines.filter((machine) => !apart.includes(machine))));
}

const STEPS = {
  kill: (world, machine) => machine.kill(world.random.pick(['process', 'power'] as const)),
  reboot(world, machine) {
    STEPS.kill(world, machine);
    machine.start();
  },
  stop: (_, machine) => machine.terminate(),
  pause: (_, machine) => machine.process!.scheduler.pause(),
  split: (world, machine) =>
    cutOff(
      world,
      world.machines.filter((other) => other === machine || world.random.chance(0.2)),
    ),
  /** With five voters, this leaves a tail at a follower, too. */
  splitWithFollower: (world, machine) => cutOff(world, [machine, world.random.pick(world.at(HOME))]),
  deafen(world, machine) {
    for (const other of world.at(HOME))
      if (other !== machine && world.random.chance(0.7)) world.net.cutOneWay(other.name, machine.name);
  },
  heal: (world) => cutOff(world, world.machines),
  reviveAll(world) {
    for (const machine of world.machines) revive(world, machine);
  },
  crashAtDiskCall: (world, machine) => crashAtDiskCall(machine, world.random),
  failFlush: (_, machine) => failFlush(machine),
  async fillDisk(world, machine) {
    const { random, plan, clock } = world;
    clock.after(random.float() * 8 * plan.electionTimeoutMs, fillDisk(world, machine, random));
    await writeUntilFull(world, machine);
  },
  /** An entry that takes several pieces, or has no frame, if the limits are small. The next step may interrupt it. */
  largeEntry(world) {
    const put = (i: number) => ({
      request: {
        $case: 'request_put' as const,
        value: { key: Buffer.from(`large/${i}`), value: Buffer.alloc(200) },
      },
    });
    const success = Array.from({ length: 100 }, (_, i) => put(i));
    world.background(
      async () => void (await new Client(world, HOME, 'large').call('txn', { success } as never)),
    );
  },
} satisfies Record<string, Step>;

const WITNESS_STEPS = {
  loseUplink: ({ witness }, machine) => void witness.unreachableFrom.add(machine),
  disturbUplinks: ({ witness, random }) => void (witness.trouble = random.pick([0.1, 0.3, 0.6])),
  mendUplinks: ({ witness }) => witness.mend(),
  restoreWitness: ({ witness, random }) => witness.restore(random.pick(witness.backups)),
  /** The write that adds a voter arrives only after its writer has lost that voter again, or has restarted. */
  async delayAddition(world, machine) {
    const { witness, random, plan } = world;
    const held: NonNullable<typeof witness.held> = [];
    cutOff(world, [machine]);
    await world.sleep(1.2 * plan.electionTimeoutMs);
    witness.held = held;
    STEPS.heal(world);
    for (let waits = 0; held.length === 0 && waits < 40; waits++) await world.sleep(50);
    cutOff(world, [machine]);
    if (held[0]?.writer.process && random.chance(0.5)) STEPS.reboot(world, held[0].writer);
    await world.sleep(3_000);
    witness.held = null;
    for (const write of held) write.arrive();
  },
  /** Interrupts the next change of the key, before its writer has heard of it. */
  async interruptWitness(world, machine) {
    const { witness, random } = world;
    const [{ value }, endMs] = [witness, world.nowMs + 3 * world.plan.electionTimeoutMs];
    STEPS[random.pick(['split', 'heal', 'heal'] as const)](world, machine);
    while (witness.value === value && world.nowMs < endMs) await world.sleep(20);
    const next = random.pick(['split', 'heal', 'reboot'] as const);
    if (machine.process !== null) STEPS[next](world, machine);
  },
} satisfies Record<string, Step>;

/** One kind in each storm: a lost disk beside a drain could leave too few voters for good. */
const CHANGES = {
  loseDisk(world, machine) {
    // Of two disks, one is spare only while the other goes on alone.
    const isAlone = (other: SimNode): boolean =>
      other !== machine && other.process?.replication?.group?.quorum.witness.isAlone === true;
    if (world.plan.witness && !world.machines.some(isAlone)) return;
    machine.loseDisk();
    machine.start();
  },
  drain(world, machine) {
    const drain = machine.process!.drainController;
    if (drain?.state === 'serving') world.background(() => drain.drain());
  },
  join(world) {
    const joiner = world.addAt(HOME, true);
    joiner.isGrouped = true;
    joiner.start();
  },
} satisfies Record<string, Step>;

const LIKELY: readonly (keyof typeof STEPS)[] = [
  'kill',
  'reboot',
  'split',
  'split',
  'heal',
  'heal',
  'reviveAll',
];

export async function quorumStorm(world: World): Promise<void> {
  const { random, trace, plan, counters } = world;
  await steady(world);
  const hasSpareVoter = plan.witness || world.primary()!.parts!.replication.group!.status.voters!.length >= 3;
  const change = random.pick([null, 'drain', 'join', hasSpareVoter ? 'loseDisk' : null] as const);
  const usual = [...Object.keys(STEPS), ...LIKELY, ...(plan.witness ? Object.keys(WITNESS_STEPS) : [])]
    // A lost disk and a restored witness are two of three.
    .filter((name) => change !== 'loseDisk' || name !== 'restoreWitness');
  if (plan.witness) world.witness.trouble = random.pick([0, 0.1, 0.3]);
  let changesLeft = change === null ? 0 : change === 'loseDisk' ? 1 : 2;
  world.apartAtMs = world.sites.length > 1 ? Infinity : world.apartAtMs;
  for (let steps = 4 + random.below(plan.witness ? 20 : 9); steps > 0; steps--) {
    await amidCalls(world);
    const isChange = changesLeft > 0 && random.chance(0.3);
    const anyone = random.pick(isChange ? world.at(HOME) : world.machines);
    const machine = (random.chance(0.5) ? world.primary() : undefined) ?? anyone;
    const name = isChange
      ? change!
      : random.pick(usual as (keyof typeof STEPS | keyof typeof WITNESS_STEPS)[]);
    const isRunning = machine.process?.scheduler.isPaused === false;
    trace.add(machine.name, `storm: ${isRunning ? name : 'revive'}`);
    counters.add(`fault quorum ${isRunning ? name : 'revive'}`);
    if (isRunning && isChange) changesLeft--;
    const step: Step = isRunning ? { ...STEPS, ...WITNESS_STEPS, ...CHANGES }[name] : revive;
    await step(world, machine);
    await world.sleep(random.float() * random.pick([0.01, 0.05, 1, 2.5]) * plan.electionTimeoutMs);
  }
  for (const { process } of world.machines) process?.drainController?.undrain();
  await endStorm(world);
  await world.whole();
}
