/** How far each site is with a shared object, from its versions and the sites' reports. */
import { offerFor, offerOf, type Offer } from './offer.ts';
import type { CopyTable, KnownCopy } from './site-keys.ts';
import type { SharedObject, SharedState } from './state.ts';
import type { LabelledSite } from './templates.ts';

/** The worst first. A site is in the worst state of its copies. */
export const SITE_STATES = [
  'away',
  'failing',
  'progressing',
  'waiting',
  'held',
  'kept',
  'changed',
  'ready',
] as const;
export type SiteState = (typeof SITE_STATES)[number];
export type StateCounts = Record<SiteState, number>;

export interface FleetSite extends LabelledSite {
  readonly isConnected: boolean;
  /** Why it gets no changes now; '' if it does. */
  readonly hold: string;
}

export interface FleetFacts {
  readonly state: SharedState;
  readonly copies: CopyTable;
  readonly sites: readonly FleetSite[];
}

interface Standing {
  readonly state: SiteState;
  readonly message: string;
}

export interface CopyProgress extends Standing {
  readonly object: SharedObject;
  readonly site: FleetSite;
  /** The state with the version that is released to the site, as it was last heard. */
  readonly released: SiteState;
  /** Whether the site is to have a copy in the end. */
  readonly isSelected: boolean;
  /** Its report of the latest version. */
  readonly copy: KnownCopy | undefined;
}

const READY: Standing = { state: 'ready', message: '' };
const WAITING: Standing = { state: 'waiting', message: 'its wave is not released' };
const AWAY: Standing = { state: 'away', message: 'the site is not connected' };

export const runsOnce = ({ path }: SharedObject): boolean =>
  path.resource === 'jobs' || path.resource === 'pods';
export const keepsPods = ({ path }: SharedObject): boolean =>
  ['deployments', 'statefulsets', 'daemonsets'].includes(path.resource);
export const isUnfinished = (state: SiteState): boolean =>
  state === 'failing' || state === 'progressing' || state === 'waiting';

export const worstOf = <T>(items: readonly T[], stateOf: (item: T) => SiteState): T =>
  items.reduce((worst, item) =>
    SITE_STATES.indexOf(stateOf(item)) < SITE_STATES.indexOf(stateOf(worst)) ? item : worst,
  );

function ofWithdrawal({ hold }: FleetSite, copy: KnownCopy | undefined): Standing {
  if (copy === undefined) return READY;
  if (hold !== '') return { state: 'held', message: hold };
  const { refused } = copy.report;
  return refused === ''
    ? { state: 'progressing', message: 'it is being withdrawn' }
    : { state: 'kept', message: refused };
}

function ofDelivery(offer: Offer, { hold }: FleetSite, copy: KnownCopy | undefined): Standing {
  const hasArrived = copy?.report.revision === offer.revision;
  if (hold !== '' && (!hasArrived || copy.report.refused !== '')) return { state: 'held', message: hold };
  if (offer.problem !== '') return { state: 'failing', message: offer.problem };
  if (!hasArrived) return { state: 'progressing', message: 'it has not arrived yet' };
  const { refused, isDeleted, health, message, differs } = copy.report;
  if (refused !== '' || copy.stuck !== '') return { state: 'failing', message: refused || copy.stuck };
  if (isDeleted && !runsOnce(offer.object))
    return { state: 'changed', message: 'it was deleted at the site' };
  if (isDeleted && health === 'progressing')
    return { state: 'failing', message: 'it was deleted at the site before it had completed' };
  if (health !== 'ready') return { state: health, message };
  return differs.length === 0 ? READY : { state: 'changed', message: differs.join(', ') };
}

/** @returns null if the object does not concern the site */
function progressAt(
  { state, copies }: FleetFacts,
  object: SharedObject,
  site: FleetSite,
): CopyProgress | null {
  const { key } = object.latest;
  const [now, last] = [offerFor(state, key, site), offerOf(state, object, site, 'latest')];
  const copy = copies.byKey.get(key)?.get(site.name);
  const about = { object, site, isSelected: last !== null, copy: undefined };
  if (now !== null && now.object !== object) {
    const message = `${now.object.hubPath} is shared under the same name, and takes its place`;
    return last && { ...about, state: 'changed', released: 'changed', message };
  }
  if (now === null && last === null && copy === undefined) return null;
  // What is about to be withdrawn holds up nothing.
  const released =
    now === null ? ofWithdrawal(site, copy) : last === null ? READY : ofDelivery(now, site, copy);
  const behind: Standing = site.hold === '' ? WAITING : { state: 'held', message: site.hold };
  const standing = !site.isConnected ? AWAY : now?.revision === last?.revision ? released : behind;
  const isCurrent = last !== null && copy?.report.revision === last.revision && copy.report.refused === '';
  return { ...about, ...standing, released: released.state, copy: isCurrent ? copy : undefined };
}

export const progressOf = (facts: FleetFacts, object: SharedObject): CopyProgress[] =>
  facts.sites.map((site) => progressAt(facts, object, site)).filter((progress) => progress !== null);

export function countsOf(items: readonly { readonly state: SiteState }[]): StateCounts {
  const counts = Object.fromEntries(SITE_STATES.map((state) => [state, 0])) as StateCounts;
  for (const { state } of items) counts[state]++;
  return counts;
}

/** For example `380 ready, 3 failing, 2 changed, 14 away`. */
export const summaryOf = (counts: StateCounts): string =>
  (['ready', 'progressing', 'failing', 'waiting', 'held', 'changed', 'kept', 'away'] as const)
    .flatMap((state) => (counts[state] > 0 ? [`${counts[state]} ${state}`] : []))
    .join(', ') || 'no site is selected';
