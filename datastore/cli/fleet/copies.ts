/** `edgestore fleet diff`, `reset` and `withdraw`: the copies that are not what the hub shares. */
import { printable } from '../../base/printable.ts';
import { ConfigError } from '../../config/errors.ts';
import { read } from '../../fleet/kv.ts';
import { differencesOf } from '../../fleet/objects/differences.ts';
import { hubPathOf, toSite } from '../../fleet/objects/names.ts';
import { parsePath, pathOf, pathOfLinkKey } from '../../fleet/objects/scope.ts';
import { offerFor, valueFor, type Offer } from '../../fleet/sharing/offer.ts';
import { runsOnce, type FleetSite } from '../../fleet/sharing/progress.ts';
import { putOrder, type SiteOrder, type StoredCopy } from '../../fleet/sharing/site-keys.ts';
import { decode } from '../../merge/codec/codec.ts';
import { plain } from '../conflicts/lost-object.ts';
import type { Invocation } from './flags.ts';
import type { LiveFleet } from './live-view.ts';

const ANSWER_MS = 60_000;
const VALUE_MAX = 200;

interface SiteCopy extends StoredCopy {
  readonly site: FleetSite;
  /** For example `deployments/shop/web`. */
  readonly path: string;
  readonly offer: Offer | null;
}

interface FieldChange {
  readonly path: string;
  /** null where the field is absent. Both are missing for Secrets, and if the hub does not have the copy. */
  readonly hub?: unknown;
  readonly site?: unknown;
}

/** @param words a site, and a namespace or the path of an object; both may be missing @throws ConfigError */
function copiesOf({ view }: LiveFleet, [name, within]: readonly string[]): SiteCopy[] {
  const { state, copies, sites } = view.facts();
  const named = sites.filter((site) => site.name === (name ?? site.name));
  if (name !== undefined && named.length === 0) throw new ConfigError(`the hub has no site ${name}`);
  const keys = [...state.byKey.keys()]
    .sort()
    .filter((key) =>
      [undefined, pathOfLinkKey(key), parsePath(pathOfLinkKey(key))!.namespace].includes(within),
    );
  if (within !== undefined && keys.length === 0)
    throw new ConfigError(
      `nothing is shared as ${within}: name a namespace of the site, or an object like deployments/shop/web`,
    );
  return named.flatMap((site) =>
    keys.flatMap((key) => {
      const copy = copies.byKey.get(key)?.get(site.name);
      return copy === undefined
        ? []
        : [{ ...copy, site, path: pathOfLinkKey(key), offer: offerFor(state, key, site) }];
    }),
  );
}

/** A Job that has ended and was cleaned up is as it should be. */
const isChanged = ({ offer, report }: SiteCopy): boolean =>
  offer !== null && (report.isDeleted ? !runsOnce(offer.object) : report.differs.length > 0);
const isKept = ({ offer, report }: SiteCopy): boolean => offer === null && report.refused !== '';

async function fieldsOf({ hub }: LiveFleet, { site, path, offer, report }: SiteCopy): Promise<FieldChange[]> {
  const at = parsePath(path)!;
  const canShow = at.resource !== 'secrets' && offer?.revision === report.revision && offer.problem === '';
  const entry = canShow ? await read(hub.kv, hub.prefix + pathOf(hubPathOf(site.name, at))) : null;
  const copy = entry && decode(entry.value);
  const known = copy === null ? [] : differencesOf(decode(valueFor(offer!, site))!, toSite(at, copy));
  return report.differs.map((field) => {
    const found = known.find((one) => one.path === field);
    if (found === undefined) return { path: field };
    const [shared, own] = [found.shared, found.copy].map((node) =>
      node === undefined ? null : plain(node, found.schema),
    );
    return { path: field, hub: shared, site: own };
  });
}

function valueLines(sign: string, value: unknown): string[] {
  if (value == null) return [];
  const text = JSON.stringify(value);
  return [`    ${sign} ${text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}...` : text}`];
}

export async function printDifferences(
  fleet: LiveFleet,
  { values, words, print }: Invocation,
): Promise<number> {
  const changes = [];
  for (const copy of copiesOf(fleet, words).filter(isChanged)) {
    const { site, path: object, report } = copy;
    changes.push({
      site: site.name,
      connected: site.isConnected,
      object,
      deleted: report.isDeleted,
      fields: await fieldsOf(fleet, copy),
    });
  }
  const lines = changes.flatMap(({ site, connected, object, deleted, fields }) => [
    `${site}${connected ? '' : ' (when it was last connected)'}: ${object}${deleted ? ' was deleted at the site' : ''}`,
    ...fields.flatMap((field) => [
      `  ${field.path}`,
      ...valueLines('- hub: ', field.hub),
      ...valueLines('+ site:', field.site),
    ]),
  ]);
  const away = fleet.view
    .facts()
    .sites.filter(({ name, isConnected }) => !isConnected && name === (words[0] ?? name));
  if (lines.length === 0) lines.push('No site has reported a change to a shared object.');
  if (away.length > 0)
    lines.push(
      `${away.length === 1 ? `${away[0]!.name} is` : `${away.length} sites are`} away, and may have changes that the hub does not know.`,
    );
  print(values.output === 'json' ? JSON.stringify(changes, null, 2) : lines.map(printable).join('\n'));
  return Number(changes.length > 0);
}

/** An order is not kept for later: by then it could hit a fix or data that its author has never seen. */
async function order(
  fleet: LiveFleet,
  { values, words, print }: Invocation,
  verb: SiteOrder['verb'],
): Promise<number> {
  const [isOpen, done] = verb === 'reset' ? [isChanged, 'reset'] : [isKept, 'withdrawn'];
  const copies = copiesOf(fleet, words).filter(isOpen);
  const { name, isConnected, hold } = fleet.view.facts().sites.find((site) => site.name === words[0])!;
  if (!isConnected || hold !== '') throw new ConfigError(`${name}: ${hold || 'the site is not connected'}`);
  if (verb === 'reset' && copies.some(({ isDerived }) => isDerived))
    throw new ConfigError(
      `${name} runs a version of EdgeStore that cannot reset: upgrade it, or edit its copies in ${name}--*`,
    );
  if (copies.length === 0) print(`${name} has nothing to ${verb}.`);
  if (copies.length === 0 || values['dry-run']) {
    for (const { path } of copies) print(printable(`${path} ${done} (dry run)`));
    return 0;
  }
  const keys = copies.map(({ report }) => report.key);
  for (const value of [{ verb, keys }, null]) await fleet.hub.kv.txn({ writes: [putOrder(name, value)] });
  const open = (): SiteCopy[] =>
    copiesOf(fleet, [name]).filter(
      (copy) =>
        keys.includes(copy.report.key) && (isOpen(copy) || copy.report.refused !== '' || copy.offer === null),
    );
  const isDone = await fleet.until(() => open().length === 0, ANSWER_MS);
  const left = new Map(
    open().map(({ path, report }) => [path, report.refused || 'the site has not confirmed it']),
  );
  for (const { path } of copies)
    print(printable(left.has(path) ? `${path} is not ${done}: ${left.get(path)}` : `${path} ${done}`));
  return Number(!isDone);
}

export const resetCopies = (fleet: LiveFleet, invocation: Invocation): Promise<number> =>
  order(fleet, invocation, 'reset');
export const withdrawCopies = (fleet: LiveFleet, invocation: Invocation): Promise<number> =>
  order(fleet, invocation, 'withdraw');
