/** Which version of a shared object a site gets. */
import { createHash } from 'node:crypto';
import { decode, encode } from '../../merge/codec/codec.ts';
import { FLEET, sharedToSite, sitePathOf, SITES_ANNOTATION, withEntry } from '../objects/names.ts';
import { parsePath, pathOfLinkKey } from '../objects/scope.ts';
import { selects } from '../objects/selector.ts';
import type { SharedVersion } from './records.ts';
import { armedForSites } from './sites-only.ts';
import { versionAt, type SharedObject, type SharedState } from './state.ts';
import { filledIn, problemOfPlaceholders, valueOf, type LabelledSite } from './templates.ts';
import { releasedTo, waveOf } from './waves.ts';

export interface Offer {
  readonly object: SharedObject;
  readonly version: SharedVersion;
  /** The revision by which the site knows it. */
  readonly revision: number;
  readonly isTemplate: boolean;
  /** Why the site keeps what it has instead; '' if it gets the version. */
  readonly problem: string;
}

/** The last version that is released to the site's wave. */
export function releasedVersion(
  state: SharedState,
  object: SharedObject,
  { labels }: LabelledSite,
): SharedVersion | undefined {
  const rollout = state.rollouts.get(object.latest.application);
  return rollout === undefined
    ? object.latest
    : versionAt(object, releasedTo(rollout, waveOf(rollout, labels)));
}

/** The selectors of the deleted namespaces for which a version was written. */
export const formerSelectorsOf = (state: SharedState, { application, revision }: SharedVersion): string[] =>
  (state.namespace(application)?.latest.formerSites ?? []).flatMap(({ sites, until }) =>
    revision < until ? sites : [],
  );

/** A site pulls when the revision changes, so that of a template also depends on what is filled in. */
function revisionOfTemplate({ revision, placeholders }: SharedVersion, site: LabelledSite): number {
  const values = JSON.stringify(placeholders.map((placeholder) => valueOf(placeholder, site)));
  return revision + createHash('sha256').update(values).digest().readUIntBE(0, 6);
}

/**
 * @param which the version that is released to the site's wave, or the one that it will get in the end
 * @returns null if the site is to have no copy
 */
export function offerOf(
  state: SharedState,
  object: SharedObject,
  site: LabelledSite,
  which: 'released' | 'latest',
): Offer | null {
  const pick = (one: SharedObject): SharedVersion | undefined =>
    which === 'latest' ? one.latest : releasedVersion(state, one, site);
  const version = pick(object);
  if (version === undefined) return null;
  const namespaces = [...new Set([object.path.namespace, version.application])].flatMap((name) => {
    const namespace = state.namespace(name);
    return namespace === undefined ? [] : [pick(namespace) ?? namespace.latest];
  });
  if (![version, ...namespaces].every(({ sites }) => sites !== null && selects(sites, site.labels)))
    return null;
  if (!formerSelectorsOf(state, version).every((sites) => selects(sites, site.labels))) return null;
  const isTemplate = version.placeholders.length > 0 && namespaces.some(({ hasTemplates }) => hasTemplates);
  const unfit = namespaces.find(({ problem }) => problem !== '');
  const problem =
    version.problem ||
    (unfit ? `its namespace: ${unfit.problem}` : '') ||
    (isTemplate ? problemOfPlaceholders(version.placeholders, site) : '');
  return {
    object,
    version,
    isTemplate,
    problem,
    revision: isTemplate ? revisionOfTemplate(version, site) : version.revision,
  };
}

/** What the site is to have under a link key now. */
export function offerFor(state: SharedState, key: string, site: LabelledSite): Offer | null {
  for (const object of state.byKey.get(key) ?? []) {
    const offer = offerOf(state, object, site, 'released');
    if (offer !== null) return offer;
  }
  return null;
}

const values = new WeakMap<SharedVersion, Uint8Array>();

/** The object as the site gets it. The offer must have no problem. */
export function valueFor({ object, version, isTemplate }: Offer, site: LabelledSite): Uint8Array {
  let value = values.get(version);
  if (value === undefined) {
    const copy = sharedToSite(parsePath(pathOfLinkKey(version.key))!, armedForSites(decode(version.value!)!));
    // Under its real name, a copy is what a direct install would give.
    const isRenamed = sitePathOf(object.path)?.site === FLEET;
    value = encode(
      isRenamed ? copy : { ...copy, tree: withEntry(copy.tree, 'annotations', SITES_ANNOTATION, undefined) },
    );
    values.set(version, value);
  }
  return isTemplate ? encode(filledIn(decode(value)!, site)) : value;
}
