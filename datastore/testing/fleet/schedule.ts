/** One seeded schedule of a fleet: edits and faults, then calm, then the checks. */
import { orderTakeover } from '../../fleet/gateway/hub-keys.ts';
import type { KvWrite } from '../../fleet/kv.ts';
import type { MemoryDisk } from '../memory-disk.ts';
import { SimClock } from '../sim-clock.ts';
import { SimRandom } from '../sim-random.ts';
import { Weather } from './faults.ts';
import { History, SHARED_NAME, type Check } from './history.ts';
import { SimHub } from './hub.ts';
import { keyOf } from './objects.ts';
import { People, SHARED_KEY } from './people.ts';
import { SimSite } from './site.ts';

interface Profile {
  /** The sites have `--fleet-kubeconfig`. */
  readonly apiservers?: true;
  readonly takeovers?: true;
  /** `careful`: the sites are whole, and people wait until they have given their objects back. */
  readonly hubRestores?: 'careful' | 'rough';
  readonly siteRestores?: true;
  /** The checks that fail as stated limits. */
  readonly limits: readonly Check[];
}

export const profiles = {
  plain: { limits: [] },
  takeover: { takeovers: true, limits: ['old', 'returned'] },
  restore: { hubRestores: 'careful', limits: ['returned'] },
  'rough-restore': { hubRestores: 'rough', limits: ['old', 'returned'] },
  'site-restore': { siteRestores: true, limits: ['old', 'returned'] },
  apiserver: { apiservers: true, limits: [] },
  'apiserver-takeover': { apiservers: true, takeovers: true, limits: ['old', 'returned'] },
  'apiserver-restore': {
    apiservers: true,
    hubRestores: 'rough',
    siteRestores: true,
    limits: ['old', 'returned'],
  },
} as const satisfies Record<string, Profile>;
export type ProfileName = keyof typeof profiles;

export interface Outcome {
  /** `CHECK: what`. */
  readonly violations: string[];
  /** Checks that have failed within the stated limits. */
  readonly limitsMet: string[];
  readonly edits: number;
  readonly rounds: number;
}

const SITES = ['berlin', 'paris'];
const STEPS = 150;
/** Longer than any wait of a link that has work to do. */
const QUIET_MS = 700;

/** Through an apiserver, what people have created under the shared name is not the hub's to withdraw. */
const outlastsWithdrawal = ({ apiservers }: Profile, uid: string): boolean =>
  apiservers === true && /^u\d/.test(uid);

class Schedule {
  readonly history: History;
  readonly hub: SimHub;
  readonly #profile: Profile;
  readonly #weather: Weather;
  readonly #sites: SimSite[];
  readonly #people: People;
  #hubBackup: MemoryDisk | null = null;
  readonly #siteBackups = new Map<SimSite, KvWrite[]>();

  constructor(profile: Profile, weather: Weather) {
    const { random, trace } = weather.world;
    this.#profile = profile;
    this.#weather = weather;
    this.history = new History(trace);
    this.hub = new SimHub(weather, this.history, SITES);
    const sizes = [2 + random.below(2), 1];
    this.#sites = SITES.map((name, i) => new SimSite(name, sizes[i]!, weather, this.history, this.hub));
    for (const site of this.#sites) site.hasApiservers = profile.apiservers === true;
    this.#people = new People(random, this.history, SITES);
  }

  async run(): Promise<void> {
    const { random, trace } = this.#weather.world;
    await this.hub.start();
    for (const site of this.#sites) await site.start();
    for (let step = 0; step < STEPS; step++) {
      const site = this.#sites[random.chance(0.8) ? 0 : 1]!;
      const actions = Object.entries(this.#actions(site));
      let lot = random.float() * actions.reduce((sum, [, [weight]]) => sum + weight, 0);
      const [name, [, act]] = actions.find(([, [weight]]) => (lot -= weight) < 0)!;
      if (name !== 'gossip') trace(`${name} (${site.name})`);
      await act();
      await this.#sleep(random.float() ** 2 * 40);
    }
    for (const site of this.#sites)
      if (this.#profile.takeovers && site.splitOff !== null && site.replicas.length > 1 && random.chance(0.5))
        await site.lose(site.splitOff);
    await this.#settle();
    await this.hub.collectLosses();
    this.history.checkEnd(this.hub.place);
    await this.#rollOut();
  }

  #actions(site: SimSite): Record<string, readonly [weight: number, act: () => unknown]> {
    const { random } = this.#weather.world;
    const { takeovers, hubRestores, siteRestores } = this.#profile;
    const { hub } = this;
    const replica = random.pick(site.replicas);
    const carrier = site.replicas.find(({ link }) => link!.state.state === 'carrying') ?? replica;
    const name = random.pick(['p', 'p', 'r', SHARED_NAME]);
    return {
      gossip: [25, () => site.gossipAll()],
      'gossip of two': [15, () => site.gossip(replica, random.pick(site.replicas))],
      'edit at the site': [22, () => this.#people.edit(replica.place, site.name, name)],
      'edit at the hub': [16, () => this.#people.edit(hub.place, site.name, name)],
      share: [4, () => this.#people.share(hub.place, random.chance(0.9) ? null : site.name)],
      withdraw: [0.5, () => this.#people.withdraw(hub.place)],
      'crash of the carrier': [3, () => site.restartLink(carrier)],
      'crash of a gateway': [1, () => hub.restartGateway(random.below(2))],
      split: [3, () => (site.splitOff = random.pick([null, null, replica, carrier]))],
      outage: [2, () => (site.isOffline = random.chance(0.3)) && site.restartLink(carrier)],
      takeover: [takeovers ? 3 : 0, () => this.#takeOver(site, carrier)],
      'backup of the hub': [hubRestores ? 2 : 0, () => (this.#hubBackup = hub.store.disk.copy())],
      'restore of the hub': [hubRestores && this.#hubBackup ? 1.2 : 0, () => this.#restoreHub()],
      'backup of the site': [
        siteRestores ? 2 : 0,
        async () => this.#siteBackups.set(site, await site.backup()),
      ],
      'restore of the site': [
        siteRestores ? 1 : 0,
        () => site.start(this.#siteBackups.get(site), random.chance(0.3)),
      ],
      'order of a takeover': [
        takeovers || siteRestores ? 4 : 0,
        () => orderTakeover(hub.store.kv, site.name),
      ],
    };
  }

  async #takeOver(site: SimSite, carrier: SimSite['replicas'][number]): Promise<void> {
    site.splitOff = carrier;
    await this.#sleep(30);
    site.restartLink(carrier);
    await orderTakeover(this.hub.store.kv, site.name);
  }

  async #restoreHub(): Promise<void> {
    const isCareful = this.#profile.hubRestores === 'careful';
    if (isCareful) await this.#settle();
    await this.hub.start(this.#hubBackup!);
    if (isCareful) await this.#settle();
    this.#weather.isCalm = false;
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#weather.world.clock.after(ms, resolve));
  }

  /** Nobody edits, and nothing fails, until each site is linked and nothing is written any more. */
  async #settle(): Promise<void> {
    const { history, hub } = this;
    const { takeovers, siteRestores } = this.#profile;
    this.#weather.world.trace('calm');
    this.#weather.isCalm = true;
    for (const site of this.#sites) [site.splitOff, site.isOffline] = [null, false];
    for (let turn = 0, quietMs = 0; quietMs < QUIET_MS; turn++) {
      if (turn === 200) return history.fail('endless', 'the writing does not end');
      const before = history.changes;
      let isLinked = true;
      for (const site of this.#sites) {
        await site.gossipAll();
        const states = site.replicas.map(({ link }) => link!.state.state);
        isLinked &&= states.includes('carrying');
        if ((takeovers || siteRestores) && !states.includes('carrying'))
          await orderTakeover(hub.store.kv, site.name);
      }
      await this.#sleep(100);
      quietMs = isLinked && history.changes === before ? quietMs + 100 : 0;
    }
    for (const { name: site, replicas } of this.#sites)
      for (const name of ['p', 'r', SHARED_NAME]) {
        const atHub = JSON.stringify(hub.place.objects.get(keyOf(`${site}--shop`, name)));
        for (const { place } of replicas)
          if (JSON.stringify(place.objects.get(keyOf('shop', name))) !== atHub)
            history.fail('diverged', `${name} at ${place.name}`);
      }
  }

  /** A change of the shared object shows in each copy, also where the last one is still terminating. */
  async #rollOut(): Promise<void> {
    const { history, hub } = this;
    const copies = (): unknown[] =>
      SITES.map((site) => hub.place.objects.get(keyOf(`${site}--shop`, SHARED_NAME))?.ready);
    await this.#people.share(hub.place, null, 'ready');
    await this.#sleep(100);
    for (const { replicas } of this.#sites) await this.#people.finalize(replicas[0]!.place);
    await this.#settle();
    const { ready } = hub.place.objects.get(SHARED_KEY)!;
    if (copies().some((value) => value !== ready)) history.fail('rollout', 'a copy lacks the change');
    await this.#people.withdraw(hub.place);
    await this.#settle();
    const left = SITES.flatMap((site) => hub.place.objects.get(keyOf(`${site}--shop`, SHARED_NAME)) ?? []);
    if (left.some(({ uid }) => !outlastsWithdrawal(this.#profile, uid)))
      history.fail('rollout', 'a copy stays');
  }
}

export async function simulateFleet(
  name: ProfileName,
  seed: number,
  show?: (line: string) => void,
): Promise<Outcome> {
  const clock = new SimClock(undefined, true);
  const trace = (line: string): void => show?.(`${clock.monotonicMs().toFixed(0).padStart(5)} ${line}`);
  const profile: Profile = profiles[name];
  const schedule = new Schedule(
    profile,
    new Weather({ clock, random: new SimRandom(seed).fork(name), trace }),
  );
  await clock.wait(schedule.run(), 600_000);
  const { history, hub } = schedule;
  const [violations, limitsMet] = [new Set<string>(), new Set<string>()];
  // An object returns as the backup has it, and a copy whose original the backup lacks is adopted anew.
  const isOlder = (about: string, uid: string): boolean =>
    profile.hubRestores !== undefined && (about.includes(`shop/${SHARED_NAME}`) || history.doomed.has(uid));
  // Shared again, such an object has no base: the hub's values win, and the site's are listed.
  const isSharedAnew = (about: string, uid: string): boolean =>
    outlastsWithdrawal(profile, uid) &&
    about.includes(`shop/${SHARED_NAME}`) &&
    [...history.withdrawnFrom].some((site) => about.includes(site));
  for (const { check, about, uid } of history.violations) {
    if (history.isTwin(uid) && check === 'vanished') continue;
    if (history.isTwin(uid) && (check === 'old' || check === 'returned')) limitsMet.add('twin');
    else if (profile.limits.includes(check) || (check === 'old' && isOlder(about, uid))) limitsMet.add(check);
    else if (check === 'old' && isSharedAnew(about, uid)) limitsMet.add('shared anew');
    else if (check === 'returned' && history.createdTwice.has(uid)) limitsMet.add('created twice');
    else violations.add(`${check}: ${about}`);
  }
  return { violations: [...violations], limitsMet: [...limitsMet], edits: history.edits, rounds: hub.rounds };
}
