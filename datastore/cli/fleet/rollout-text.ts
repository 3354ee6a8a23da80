/** Rollouts as text for the terminal. */
import { printable } from '../../base/printable.ts';
import type { RolloutOverview } from '../../fleet/hub/overview.ts';
import { SITE_STATES, type SiteState } from '../../fleet/sharing/progress.ts';
import { textTable } from '../table.ts';

const BAR_WIDTH = 20;
const ROWS_MAX = 40;
const NAMES_MAX = 10;

const waveText = ({ waves }: RolloutOverview): string =>
  `${waves.filter(({ isReleased }) => isReleased).length}/${waves.length}`;

/** The bar leaves out the sites that a rollout does not wait for. */
export function progressLine(rollout: RolloutOverview): string {
  const { counts, sites, waves, summary } = rollout;
  const [done, all] = [counts.ready + counts.changed + counts.kept, sites.length - counts.away - counts.held];
  const full = Math.floor((BAR_WIDTH * done) / (all || 1));
  const failed = Math.ceil((BAR_WIDTH * counts.failing) / (all || 1));
  const bar = ('#'.repeat(full) + 'x'.repeat(failed)).padEnd(BAR_WIDTH, '.');
  return `[${bar}] ${done}/${all}  ${waves.length > 1 ? `wave ${waveText(rollout)}  ` : ''}${summary}`;
}

export const rolloutTable = (rollouts: readonly RolloutOverview[]): string =>
  textTable(
    ['NAMESPACE', 'ROLLOUT', 'WAVE', 'SITES', 'NOTE'],
    rollouts.map((one) => [one.namespace || '(none)', one.phase, waveText(one), one.summary, one.reason]),
  );

function limitedTable(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const more =
    rows.length > ROWS_MAX
      ? `\n... and ${rows.length - ROWS_MAX} more: see "edgestore fleet rollout -o json"`
      : '';
  return rows.length === 0 ? [] : [textTable(header, rows.slice(0, ROWS_MAX)) + more];
}

/** Paragraphs about the copies in these states, and about the objects that cannot be delivered. */
export function problemTables(rollouts: readonly RolloutOverview[], states: readonly SiteState[]): string[] {
  const copies = rollouts
    .flatMap(({ sites }) => sites.flatMap(({ name, copies: all }) => all.map((copy) => ({ name, ...copy }))))
    .filter(({ state }) => states.includes(state))
    .sort((a, b) => SITE_STATES.indexOf(a.state) - SITE_STATES.indexOf(b.state));
  const unfit = rollouts.flatMap(({ objects }) => objects.filter(({ problem }) => problem !== ''));
  return [
    ...limitedTable(
      ['SITE', 'STATE', 'OBJECT', 'DETAIL'],
      copies.map(({ name, state, object, message }) => [name, state, object, message]),
    ),
    ...limitedTable(
      ['NOT-DELIVERED', 'REASON'],
      unfit.map(({ path, problem }) => [path, problem]),
    ),
  ];
}

export function rolloutDetails(rollout: RolloutOverview): string[] {
  const absent = (['away', 'held'] as const).flatMap((state) => {
    const names = rollout.sites.filter((site) => site.state === state).map(({ name }) => name);
    const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : '';
    const title = state === 'away' ? 'Away' : 'Paused, or outside their window';
    return names.length === 0 ? [] : [printable(`${title}: ${names.slice(0, NAMES_MAX).join(', ')}${more}`)];
  });
  return [...problemTables([rollout], ['failing', 'progressing', 'kept', 'changed']), ...absent];
}
