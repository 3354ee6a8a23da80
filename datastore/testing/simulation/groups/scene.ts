/**
 * A scripted scenario with a group. A script reads like a runbook, and simulated time passes while it waits:
 *
 *     test('a follower takes over', inGroup({}, async (scene) => {
 *       scene.kill(scene.primary);
 *       await scene.until(() => scene.roleOf(scene.followers[0]) === 'primary');
 *       expect(await scene.put(scene.followers[1], 'k')).not.toBeNull();
 *     }));
 *
 * `TRACE=1 npm test -- FILE -t NAME` prints all that happens.
 */
import * as pb from '../../../api/generated/etcdserverpb/rpc.ts';
import type { GroupRole } from '../../../group/status.ts';
import { checkInvariants } from '../../keyspace-invariants.ts';
import { Counters } from '../counters.ts';
import { checkEqual, versionOf, type Version } from './checks/history.ts';
import { Client, EVERYTHING } from './clients/client.ts';
import { stop } from './faults.ts';
import type { SimNode } from '../cluster/node.ts';
import type { Plan } from './plan.ts';
import { HOME, World } from './world.ts';

/** The election timeout, unless the plan has another one. */
export const TIMEOUT_MS = 1_000;
const SCENE_MS_MAX = 600_000;

export interface SceneWatch {
  /** Grows while the scene goes on. */
  readonly events: Version[];
  /** Why the watch has ended; null while it runs. */
  ended: string | null;
}

export class Scene {
  readonly world: World;
  /** For the calls that have no method here. */
  readonly client: Client;
  /** The roles at the beginning. */
  readonly primary: SimNode;
  readonly followers: [SimNode, SimNode, ...SimNode[]];

  constructor(world: World) {
    this.world = world;
    this.client = new Client(world, HOME, 'c');
    this.primary = world.primary()!;
    this.followers = world.at(HOME).filter((machine) => machine !== this.primary) as Scene['followers'];
  }

  // ---- machines and links

  start(...machines: SimNode[]): void {
    for (const machine of machines) machine.start();
  }

  /** Sends SIGTERM to one machine after the other, and waits until each has ended. */
  async stop(...machines: SimNode[]): Promise<void> {
    for (const machine of machines) await stop(this.world, machine);
  }

  /** After a power cut, unsynced writes may be lost, and the peers notice only the silence. */
  kill(machine: SimNode, how: 'process' | 'power' = 'process'): void {
    machine.kill(how);
  }

  /** Cuts these machines off from all others. They still reach each other. */
  cutOff(...machines: SimNode[]): void {
    const others = this.world.machines.filter((machine) => !machines.includes(machine));
    this.world.net.partition(...[machines, others].map((part) => part.map(({ name }) => name)));
  }

  /** Like `cutOff`, and waits for three election timeouts, so that both sides have noticed. */
  async isolate(...machines: SimNode[]): Promise<void> {
    this.cutOff(...machines);
    await this.wait(3 * this.world.plan.electionTimeoutMs);
  }

  /** Mends all links. */
  heal(): void {
    this.world.connectAll();
  }

  // ---- time and state

  wait(ms: number): Promise<void> {
    return this.world.sleep(ms);
  }

  /** Looks every 50 ms. @throws Violation after `withinMs`, by default a minute */
  until(holds: () => boolean, withinMs?: number): Promise<void> {
    return this.world.until(() => (holds() ? null : `this does not hold: ${holds.toString()}`), withinMs);
  }

  /** @returns null if no process runs there */
  roleOf({ process }: SimNode): GroupRole | null {
    return process?.replica?.parts.replication.group?.status.role ?? null;
  }

  /** Waits until the group is whole. Then all members must show the same keys with the same revisions. */
  async expectOneHistory(): Promise<void> {
    const list = async (machine?: SimNode): Promise<Version[]> =>
      (await this.client.insist('range', EVERYTHING, machine)).kvs.map(versionOf);
    await this.world.whole();
    const expected = await list(this.world.primary());
    for (const machine of this.world.at(HOME)) {
      checkEqual(await list(machine), expected, `${machine.name} differs from the primary`);
      checkInvariants(machine.parts!.store.keyspace);
    }
  }

  // ---- calls at a member. Those that return null for "no answer, or try again" are sent once.

  /** @returns the revision */
  async put(machine: SimNode, key: string, value = 'v', lease = 0n): Promise<bigint | null> {
    const request = { key: Buffer.from(key), value: Buffer.from(value), lease };
    return (await this.client.call('put', request, machine))?.header?.revision ?? null;
  }

  /** A linearizable read, which is repeated until it is answered. */
  async get(machine: SimNode, key: string, revision = 0n): Promise<string | undefined> {
    const { kvs } = await this.client.insist('range', { key: Buffer.from(key), revision }, machine);
    return kvs[0]?.value.toString();
  }

  /**
   * Puts a value if the key was last changed at `ifRevision`, which is 0 for a key that does not exist.
   * @returns whether the condition held
   */
  async txn(machine: SimNode, key: string, ifRevision: bigint, value = 'v'): Promise<boolean | null> {
    const bytes = Buffer.from(key);
    const request = pb.TxnRequest.fromPartial({
      compare: [{ key: bytes, target: 2, target_union: { $case: 'mod_revision', value: ifRevision } }],
      success: [{ request: { $case: 'request_put', value: { key: bytes, value: Buffer.from(value) } } }],
    });
    return (await this.client.call('txn', request, machine))?.succeeded ?? null;
  }

  /** Puts keys at the first primary, a hundred at a time. */
  async fill(count: number): Promise<void> {
    for (let at = 0; at < count; at += 100)
      await Promise.all(Array.from({ length: 100 }, (_, i) => this.put(this.primary, `many/${at + i}`)));
  }

  /** @returns the ID of a new lease */
  async grant(machine: SimNode, ttlS: number): Promise<bigint> {
    return (await this.client.insist('grant', { TTL: BigInt(ttlS) }, machine)).ID;
  }

  /** @returns the TTL in seconds; 0 if the lease has ended */
  async renew(machine: SimNode, lease: bigint): Promise<number | null> {
    const response = await this.client.call('renew', { ID: lease }, machine);
    return response === null ? null : Math.max(0, Number(response.TTL));
  }

  /** Renews a lease once a second. @returns a function that ends this */
  keepAlive(machine: SimNode, lease: bigint): () => void {
    let isWanted = true;
    this.world.background(async () => {
      for (; isWanted; await this.wait(1_000)) await this.renew(machine, lease);
    });
    return () => void (isWanted = false);
  }

  /** Watches all keys. @param from the first revision; 0 for the next one */
  watch(machine: SimNode, from = 0n): SceneWatch {
    const watch: SceneWatch = { events: [], ended: null };
    const call = this.client.open(machine, 'Watch/Watch', {
      message(bytes) {
        const { events, canceled, compact_revision, cancel_reason } = pb.WatchResponse.decode(bytes);
        watch.events.push(...events.map(({ kv }) => versionOf(kv!)));
        if (canceled) watch.ended ??= compact_revision > 0n ? 'compacted' : cancel_reason;
      },
      end: (error) => void (watch.ended ??= error?.message ?? 'closed'),
    });
    const value = pb.WatchCreateRequest.fromPartial({ ...EVERYTHING, start_revision: from });
    call.send(pb.WatchRequest.encode({ request_union: { $case: 'create_request', value } }).finish(), false);
    return watch;
  }
}

/** Returns the body of a test. It starts a group, of three by default, and plays a script once it is whole. */
export function inGroup(plan: Partial<Plan>, play: (scene: Scene) => Promise<void>): () => Promise<void> {
  return async () => {
    const print = process.env['TRACE'] ? (line: string) => void process.stdout.write(`${line}\n`) : null;
    const world = new World(1, new Counters(), print, {
      sites: [3],
      electionTimeoutMs: TIMEOUT_MS,
      users: false,
      smallLimits: false,
      engine: 'large',
      flags: [],
      quorum: 'never',
      voters: 0,
      ...plan,
    });
    for (const machine of world.machines) {
      machine.isGrouped = machine.site === HOME;
      machine.start();
    }
    await world.play(async () => {
      await world.whole();
      await play(new Scene(world));
    }, SCENE_MS_MAX);
  };
}
