/** A round: one object, edits of it that kube-apiserver accepts, and the merges of all pairs of them. */
import assert from 'node:assert/strict';
import { logId } from '../../../datastore/base/stamp.ts';
import { sameValue, type EncodedHead, type MergeResult } from '../../../datastore/merge/heads.ts';
import type { Merger } from '../../../datastore/merge/merger.ts';
import { merge, write } from '../../../datastore/merge/testing/changes.ts';
import type { SimRandom } from '../../../datastore/testing/sim-random.ts';
import { KubeError } from '../kube-api.ts';
import { describe, edited, isOfStatus, type Edit, type JsonObject, type Theme } from './edit.ts';
import type { Judge } from './judge.ts';
import type { RandomEdits } from './random-edits.ts';
import type { Subject } from './subjects.ts';

/** Attempts, of which kube-apiserver accepts about half. */
const [EDITS_BEFORE_FOCUS, EDITS_OF_BASE] = [4, 6];
/** The edits of the sites are tried in batches until enough are accepted. */
const [VERSIONS_MIN, BATCHES_MAX] = [7, 4];
/** A dry run does not reach the store, so the store itself is asked about values above this. */
const LARGE_BYTES = 1_000_000;

/** Edits that leave a larger object could not be stored. */
const OBJECT_BYTES_MAX = 1_400_000;

export interface Tally {
  pairs: number;
  /** Merged objects that neither site has. */
  judged: number;
  /** Pairs of which the later write won as a whole. */
  whole: number;
  readonly invalid: string[];
}

export interface Round {
  readonly subject: Subject;
  readonly judge: Judge;
  readonly merger: Merger;
  readonly tally: Tally;
}

interface Version {
  readonly edit: Edit;
  readonly value: Uint8Array;
}

interface Pair {
  readonly sites: readonly [earlier: Version, later: Version];
  readonly merged: Uint8Array;
  readonly objections: string[];
}

function accepted<T>(answer: T | KubeError): T {
  if (answer instanceof KubeError) throw answer;
  return answer;
}

/** Creates the object. @returns its stored bytes */
async function createBase({ judge }: Round, object: JsonObject): Promise<Uint8Array | KubeError> {
  const created = accepted(await judge.create(object));
  const status = object['status'];
  const withStatus = status === undefined ? undefined : await judge.update({ ...created, status }, true);
  const value = withStatus instanceof Uint8Array ? withStatus : await judge.update(created, false);
  if (value instanceof Uint8Array) assert.equal(await judge.store(value), undefined);
  return value;
}

export async function themeRound(round: Round, { base = {}, edits }: Theme): Promise<void> {
  const { judge, subject } = round;
  const value = accepted(await createBase(round, edited(subject.object, base)));
  const object = await judge.read();
  const versions = await Promise.all(
    edits.map(async (edit) => ({
      edit,
      value: accepted(await judge.update(edited(object, edit), isOfStatus(edit))),
    })),
  );
  await judgePairs(round, value, versions, base);
}

/** The edits stay near one struct, so that they meet. Some are those of a theme, or undo them. */
export async function randomRound(round: Round, source: RandomEdits, random: SimRandom): Promise<void> {
  const { judge, subject } = round;
  const themes = [...(subject.themes ?? []), ...(subject.furtherThemes ?? [])];
  const theme = themes.length > 0 && random.chance(0.5) ? random.pick(themes) : undefined;
  let draft: JsonObject = subject.object;
  let history: Edit = {};
  const isPossible = (object: JsonObject, edit: Edit): boolean =>
    JSON.stringify(edited(object, edit)).length <= OBJECT_BYTES_MAX &&
    subject.isImpossible?.(edited(object, edit)) !== true;
  const attempt = async (edit: Edit): Promise<void> => {
    if (!isPossible(draft, edit)) return;
    if ((await judge.create(edited(draft, edit), { isDryRun: true })) instanceof KubeError) return;
    draft = edited(draft, edit);
    history = { ...history, ...edit };
  };
  if (theme !== undefined) await attempt(theme.base ?? {});
  for (let i = 0; i < EDITS_BEFORE_FOCUS; i++) await attempt(source.edit(draft, source.focus(draft)));
  const focus = source.focus({ status: {}, ...draft });
  const next = (object: JsonObject): Edit =>
    theme !== undefined && random.chance(0.3) ? random.pick(theme.edits) : source.edit(object, focus);
  for (let i = 0; i < EDITS_OF_BASE; i++) await attempt(next(draft));

  const value = await createBase(round, draft);
  // Some rules hold only for updates, such as that the addresses of a Node are unique.
  if (value instanceof KubeError) return;
  const object = await judge.read();
  const made = Object.keys(history);
  const versions: Version[] = [];
  for (let batch = 0; batch < BATCHES_MAX && versions.length < VERSIONS_MIN; batch++) {
    const edits = Array.from({ length: VERSIONS_MIN }, () =>
      made.length > 0 && random.chance(0.2) ? { [random.pick(made)]: undefined } : next(object),
    ).filter((edit) => isPossible(object, edit));
    const answers = await Promise.all(
      edits.map((edit) => judge.update(edited(object, edit), isOfStatus(edit))),
    );
    answers.forEach((answer, i) => {
      const known = [value, ...versions.map((version) => version.value)];
      if (answer instanceof KubeError || known.some((other) => sameValue(other, answer))) return;
      versions.push({ edit: edits[i]!, value: answer });
    });
  }
  await judgePairs(round, value, versions, history);
}

function mergeSites(
  merger: Merger,
  base: Uint8Array,
  sites: Pair['sites'],
  marks: readonly string[],
): MergeResult {
  const first = write(merger, { log: logId(0, 1), lamport: 1 }, [], base);
  const heads = sites.map(({ value }, i): EncodedHead => {
    const head = write(merger, { log: logId(i + 1, 1), lamport: i + 2 }, [first], value);
    return { ...head, mergeMetadata: merger.metadataForWrite(first, value, () => true, marks) };
  });
  return merge(merger, heads);
}

/**
 * A merged object must be a valid update of the object of one site at least. The other site may refuse it for
 * a field that cannot change again once it is set, but then it must be valid as an update of itself.
 */
async function judgePairs(
  { subject, judge, merger, tally }: Round,
  base: Uint8Array,
  versions: readonly Version[],
  history: Edit,
): Promise<void> {
  const marks = await judge.marks();
  const pairs: Pair[] = [];
  for (const earlier of versions)
    for (const later of versions.filter((version) => version !== earlier)) {
      const sites = [earlier, later] as const;
      const { value, decisions } = mergeSites(merger, base, sites, marks);
      tally.pairs++;
      if (decisions.some(({ rule }) => rule === 'invalid')) tally.whole++;
      const known = [...sites.map((site) => site.value), ...pairs.map(({ merged }) => merged)];
      if (!known.some((other) => sameValue(other, value)))
        pairs.push({ sites, merged: value!, objections: [] });
    }
  tally.judged += pairs.length;

  const objectionTo = ({ merged, sites }: Pair): Promise<string | undefined> =>
    judge.objection(
      merged,
      sites.some(({ edit }) => isOfStatus(edit)),
    );
  for (const version of versions) {
    const own = pairs.filter(({ sites }) => sites.includes(version));
    if (own.length > 0) assert.equal(await judge.store(version.value), undefined);
    const objections = await Promise.all(own.map(objectionTo));
    own.forEach((pair, i) => pair.objections.push(...[objections[i] ?? []].flat()));
  }
  for (const pair of pairs) {
    const { sites, merged, objections } = pair;
    if (objections.length === 0 && merged.length < LARGE_BYTES) continue;
    const reason =
      objections.length === sites.length
        ? objections[0]
        : ((await judge.store(merged)) ?? (await objectionTo(pair)));
    if (reason === undefined) continue;
    const edits = sites.map(({ edit }) => describe(edit)).join(' and ');
    tally.invalid.push(`${subject.object.kind}: ${reason}\n  of ${edits}\n  after ${describe(history)}`);
  }
}
