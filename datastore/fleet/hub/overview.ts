/** The sites and rollouts of a fleet as plain data, for commands and the UI. Texts may come from sites. */
import { pathOfLinkKey } from '../objects/scope.ts';
import { holdOf } from '../sharing/hold.ts';
import { nextStepOf } from '../sharing/next-step.ts';
import { formerSelectorsOf } from '../sharing/offer.ts';
import {
  countsOf,
  isUnfinished,
  progressOf,
  SITE_STATES,
  summaryOf,
  worstOf,
  type FleetFacts,
  type SiteState,
  type StateCounts,
} from '../sharing/progress.ts';
import { CopyTable } from '../sharing/site-keys.ts';
import { SharedState, type SharedObject } from '../sharing/state.ts';
import { ONE_WAVE, waveOf } from '../sharing/waves.ts';
import { NOT_JOINED, type EdgeSiteStatus } from './edge-site.ts';
import { Roster } from './roster.ts';
import type { HubStore } from './sites.ts';

export interface SiteOverview extends EdgeSiteStatus {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Why it gets no changes of shared objects now; '' if it does. */
  readonly held: string;
}

export interface RolloutSite {
  readonly name: string;
  /** An index of `waves`. */
  readonly wave: number;
  readonly state: SiteState;
  /** Its copies that are not simply ready, the worst first. */
  readonly copies: readonly {
    readonly object: string;
    readonly state: SiteState;
    readonly message: string;
  }[];
}

export interface RolloutOverview {
  /** At the hub. '' for the objects that are part of none. */
  readonly namespace: string;
  readonly phase: 'complete' | 'progressing' | 'stopped';
  /** What it waits for, or why it has stopped. */
  readonly reason: string;
  /** Of sites. */
  readonly counts: StateCounts;
  readonly summary: string;
  readonly waves: readonly {
    readonly selector: string;
    readonly isReleased: boolean;
    readonly counts: StateCounts;
  }[];
  /** `problem` says why an object cannot be delivered; otherwise it is ''. */
  readonly objects: readonly { readonly path: string; readonly summary: string; readonly problem: string }[];
  readonly sites: readonly RolloutSite[];
}

export interface FleetOverview {
  readonly sites: readonly SiteOverview[];
  readonly rollouts: readonly RolloutOverview[];
}

/** If no gateway is left, none has written that the links are down. */
const withoutLink = (status: EdgeSiteStatus): EdgeSiteStatus =>
  status.connected
    ? { ...status, connected: false, lastHeard: undefined, message: 'its link has ended' }
    : status;

/** Why sites do not get the latest version; '' if nothing is wrong with it. */
function problemOf(state: SharedState, { path, latest }: SharedObject): string {
  if (latest.value === null) return latest.problem;
  const unshared = [path.namespace, latest.application].find(
    (name) => state.namespace(name)?.latest.sites === null,
  );
  if (unshared !== undefined) return `the namespace ${unshared} is deleted, or no longer shared`;
  const present = state.namespace(latest.application)?.latest.sites;
  const former = formerSelectorsOf(state, latest).find((sites) => sites !== present);
  if (former === undefined) return '';
  return `it is left from a deleted namespace, and goes only to the sites of that one (${former}): change or delete it`;
}

export function rolloutOf(
  facts: FleetFacts,
  namespace: string,
  shared: readonly SharedObject[],
): RolloutOverview {
  const rollout = facts.state.rollouts.get(namespace) ?? ONE_WAVE;
  const each = shared.map((object) => progressOf(facts, object));
  const progress = each.flat();
  const sites = [...Map.groupBy(progress, ({ site }) => site)].map(([{ name, labels }, all]) => ({
    name,
    wave: waveOf(rollout, labels),
    state: worstOf(all, ({ state }) => state).state,
    copies: all
      .filter(({ state }) => state !== 'ready' && state !== 'away')
      .sort((a, b) => SITE_STATES.indexOf(a.state) - SITE_STATES.indexOf(b.state))
      .map(({ object, state, message }) => ({ object: pathOfLinkKey(object.latest.key), state, message })),
  }));
  const objects = shared.flatMap((object, i) => {
    const problem = problemOf(facts.state, object);
    return object.latest.value === null && problem === '' && each[i]!.length === 0
      ? []
      : [{ path: object.hubPath, summary: summaryOf(countsOf(each[i]!)), problem }];
  });
  const step = nextStepOf({ rollout, objects: shared, progress }, facts.sites);
  const unfit = objects.find(({ problem }) => problem !== '');
  const isOver =
    step.verdict === 'go' &&
    !sites.some(({ state }) => state !== 'failing' && isUnfinished(state)) &&
    step.wave === rollout.waves.length;
  const counts = countsOf(sites);
  return {
    namespace,
    phase: step.verdict === 'stop' || (isOver && unfit) ? 'stopped' : isOver ? 'complete' : 'progressing',
    reason:
      step.reason ||
      (isOver ? (unfit ? `${unfit.path} is not delivered` : '') : `wave ${step.wave + 1} is next`),
    counts,
    summary: summaryOf(counts),
    waves: rollout.waves.map(({ selector }, i) => ({
      selector,
      isReleased: i < step.wave,
      counts: countsOf(sites.filter(({ wave }) => wave === i)),
    })),
    objects,
    sites: sites.sort((a, b) => a.name.localeCompare(b.name)),
  };
}

/** What the hub's store says about a fleet, in memory. */
export class FleetView {
  readonly state: SharedState;
  readonly #copies = new CopyTable();
  readonly #roster = new Roster();
  readonly #hub: Omit<HubStore, 'random'>;

  constructor(hub: Omit<HubStore, 'random'>) {
    this.#hub = hub;
    this.state = new SharedState(hub.kv);
  }

  /** @param onEnd if it is given, the view follows the store until `stop`, or until this is called */
  async load(onEnd?: (error: Error) => void): Promise<void> {
    const { kv, prefix } = this.#hub;
    await this.#roster.load(kv, prefix, onEnd);
    await this.#copies.load(kv, onEnd);
    await this.state.load(onEnd);
  }

  stop(): void {
    for (const part of [this.#roster, this.#copies, this.state]) part.stop();
  }

  facts(): FleetFacts {
    return {
      state: this.state,
      copies: this.#copies,
      sites: this.#roster.fleetSites(this.#hub.clock.wallMs()),
    };
  }

  overview(): FleetOverview {
    const [roster, facts] = [this.#roster, this.facts()];
    const sites = [...roster.sites].map(([name, { value }]) => {
      const { metadata, spec, status = NOT_JOINED } = value;
      const held = holdOf(spec, this.#hub.clock.wallMs());
      return {
        name,
        labels: metadata.labels ?? {},
        ...(roster.links.has(name) ? status : withoutLink(status)),
        held,
      };
    });
    const rollouts = [...this.state.applications()]
      .map(([namespace, objects]) => rolloutOf(facts, namespace, objects))
      .filter(({ objects }) => objects.length > 0);
    return { sites, rollouts: rollouts.sort((a, b) => a.namespace.localeCompare(b.namespace)) };
  }
}

/** Reads all reports of all sites. To look again and again, keep a `FleetView` that follows the store. */
export async function readFleetOverview(hub: Omit<HubStore, 'random'>): Promise<FleetOverview> {
  const view = new FleetView(hub);
  await view.load();
  return view.overview();
}
