/** The replicas on a ring, with a band behind each group and a line for each link. */
import { h, type ComponentChild } from 'preact';
import type { ReplicaView } from '../overview.ts';
import { badge, remark, section, table } from './parts.ts';

/** With more replicas, only links with a problem are labelled, because the labels would cover each other. */
const LABELLED_MAX = 5;
const LAGGING_SECONDS = 5;
const BOX = { width: 128, height: 46 };
const NAME_LENGTH_MAX = 15;
const TONES = { ready: 'good', 'not ready': 'bad', unknown: 'warn' } as const;

interface Placed extends ReplicaView {
  readonly x: number;
  readonly y: number;
}

/** The members of a group become neighbours. */
function onRing(replicas: readonly ReplicaView[]): Placed[] {
  const radius = Math.max(115, replicas.length * 26);
  const first = replicas.length === 2 ? Math.PI : -Math.PI / 2;
  return replicas
    .toSorted((a, b) => (a.group ?? '').localeCompare(b.group ?? ''))
    .map((replica, i) => {
      const angle = first + (2 * Math.PI * i) / replicas.length;
      return { ...replica, x: 1.5 * radius * Math.cos(angle), y: radius * Math.sin(angle) };
    });
}

function lagText(seconds: number): string {
  if (seconds < 1) return `${Math.round(seconds * 1_000)} ms`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}

/** The worse of what its two ends report. */
function link(a: Placed, b: Placed, isLabelled: boolean): ComponentChild {
  const ends = [
    ...a.links.filter(({ peer }) => peer === b.name),
    ...b.links.filter(({ peer }) => peer === a.name),
  ];
  if (ends.length === 0) return null;
  const lag = Math.max(...ends.map(({ lagSeconds }) => lagSeconds));
  const isUp = ends.every(({ connected }) => connected);
  const tone = !isUp ? 'bad' : lag > LAGGING_SECONDS ? 'warn' : 'good';
  const label = `${isUp ? '' : 'down, '}lag ${lagText(lag)}`;
  // Off the middle, where the links of opposite replicas cross.
  const at = { x: 0.43 * a.x + 0.57 * b.x, y: 0.43 * a.y + 0.57 * b.y + 4 };
  return h(
    'g',
    { class: `edge ${tone}` },
    h('title', null, `${a.name} – ${b.name}: ${label}`),
    h('line', { x1: a.x, y1: a.y, x2: b.x, y2: b.y }),
    (isLabelled || tone !== 'good') && h('text', at, label),
  );
}

/** Names of pods differ at their end. */
const fitting = (name: string): string =>
  name.length > NAME_LENGTH_MAX ? `…${name.slice(1 - NAME_LENGTH_MAX)}` : name;

const box = ({ name, state, isPrimary, isLearner, x, y }: Placed): ComponentChild =>
  h(
    'g',
    { class: `replica ${TONES[state]}`, transform: `translate(${x} ${y})` },
    h('title', null, name),
    h('rect', { x: -BOX.width / 2, y: -BOX.height / 2, rx: 9, ...BOX }),
    h('text', { y: -3, class: 'name' }, fitting(name)),
    h('text', { y: 14 }, isPrimary ? `primary, ${state}` : isLearner ? `learner, ${state}` : state),
  );

function band(group: string, members: readonly Placed[]): ComponentChild {
  const top = members.toSorted((a, b) => a.y - b.y)[0]!;
  const points = members.map(({ x, y }) => `${x - 36},${y} ${x + 36},${y}`).join(' ');
  return h(
    'g',
    { class: 'group' },
    h('polygon', { points }),
    h('text', { x: top.x, y: top.y - 30 }, `group ${group}`),
  );
}

function picture(replicas: readonly ReplicaView[]): ComponentChild {
  const placed = onRing(replicas);
  const half = Math.max(260, ...placed.map(({ x }) => Math.abs(x) + 90));
  const top = Math.min(...placed.map(({ y }) => y)) - 50;
  const bottom = Math.max(...placed.map(({ y }) => y)) + 50;
  return h(
    'svg',
    {
      viewBox: `${-half} ${top} ${2 * half} ${bottom - top}`,
      role: 'img',
      'aria-label': 'Replicas and their links',
    },
    [...Map.groupBy(placed, ({ group }) => group)].map(([group, members]) => group && band(group, members)),
    placed.flatMap((a, i) => placed.slice(i + 1).map((b) => link(a, b, placed.length <= LABELLED_MAX))),
    placed.map(box),
  );
}

export function replicasSection(
  replicas: readonly ReplicaView[],
  groups: readonly string[] = [],
): ComponentChild {
  if (replicas.length === 0) return section('Replicas', remark('There is no replica.'));
  const troubled = replicas.filter(({ state }) => state !== 'ready');
  const versions = new Set(replicas.flatMap(({ version }) => version ?? []));
  return section(
    'Replicas',
    picture(replicas),
    groups.map((line) => remark(line)),
    troubled.length > 0 &&
      table(
        ['Replica', 'State', 'Reason'],
        troubled.map(({ name, state, reason }) => [name, badge(TONES[state], state), reason]),
      ),
    versions.size > 1 && remark(`The replicas run different versions: ${[...versions].join(', ')}.`),
    replicas.length > 1 &&
      remark('Lag is the age of the oldest write that the other end does not have on disk.'),
  );
}
