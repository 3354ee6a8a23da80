/** Whether the rollout of an application may go on to its next wave. */
import { NAMESPACES } from '../objects/scope.ts';
import { keepsPods, worstOf, type CopyProgress, type FleetSite, type SiteState } from './progress.ts';
import type { RolloutRecord } from './records.ts';
import { latestRevisionOf, type SharedObject } from './state.ts';
import { releasedTo, toleratedOf, waveOf } from './waves.ts';

export interface NextStep {
  /** The first wave that lacks the latest versions. The number of waves if all have them. */
  readonly wave: number;
  readonly verdict: 'go' | 'wait' | 'stop';
  readonly reason: string;
  /** Whether most sites of the waves before are ready. */
  readonly isMostlyReady: boolean;
}

export interface Application {
  readonly rollout: RolloutRecord;
  readonly objects: readonly SharedObject[];
  readonly progress: readonly CopyProgress[];
}

const sitesText = (count: number): string => (count === 1 ? '1 site is' : `${count} sites are`);

/** A site that has failed stays failed when it disconnects: the change may be what has cut it off. */
function stateOf(site: FleetSite, copies: readonly CopyProgress[]): SiteState {
  const { released } = worstOf(copies, (copy) => copy.released);
  const hasFailedWithLatest = copies.some(
    ({ released: state, copy }) => state === 'failing' && copy !== undefined,
  );
  return site.isConnected || hasFailedWithLatest ? released : 'away';
}

export function nextStepOf(
  { rollout, objects, progress }: Application,
  sites: readonly FleetSite[],
): NextStep {
  const { waves } = rollout;
  const latest = latestRevisionOf(objects);
  const lacking = waves.findIndex((_, i) => releasedTo(rollout, i) < latest);
  const wave = lacking < 0 ? waves.length : lacking;
  // Workloads count also if they have not changed: their configuration may have.
  const since = lacking < 0 ? 0 : releasedTo(rollout, wave);
  const isChanged = ({ latest: { revision } }: SharedObject): boolean => revision > since;
  const concernsAll = objects.some((object) => object.path.resource === NAMESPACES && isChanged(object));
  const affected = new Set(progress.filter(({ object }) => isChanged(object)).map(({ site }) => site));
  const counted = progress.filter(
    ({ object, site }) => concernsAll || isChanged(object) || (keepsPods(object) && affected.has(site)),
  );
  const bySite = Map.groupBy(counted, ({ site }) => site);
  const states = [...bySite].flatMap(([site, copies]) =>
    waveOf(rollout, site.labels) < wave ? [stateOf(site, copies)] : [],
  );
  const count = (...wanted: SiteState[]): number => states.filter((state) => wanted.includes(state)).length;
  const [failing, ready] = [count('failing'), count('ready', 'changed', 'kept')];
  const isMostlyReady = ready > count('failing', 'progressing');
  const step = (verdict: NextStep['verdict'], reason: string): NextStep => ({
    wave,
    verdict,
    reason,
    isMostlyReady,
  });

  if (rollout.problem !== '') return step('stop', rollout.problem);
  if (lacking > 0 && !sites.some(({ labels }) => waveOf(rollout, labels) === 0))
    return step('stop', `no site matches the first wave, "${waves[0]!.selector}"`);
  if (failing > toleratedOf(rollout, states.length)) return step('stop', `${sitesText(failing)} failing`);
  if (count('progressing') > 0) return step('wait', `${sitesText(count('progressing'))} not ready yet`);
  if (ready > 0 || states.length === 0) return step('go', '');
  // Otherwise a restart of the gateways, after which all sites are away, would release every wave.
  return failing > 0
    ? step('stop', `${sitesText(failing)} failing, and none is ready`)
    : step('wait', 'no site has tried the change: all that it is released to are away or held');
}
