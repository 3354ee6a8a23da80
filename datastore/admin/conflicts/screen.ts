/** What replicas say about their conflicts, as one text with the most important part first. */
import { printable } from '../../base/printable.ts';
import { bytesText, textTable } from '../table.ts';
import { keyText } from './page.ts';
import type { ConflictEntry, EndpointConflicts, FindingEntry, Keyed, TakenBackEntry } from './page.ts';

/** How much is shown without --all. */
const FINDINGS_MAX = 10;
const FIELDS_MAX = 5;
const TAKEN_BACK_NAMES_MAX = 3;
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

const timeText = ({ time }: Keyed): string => time?.replace(/\.\d+Z$/, 'Z') ?? 'before the restart';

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

/** One row for each kind of change at each replica. */
function takenBackText(changes: readonly TakenBackEntry[], all: boolean): string[] {
  if (changes.length === 0) return [];
  const groups = Map.groupBy(changes.toReversed(), ({ by, what }) => `${by}\0${what}`);
  const rows = [...groups.values()].flatMap((own) => {
    const names = (all ? own : own.slice(0, TAKEN_BACK_NAMES_MAX)).map(keyText);
    if (names.length < own.length) names.push(`and ${own.length - names.length} more`);
    const { what, by } = own[0]!;
    return names.map((name, i) => (i === 0 ? [what, name, by, timeText(own[0]!)] : ['', name]));
  });
  const table = textTable(['CHANGE', 'KEY', 'TAKEN BACK BY', 'TIME'], rows);
  return [
    `Taken back, because it was decided about a site that was out of reach: ${changes.length}.\n${table}`,
  ];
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
  const takenBack = distinct(
    replicas.flatMap((replica) => replica.takenBack ?? []),
    ({ key, what, by }) => JSON.stringify([key, what, by]),
  );
  const entries = distinct(
    replicas.flatMap(({ conflicts = [] }) => conflicts),
    (entry) => JSON.stringify([keyText(entry), entry.space, entry.rule, entry.path, entry.loser]),
  ).sort((a, b) => (a.time ?? '').localeCompare(b.time ?? ''));
  const { edit = [], controller = [], routine = [] } = Object.groupBy(entries, (e) => e.category ?? 'edit');
  const showsRest = all || (isFiltered && edit.length === 0);
  const parts = [
    ...findingsText(findings, all),
    ...objectsText('Lost edits', edit, all),
    ...takenBackText(takenBack, all),
  ];
  const isQuiet = findings.length + edit.length === 0 && replicas.some(({ error }) => error === undefined);
  if (isQuiet && !isFiltered) parts.unshift('No edit was lost, and nothing needs a person.');
  if (isQuiet && isFiltered && entries.length + takenBack.length === 0) parts.push('No such key is listed.');
  const notes = [
    ...(edit.length > 0 ? ['--show KEY prints a lost edit, so that it can be applied again.'] : []),
    ...(showsRest ? [] : hiddenText(controller, routine)),
    ...replicas.flatMap(({ endpoint, error, dropped = 0 }) => [
      ...(error === undefined ? [] : [`${endpoint}: unreachable: ${printable(error)}`]),
      ...(dropped > 0 ? [`${endpoint}: ${dropped} older conflicts have been discarded`] : []),
    ]),
  ];
  if (showsRest)
    parts.push(
      ...objectsText('Lost writes of controllers', controller, all),
      ...objectsText('Lost heartbeats and status', routine, all),
    );
  return [...parts, ...(notes.length === 0 ? [] : [notes.join('\n')])].join('\n\n');
}
