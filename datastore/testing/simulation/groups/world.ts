/** A cluster whose machines stand at sites, and form a group at each. */
import { groupLimits } from '../../../base/group-limits.ts';
import { SimRandom } from '../../sim-random.ts';
import { Violation } from '../checks/violation.ts';
import { SimCluster } from '../cluster/cluster.ts';
import type { SimNode } from '../cluster/node.ts';
import { defaultOptions, type SimOptions } from '../cluster/options.ts';
import { noBug } from '../cluster/planted-bug.ts';
import type { Counters } from '../counters.ts';
import { checkWitness } from './checks/witness.ts';
import { drawPlan, NEEDS_SECOND, type Plan } from './plan.ts';
import { SimWitness } from './witness.ts';

/** The site that is always a group, and whose clients check every answer. */
export const HOME = 'a';
export const FAR = 'b';
/** --local-keys */
export const LOCAL_PREFIXES = ['own/local', 'ledger/local/'];

const RECOVERY_MS = 60_000;

export class World extends SimCluster {
  readonly plan: Plan;
  /** When the sites were last apart; Infinity while they are. */
  apartAtMs = -Infinity;
  /** `--without-quorum` of the machines that start from now on. */
  withoutQuorum: 'stop' | 'continue' | '';
  readonly witness = new SimWitness(this, () => this.#checkWitness());
  #names = 0;
  #rushEndsMs = 0;
  readonly #thinkers = new Set<() => void>();

  /** @param fixed what the seed does not decide */
  constructor(
    seed: number,
    counters: Counters,
    print: ((line: string) => void) | null,
    fixed: Partial<Plan>,
  ) {
    const random = new SimRandom(seed).fork('links');
    const path = { delayMs: 0.1 + random.float(), jitterMs: random.pick([0.2, 2, 10]) };
    super({ seed, counters, print, bug: noBug, path, hasGroups: true }, 0);
    this.plan = drawPlan(this.random.fork('plan'), fixed);
    if (this.plan.witness) this.#keepCheckingWitness();
    this.withoutQuorum = this.plan.quorum === 'at once' ? 'stop' : '';
    this.trace.add('run', JSON.stringify(this.plan));
    const { engine, smallLimits, electionTimeoutMs, flags, sites } = this.plan;
    Object.assign(this.options, defaultOptions, {
      engine,
      smallLimits,
      localKeys: LOCAL_PREFIXES,
      peerCompression: true,
      defaultTable: true,
      flags: [`--election-timeout=${electionTimeoutMs}`, '--linearizable-reads=nearby', ...flags],
    } satisfies Partial<SimOptions>);
    sites.forEach((size, index) => {
      for (let i = 0; i < size; i++) this.addAt(index === 0 ? HOME : FAR, false);
    });
  }

  get machines(): readonly SimNode[] {
    return this.nodes;
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  get sites(): string[] {
    return [HOME, FAR].slice(0, this.plan.sites.length);
  }

  get groupFlags(): string[] {
    return this.withoutQuorum === ''
      ? []
      : [`--without-quorum=${this.withoutQuorum}`, `--group-voters=${this.plan.voters}`];
  }

  /** Whether the groups are meant to have a quorum, once all their members have the flags. */
  get hasQuorum(): boolean {
    return this.withoutQuorum === '' ? this.plan.flags.includes(NEEDS_SECOND) : this.withoutQuorum === 'stop';
  }

  at(site: string): SimNode[] {
    return this.machines.filter((machine) => machine.site === site);
  }

  /** Adds a machine, and names it in the flags of all. */
  addAt(site: string, joining: boolean): SimNode {
    const slot = this.allNodes.length;
    const name = `${site}${slot}`;
    const machine = this.add({ name, slot, host: name, site, initial: new Map(), joining });
    machine.mayBeRemoved = false;
    machine.groupFlags = this.groupFlags;
    if (this.plan.witness && site === HOME)
      machine.witnessFor = (process) =>
        machine.groupFlags.includes('--without-quorum=stop')
          ? this.witness.keyFor(machine, process)
          : undefined;
    this.#listMembers();
    const far = { delayMs: this.plan.distanceMs };
    for (const other of this.machines) {
      if (other.site === site) continue;
      this.net.shape(machine.name, other.name, far);
      this.net.shape(other.name, machine.name, far);
    }
    return machine;
  }

  override nodeLeft(node: SimNode): void {
    super.nodeLeft(node);
    this.#listMembers();
  }

  #checkWitness(): void {
    try {
      checkWitness(this.at(HOME), this.witness.value);
    } catch (error) {
      this.fail(error);
    }
  }

  #keepCheckingWitness(): void {
    this.clock.after(50, () => {
      this.#checkWitness();
      this.#keepCheckingWitness();
    });
  }

  #listMembers(): void {
    const initial = new Map(this.machines.map(({ name, slot }) => [name, slot]));
    for (const machine of this.machines) machine.initialCluster = initial;
  }

  /** A name or value that no other request has. */
  unique(): string {
    return `v${++this.#names}`;
  }

  primary(site = HOME): SimNode | undefined {
    return this.at(site).find(({ parts }) => parts?.replication.group?.status.role === 'primary');
  }

  separateSites(): void {
    this.trace.add('net', 'the sites are apart');
    this.apartAtMs = Infinity;
    this.net.partition(...this.sites.map((site) => this.at(site).map(({ name }) => name)));
  }

  connectAll(): void {
    this.trace.add('net', 'all links work');
    this.apartAtMs = Math.min(this.apartAtMs, this.nowMs);
    this.net.partition(this.machines.map(({ name }) => name));
  }

  /** Makes all clients busy for a moment. Requests cost most of a run, and matter most when something changes. */
  rush(ms = 30): void {
    this.#rushEndsMs = this.nowMs + ms;
    for (const wake of [...this.#thinkers]) wake();
  }

  /** The pause of a client between two requests. */
  think(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#thinkers.delete(wake);
        resolve();
      };
      this.#thinkers.add(wake);
      this.clock.after(this.random.float() * (this.nowMs < this.#rushEndsMs ? 8 : 1_600), wake);
    });
  }

  /** Lets time pass until a task has ended. @throws the first failure of the task or the world */
  async play(task: () => Promise<void>, withinMs: number): Promise<void> {
    let isDone = false;
    this.background(async () => {
      await task();
      isDone = true;
    });
    await this.waitUntil(
      () => isDone,
      withinMs,
      () => 'the run has not ended',
    );
  }

  /** Waits in a task of the run. @param problem says why it must still wait; null: it need not */
  async until(problem: () => string | null, withinMs = RECOVERY_MS): Promise<void> {
    const endMs = this.nowMs + withinMs;
    for (let found; (found = problem()) !== null; await this.sleep(50))
      if (this.nowMs > endMs) throw new Violation(`after ${withinMs} ms, ${found}`);
  }

  /** Waits until every replica says that all is well, as an administrator does before the next step. */
  whole(): Promise<void> {
    return this.until(
      () => this.machines.map((one) => this.#problemOf(one)).find((one) => one !== null) ?? null,
    );
  }

  #problemOf({ name, site, parts, process }: SimNode): string | null {
    const status = process?.replica?.parts.replication.group?.status;
    if (parts === null) return `${name} does not serve: ${JSON.stringify(status)}`;
    if (status === undefined || this.at(site).some(({ isGrouped }) => !isGrouped)) return null;
    // The roles do not show a link between two followers that has not come back. The next fault would be a second.
    const isLinked = (mate: SimNode): boolean =>
      mate.name === name ||
      (mate.parts !== null &&
        parts.replication.gossip.connectedLog(mate.parts.store.self.id) === mate.parts.store.replica.log);
    const mates = this.at(site);
    const voters = Math.min(
      mates.length,
      (this.withoutQuorum !== '' && this.plan.voters) || groupLimits.voters,
    );
    const hasItsKind =
      mates.some(({ groupFlags }) => groupFlags.join() !== this.groupFlags.join()) ||
      (this.hasQuorum
        ? status.voters?.length === voters &&
          parts.store.entries.isSteady &&
          (voters === 1 || !status.witness?.problem)
        : status.kind === 'merging');
    const isWhole =
      hasItsKind &&
      this.at(site).every(isLinked) &&
      !status.split &&
      status.primary === this.primary(site)?.name &&
      status.members.length === this.at(site).length &&
      status.members.every(({ inReach, role }) => inReach && (role === 'primary' || role === 'follower'));
    if (!isWhole) return `the group is not whole at ${name}: ${JSON.stringify(status)}`;
    return status.kind === 'merging' &&
      status.role === 'follower' &&
      this.#isBehind(site, parts.store.self.slot)
      ? `${name} is behind its primary`
      : null;
  }

  /** The roles do not show a follower that catches up after a full disk, while its primary answers alone. */
  #isBehind(site: string, slot: number): boolean {
    const { parts, process } = this.primary(site)!;
    const provenMs = parts!.replication.group!.primary!.provenMsOf(slot);
    return process!.scheduler.clock.monotonicMs() - provenMs >= this.plan.electionTimeoutMs;
  }
}
