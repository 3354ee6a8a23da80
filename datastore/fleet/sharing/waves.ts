/** The waves that the annotations of a namespace ask for. */
import type { DecodedObject } from '../../merge/codec/codec.ts';
import { parseSelector, selects, type Labels } from '../objects/selector.ts';
import { annotationOf, MAX_FAILING, WAVE_WAIT, WAVES } from './annotations.ts';
import type { RolloutRecord } from './records.ts';

const ALL = '*';
const WAVES_MAX = 20;
export const MAX_FAILING_PATTERN = '^[0-9]{1,6}%?$';
export const WAVE_WAIT_PATTERN = '^[0-9]{1,6}[smh]$';
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 };

export const ONE_WAVE: RolloutRecord = {
  waves: [{ selector: ALL, released: 0 }],
  maxFailing: '0',
  // Long enough for the objects of one `kubectl apply` to move together.
  waitMs: 2_000,
  problem: '',
  completed: [],
};

/** The last wave selects all sites. */
export const waveOf = ({ waves }: RolloutRecord, labels: Labels): number =>
  waves.findIndex(({ selector }) => selector === ALL || selects(selector, labels));

/** The revision up to which a wave gets versions. */
export const releasedTo = ({ waves }: RolloutRecord, wave: number): number =>
  wave === 0 ? Infinity : waves[wave]!.released;

/** How many of so many sites may fail without stopping the rollout. */
export const toleratedOf = ({ maxFailing }: RolloutRecord, sites: number): number =>
  maxFailing.endsWith('%') ? Math.floor((parseInt(maxFailing) * sites) / 100) : Number(maxFailing);

function problemOf(selectors: readonly string[], maxFailing: string, wait: string): string {
  const malformed = selectors.find((selector) => selector !== ALL && parseSelector(selector) === null);
  if (malformed !== undefined) return `${WAVES}: "${malformed}" is not a label selector`;
  if (selectors.length > WAVES_MAX) return `${WAVES} has more than ${WAVES_MAX} waves`;
  if (!new RegExp(MAX_FAILING_PATTERN).test(maxFailing)) return `${MAX_FAILING} must be like 2 or 5%`;
  return new RegExp(WAVE_WAIT_PATTERN).test(wait) ? '' : `${WAVE_WAIT} must be like 30s, 10m or 2h`;
}

/** @param revision of this version of the namespace */
export function withWavesOf(
  namespace: DecodedObject,
  revision: number,
  before: RolloutRecord,
): RolloutRecord {
  const named = (annotationOf(namespace, WAVES) ?? '').split(';').map((selector) => selector.trim());
  const selectors = named.filter((selector) => selector !== '' && selector !== ALL);
  const maxFailing = annotationOf(namespace, MAX_FAILING) ?? ONE_WAVE.maxFailing;
  const wait = annotationOf(namespace, WAVE_WAIT) ?? `${ONE_WAVE.waitMs / 1_000}s`;
  // A wave that is new gets what all sites have, so that editing the waves releases nothing.
  const waves = [...selectors.slice(0, WAVES_MAX), ALL].map((selector) => {
    const known = before.waves.findIndex((wave) => wave.selector === selector);
    return {
      selector,
      released: Math.min(revision, releasedTo(before, known < 0 ? before.waves.length - 1 : known)),
    };
  });
  const problem = problemOf(selectors, maxFailing, wait);
  if (problem !== '') return { ...before, waves, problem };
  return { ...before, waves, problem, maxFailing, waitMs: parseInt(wait) * UNIT_MS[wait.at(-1)!]! };
}
