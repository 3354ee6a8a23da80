/** What replicas say about their conflicts, as one text with the most important part first. */
import { limits } from '../../base/limits.ts';
import { printable } from '../../base/printable.ts';
import { bytesText, textTable } from '../table.ts';
import {
  keyText,
  type ConflictEntry,
  type EndpointConflicts,
  type FindingEntry,
  type Keyed,
  type TakenBackEntry,
} from './page.ts';

/** How much is shown without --all. */
const FINDINGS_MAX = 10;
const FIELDS_MAX = 5;
const TAKEN_BACK_NAMES_MAX = 3;
const IMPORTANT_NAMES_MAX = 20;
const VALUE_LENGTH_MAX = 40;

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Several replicas list the same. */
const distinct = <T>(all: readonly T[], name: (item: T) => string): T[] => [
  ...new Map(all.map((item) => [name(item), item])).values(),
];

function findingsText(findings: readonly FindingEntry[], all: boolean): string[] {
  if (findings.length === 0) return [];
  const shown = all ? findings : findings.slice(0, FINDINGS_MAX);
  const texts = shown.map((finding) =>
    [
      `${finding.id}  ${keyText(finding)}`,
      ...[finding.what, ...finding.cure].map((line) => `  ${line.startsWith('$ ') ? '  ' : ''}${line}`),
    ]
      .map(printable)
      .join('\n'),
  );
  if (shown.length < findings.length) texts.push(`--all shows ${findings.length - shown.length} more.`);
  return [`Needs a person: ${findings.length}. Each ends with its cause, or with --dismiss ID.`, ...texts];
}

/** Only fields of objects are shown, and never those of Secrets. */
function lostText({ kind, path = '', size, value }: ConflictEntry): string {
  if (size === null) return 'deletion';
  if (path === '' || value === null || kind === 'Secret' || size > VALUE_LENGTH_MAX) return bytesText(size);
  return Buffer.from(value, 'base64').toString();
}

const timeText = ({ time }: Pick<Keyed, 'time'>): string =>
  time?.replace(/\.\d+Z$/, 'Z') ?? 'before the restart';

/** @param entries the oldest first */
function objectsText(heading: string, entries: readonly ConflictEntry[], all: boolean): string[] {
  if (entries.length === 0) return [];
  const objects = Map.groupBy(entries.toReversed(), (entry) =>
    entry.space === 'system' ? `(system) ${keyText(entry)}` : keyText(entry),
  );
  const rows = [...objects].flatMap(([key, own]) => {
    const shown = all ? own : own.slice(0, FIELDS_MAX);
    const lines = shown.map((entry, i) => [
      i === 0 ? key : '',
      entry.path ?? '',
      lostText(entry),
      entry.compareAndSwap === true ? `${entry.rule} (compare-and-swap)` : entry.rule,
      `${entry.loser.lamport}@${entry.writtenAt ?? entry.loser.log}`,
      timeText(entry),
    ]);
    return shown.length === own.length ? lines : [...lines, ['', `and ${own.length - shown.length} more`]];
  });
  const table = textTable(['KEY', 'FIELD', 'LOST', 'RULE', 'WRITE', 'TIME'], rows);
  return [`${heading}: ${counted(objects.size, 'key')}.\n${table}`];
}

/** One group of rows for each kind of change at each replica. */
function changesText(
  heading: string,
  columns: readonly string[],
  changes: readonly TakenBackEntry[],
  rowsMax: number,
): string[] {
  if (changes.length === 0) return [];
  const groups = Map.groupBy(changes.toReversed(), ({ by, what }) => `${by}\0${what}`);
  const rows = [...groups.values()].flatMap((own) => [
    ...own.slice(0, rowsMax).map((one, i) => [i === 0 ? one.what : '', keyText(one), one.by, timeText(one)]),
    ...(own.length > rowsMax ? [['', `and ${own.length - rowsMax} more`]] : []),
  ]);
  const kept = limits.report_taken_back;
  const isFull = [...Map.groupBy(changes, ({ by }) => by).values()].some(({ length }) => length >= kept);
  const more = isFull ? ` or more, because a replica keeps only its last ${kept}` : '';
  return [`${heading}: ${changes.length}${more}.\n${textTable(columns, rows)}`];
}

function hiddenText(controllers: readonly ConflictEntry[], routine: readonly ConflictEntry[]): string[] {
  const keys = (entries: readonly ConflictEntry[]): number => new Set(entries.map(keyText)).size;
  const kinds = [...Map.groupBy(controllers, ({ kind }) => kind.slice(kind.indexOf('/') + 1))].map(
    ([kind, own]) => `${keys(own)} ${printable(kind)}`,
  );
  const parts = [
    ...(kinds.length === 0 ? [] : [`what controllers make (${kinds.join(', ')})`]),
    ...(routine.length === 0 ? [] : [`heartbeats and status (${counted(keys(routine), 'key')})`]),
  ];
  return parts.length === 0 ? [] : [`--all also shows ${parts.join(' and ')}.`];
}

interface Happenings {
  readonly ofPeople: readonly TakenBackEntry[];
  readonly edit: readonly ConflictEntry[];
  readonly endedPods: readonly TakenBackEntry[];
  readonly takenBack: readonly TakenBackEntry[];
  readonly controller: readonly ConflictEntry[];
  readonly routine: readonly ConflictEntry[];
}

/** @param since in ISO 8601; '' for all */
function happeningsOf(replicas: readonly EndpointConflicts[], since: string): Happenings {
  const isRecent = ({ time }: Keyed): boolean => (time ?? '') >= since;
  const changesIn = (list: 'takenBack' | 'endedPods'): TakenBackEntry[] =>
    distinct(
      replicas.flatMap((replica) => replica[list] ?? []).filter(isRecent),
      ({ key, what, by, byPerson }) => JSON.stringify([key, what, list === 'takenBack' && by, byPerson]),
    );
  const entries = distinct(replicas.flatMap(({ conflicts = [] }) => conflicts).filter(isRecent), (entry) =>
    JSON.stringify([keyText(entry), entry.space, entry.rule, entry.path, entry.loser]),
  ).sort((a, b) => (a.time ?? '').localeCompare(b.time ?? ''));
  const { edit = [], controller = [], routine = [] } = Object.groupBy(entries, (e) => e.category ?? 'edit');
  const { ofPeople = [], takenBack = [] } = Object.groupBy(changesIn('takenBack'), ({ byPerson }) =>
    byPerson ? 'ofPeople' : 'takenBack',
  );
  return { ofPeople, edit, endedPods: changesIn('endedPods'), takenBack, controller, routine };
}

/** What a person would miss, and its name. */
const LOSSES = [
  ['ofPeople', 'reverted deletion'],
  ['edit', 'lost edit'],
  ['endedPods', 'ended pod'],
] as const;

function earlierText(ever: Happenings, shown: Happenings): string[] {
  const counts = LOSSES.flatMap(([list, noun]) => {
    const count = ever[list].length - shown[list].length;
    return count === 0 ? [] : counted(count, noun);
  });
  return counts.length === 0 ? [] : [`--all also shows what happened before: ${counts.join(', ')}.`];
}

function happeningsText(shown: Happenings, all: boolean, showsRest: boolean): string[] {
  const [important, routine] = all ? [Infinity, Infinity] : [IMPORTANT_NAMES_MAX, TAKEN_BACK_NAMES_MAX];
  const columns = ['CHANGE', 'KEY', 'TAKEN BACK BY', 'TIME'];
  return [
    ...changesText(
      'Reverted deletions, to be repeated if a person has asked for them',
      columns,
      shown.ofPeople,
      important,
    ),
    ...objectsText('Lost edits', shown.edit, all),
    ...changesText(
      'Pods that the merge has ended',
      ['REASON', 'KEY', 'SITE', 'TIME'],
      shown.endedPods,
      important,
    ),
    ...changesText(
      'Taken back, because it was decided about a site that was out of reach',
      columns,
      shown.takenBack,
      routine,
    ),
    ...objectsText('Lost writes of controllers', showsRest ? shown.controller : [], all),
    ...objectsText('Lost heartbeats and status', showsRest ? shown.routine : [], all),
  ];
}

const notesOf = ({ endpoint, error, dropped = 0 }: EndpointConflicts): string[] => [
  ...(error === undefined ? [] : [`${endpoint}: unreachable: ${printable(error)}`]),
  ...(dropped > 0 ? [`${endpoint}: ${dropped} older conflicts have been discarded`] : []),
];

const noLossText = (replicas: readonly EndpointConflicts[]): string =>
  replicas.flatMap(notesOf).length === 0
    ? 'No edit was lost, and nothing needs a person.'
    : 'No loss is listed, but the list is incomplete.';

/** @param isFiltered whether the user has asked for certain keys. If all are unimportant, they are shown */
export function conflictsText(
  replicas: readonly EndpointConflicts[],
  all: boolean,
  isFiltered: boolean,
): string {
  const findings = distinct(
    replicas.flatMap(({ needsPerson = [] }) => needsPerson),
    ({ id }) => id,
  );
  const [since = ''] = all || isFiltered ? [] : replicas.flatMap((one) => one.partitionSince ?? []).sort();
  const [ever, shown] = [happeningsOf(replicas, ''), happeningsOf(replicas, since)];
  const showsRest = all || (isFiltered && shown.edit.length === 0);
  const lists = [...findingsText(findings, all), ...happeningsText(shown, all, showsRest)];
  const awaited = [...new Set(replicas.flatMap(({ reconnecting = [] }) => reconnecting))];
  const hasAnswer = replicas.some(({ error }) => error === undefined);
  // Earlier losses count, too: the clock of the site that has listed them may be behind.
  const isWell = findings.length + awaited.length === 0 && LOSSES.every(([list]) => ever[list].length === 0);
  const heading = [
    ...(since === '' ? [] : [printable(`The last partition (entries since ${timeText({ time: since })}):`)]),
    ...(awaited.length === 0
      ? []
      : [printable(`Still reconnecting, so more may follow. Waiting for ${awaited.join(', and for ')}.`)]),
    ...(hasAnswer && isWell && !isFiltered ? [noLossText(replicas)] : []),
    ...(hasAnswer && isFiltered && lists.length === 0 ? ['No such key is listed.'] : []),
  ];
  const notes = [
    ...(shown.edit.length > 0 ? ['--show KEY prints a lost edit, so that it can be applied again.'] : []),
    ...earlierText(ever, shown),
    ...(showsRest ? [] : hiddenText(shown.controller, shown.routine)),
    ...replicas.flatMap(notesOf),
  ];
  return [heading.join('\n'), ...lists, notes.join('\n')].filter((part) => part !== '').join('\n\n');
}
