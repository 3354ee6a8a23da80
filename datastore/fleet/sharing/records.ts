/**
 * What gateways store about shared objects, below `/edgestore.dev/fleet/sharing/`:
 *
 *     version/PATH@REVISION   what the author of the object at PATH had written at that revision of the hub
 *     rollout/NAMESPACE       up to which revision each wave gets the versions of an application
 *     ~head                   written last by each transaction that changes any of these
 *
 * Sites are served from versions, not from the objects. So a write of status makes no site pull, a later wave
 * can get an older value, and a change can be undone.
 */
import { FLEET_PREFIX, type KvWrite } from '../kv.ts';
import {
  bytes,
  count,
  flag,
  listOf,
  oneOf,
  orNull,
  pack,
  struct,
  text,
  type TypeOf,
} from '../protocol/shapes.ts';

export const SHARING = `${FLEET_PREFIX}sharing/`;
export const VERSIONS = `${SHARING}version/`;
export const ROLLOUTS = `${SHARING}rollout/`;
export const HEAD = `${SHARING}~head`;

const anyText = text(Infinity);

export const sharedVersion = struct({
  revision: count,
  /** When the object was created. Sites pull older objects first. */
  created: count,
  /** The link key. */
  key: anyText,
  /** The hub's namespace whose rollout it is part of; '' for none. */
  application: anyText,
  /** Equal for versions in which the author has changed nothing. */
  hash: anyText,
  /** The selector of sites; null for no site. */
  sites: orNull(anyText),
  /** Why it cannot be delivered; '' if it can. */
  problem: anyText,
  /** How the object was deleted: with a propagation policy, or with its namespace. '' while it exists. */
  deletion: oneOf('', 'Background', 'Foreground', 'Orphan', 'Namespace'),
  mayOwnData: flag,
  /** A Job, a Pod or a hook of Helm. An undo never brings it back. */
  isTransient: flag,
  /** What its strings ask for, such as `labels.city`. */
  placeholders: listOf(anyText, Infinity),
  /** Of a namespace: whether placeholders are filled in. */
  hasTemplates: flag,
  /** Of a namespace: the selectors of deleted ones of its name, which still limit what these have left behind. */
  formerSites: listOf(struct({ sites: anyText, until: count }), Infinity),
  /** As the hub stores it. null if it is deleted, no longer shared, or has a problem. */
  value: orNull(bytes),
});
export type SharedVersion = TypeOf<typeof sharedVersion>;

export const rolloutRecord = struct({
  /** A site is in the first wave that selects it. The first wave gets each version at once. */
  waves: listOf(struct({ selector: anyText, released: count }), Infinity),
  maxFailing: anyText,
  waitMs: count,
  /** What is wrong with the annotations of the namespace. No wave is released until it is corrected. */
  problem: anyText,
  /** The last revisions that all waves had and most sites were ready with, oldest first. */
  completed: listOf(count, Infinity),
});
export type RolloutRecord = TypeOf<typeof rolloutRecord>;

export const versionKey = (hubPath: string, { revision }: SharedVersion): string =>
  `${VERSIONS}${hubPath}@${revision}`;

export const putRollout = (application: string, record: RolloutRecord | null): KvWrite => ({
  key: ROLLOUTS + application,
  value: record && pack(record),
});
