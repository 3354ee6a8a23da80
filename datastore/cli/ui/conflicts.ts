/** Reads the conflicts of replicas for the page. */
import { printable, printableLines } from '../../base/printable.ts';
import { keyBytes, keyText, type ConflictEntry, type ConflictPage } from '../conflicts/page.ts';
import { requestAdmin, type AdminTarget } from '../target.ts';
import { fieldVersions, withoutValues } from './field-versions.ts';
import type { ConflictsView, FieldVersions, LostEdit } from './overview.ts';
import { Recent } from './recent.ts';

/** Of each list. Each lost edit costs a request. */
export const ENTRIES_MAX = 50;
const VALUES_KEEP_MS = 10_000;

interface LostBody {
  readonly value: string;
  /** Missing from replicas up to 0.5.0, which have `current`, and only for lost fields. */
  readonly present?: string | null;
  readonly current: string | null;
}

/** With the replica that lists it. */
type Listed = ConflictEntry & { readonly target: AdminTarget };

/** Several replicas list the same. */
const distinct = <T>(all: readonly T[]): T[] => [
  ...new Map(all.map((one) => [JSON.stringify(one), one])).values(),
];

async function readVersions(entry: Listed, paths: readonly string[]): Promise<FieldVersions[]> {
  if (entry.space !== 'client') return withoutValues(paths, 'a setting of the store');
  if (entry.size === null)
    return [{ path: '', lost: { remark: 'deleted' }, current: { remark: 'the other write was kept' } }];
  const query = `key=${keyBytes(entry).toString('base64url')}&write=${entry.loser.lamport}&present`;
  try {
    const body = await requestAdmin<LostBody>(entry.target, 'GET', `/admin/conflicts/lost?${query}`);
    const current = body.present ?? body.current;
    if (current === null && body.present === undefined)
      return withoutValues(paths, 'this version of the replica does not report both values');
    const bytes = (text: string): Buffer => Buffer.from(text, 'base64');
    return fieldVersions(entry.key, paths, bytes(body.value), current === null ? null : bytes(current));
  } catch (error) {
    return withoutValues(paths, (error as Error).message);
  }
}

export class ConflictReader {
  readonly #versions = new Recent<FieldVersions[]>(VALUES_KEEP_MS);

  async read(targets: readonly AdminTarget[]): Promise<ConflictsView> {
    const answers = await Promise.allSettled(
      targets.map(async (target) => ({
        ...(await requestAdmin<ConflictPage>(target, 'GET', '/admin/conflicts')),
        target,
      })),
    );
    const pages = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
    const notes = answers.flatMap((answer) =>
      answer.status === 'rejected' ? [`Conflicts may be missing: ${(answer.reason as Error).message}`] : [],
    );
    if (pages.some(({ reconnecting = [] }) => reconnecting.length > 0))
      notes.push('Sites are still reconnecting, so more may follow.');
    const edits = pages
      .flatMap(({ conflicts, target }) => conflicts.map((entry) => ({ ...entry, target })))
      .filter(({ category = 'edit' }) => category === 'edit')
      .sort((a, b) => (b.time ?? '').localeCompare(a.time ?? ''));
    const writes = [...Map.groupBy(edits, (entry) => JSON.stringify([keyText(entry), entry.loser]))];
    const needsPerson = distinct(
      pages
        .flatMap((page) => page.needsPerson ?? [])
        .map((one) => ({
          key: keyText(one),
          what: printable(one.what),
          cure: printableLines(one.cure.join('\n')),
        })),
    );
    const reverted = distinct(
      pages
        .flatMap(({ takenBack = [], endedPods = [] }) => [
          ...takenBack.map((one) => ({ ...one, what: `reverted: ${one.what}`, rank: one.byPerson ? 1 : 0 })),
          ...endedPods.map((one) => ({ ...one, what: `the pod has ended: ${one.what}`, rank: 2 })),
        ])
        .sort((a, b) => a.rank - b.rank)
        .map((one) => ({ key: keyText(one), what: printable(one.what) })),
    ).reverse();
    if ([writes, needsPerson, reverted].some(({ length }) => length > ENTRIES_MAX))
      notes.push(`Each list shows ${ENTRIES_MAX} entries. "edgestore conflicts --all" has the others.`);
    const lost: LostEdit[] = [];
    for (const [id, entries] of writes.slice(0, ENTRIES_MAX)) lost.push(await this.#lostEdit(id, entries));
    return {
      lost,
      needsPerson: needsPerson.slice(0, ENTRIES_MAX),
      reverted: reverted.slice(0, ENTRIES_MAX),
      notes,
    };
  }

  /** @param entries those of one write */
  async #lostEdit(id: string, entries: readonly Listed[]): Promise<LostEdit> {
    const first = entries[0]!;
    const paths = distinct(entries.map(({ path = '' }) => path));
    return {
      key: keyText(first),
      time: first.time,
      writtenAt: printable(first.writtenAt ?? first.loser.log),
      rule: distinct(entries.map(({ rule }) => rule)).join(', '),
      fields: await this.#versions.get(id, () => readVersions(first, paths)),
    };
  }
}
