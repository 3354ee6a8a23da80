/** `edgestore fleet rollout` and `undo`. */
import { printable } from '../../base/printable.ts';
import { ConfigError } from '../../config/errors.ts';
import { rolloutOf, type FleetView, type RolloutOverview } from '../../fleet/hub/overview.ts';
import { read } from '../../fleet/kv.ts';
import { authoredHashOf } from '../../fleet/sharing/authored.ts';
import { putRollout } from '../../fleet/sharing/records.ts';
import { latestRevisionOf, type SharedObject } from '../../fleet/sharing/state.ts';
import { applyUndo, planUndo } from '../../fleet/sharing/undo.ts';
import { ONE_WAVE } from '../../fleet/sharing/waves.ts';
import { decode } from '../../merge/codec/codec.ts';
import type { Invocation } from './flags.ts';
import type { LiveFleet } from './live-view.ts';
import { problemTables, progressLine, rolloutDetails, rolloutTable } from './rollout-text.ts';

/** A site may refuse an object only until its webhook has started. */
const FAILING_MS = 10_000;
const PUBLISH_MS = 30_000;

const objectsOf = ({ state }: FleetView, namespace: string): SharedObject[] =>
  state.applications().get(namespace) ?? [];

/** Also by the name that it has at the sites. @throws ConfigError */
function namespaceFrom({ state }: FleetView, word: string): string {
  const names = [...state.applications().keys()];
  const found = [word, `fleet--${word}`].find((name) => names.includes(name));
  if (found === undefined)
    throw new ConfigError(`nothing is shared in the namespace ${word}; "edgestore fleet rollout" lists all`);
  return found;
}

/** Right after `kubectl apply`, the rollout before that may still be the last that the gateways know. */
async function isPublished({ hub, view }: LiveFleet, namespace: string): Promise<boolean> {
  for (const { hubPath, latest } of objectsOf(view, namespace)) {
    if (latest.value === null) continue;
    const entry = await read(hub.kv, hub.prefix + hubPath);
    const object = entry && decode(entry.value);
    if (object === null || authoredHashOf(object) !== latest.hash) return false;
  }
  return true;
}

function listRollouts({ view }: LiveFleet, { values, print }: Invocation): number {
  const { rollouts } = view.overview();
  if (values.output === 'json') print(JSON.stringify(rollouts, null, 2));
  else if (rollouts.length === 0) print('Nothing is shared.');
  else
    print([rolloutTable(rollouts), ...problemTables(rollouts, ['failing', 'kept', 'changed'])].join('\n\n'));
  return Number(rollouts.some(({ phase }) => phase === 'stopped'));
}

function endText({ phase, reason, namespace, counts, sites }: RolloutOverview): string {
  if (phase === 'complete')
    return sites.length === 0
      ? `No site has or gets anything of ${namespace}.`
      : `The rollout of ${namespace} is complete.`;
  if (phase === 'progressing') return `The rollout of ${namespace} goes on: ${reason}.`;
  const advice = counts.failing > 0 ? ` Correct it, or run "edgestore fleet undo ${namespace}".` : '';
  return `The rollout of ${namespace} has stopped: ${reason}.${advice}`;
}

export async function followRollout(fleet: LiveFleet, invocation: Invocation): Promise<number> {
  const [{ view, hub }, { values, words, print }] = [fleet, invocation];
  if (words.length === 0) return listRollouts(fleet, invocation);
  const namespace = namespaceFrom(view, words[0]!);
  const look = (): RolloutOverview => rolloutOf(view.facts(), namespace, objectsOf(view, namespace));
  const { stdout } = process;
  let [rollout, shown, runningAtMs] = [look(), '', hub.clock.monotonicMs()];
  const hasEnded = await fleet.until(async () => {
    const isCurrent = rollout.phase === 'complete' && (await isPublished(fleet, namespace));
    rollout = look();
    const isIdle = rollout.phase === 'progressing' && rollout.counts.progressing === 0;
    const line = progressLine(rollout) + (isIdle ? `; ${rollout.reason}` : '');
    if (values.output === 'table' && line !== shown) {
      if (stdout.isTTY) stdout.write(`\r${line.slice(0, (stdout.columns || 80) - 1)}\x1b[K`);
      else print(line);
    }
    shown = line;
    if (rollout.phase === 'stopped') return hub.clock.monotonicMs() - runningAtMs >= FAILING_MS;
    runningAtMs = hub.clock.monotonicMs();
    // Otherwise an undo of the next change could go back beyond this one.
    const isRecorded =
      (view.state.rollouts.get(namespace)?.completed.at(-1) ?? 0) >=
      latestRevisionOf(objectsOf(view, namespace));
    return rollout.phase === 'complete' && isCurrent && isRecorded;
  }, 0);
  if (!hasEnded && rollout.phase === 'complete' && !(await isPublished(fleet, namespace)))
    throw new ConfigError(`no gateway has taken up the last change in ${namespace}`);
  if (values.output === 'json') print(JSON.stringify(rollout, null, 2));
  else
    print(
      (stdout.isTTY ? '\n\n' : '\n') + [...rolloutDetails(rollout), printable(endText(rollout))].join('\n\n'),
    );
  return Number(rollout.phase !== 'complete');
}

const UNDONE = {
  restore: 'restored',
  delete: 'deleted',
  leave: 'left as it is, because undoing it could lose data',
};

export async function undoRollout(fleet: LiveFleet, { values, words, print }: Invocation): Promise<number> {
  const { hub, view } = fleet;
  const { state } = view;
  const namespace = namespaceFrom(view, words[0]!);
  if (state.namespace(namespace)?.latest.deletion)
    throw new ConfigError(`the namespace ${namespace} was deleted: install the application again`);
  if (!(await fleet.until(() => isPublished(fleet, namespace), PUBLISH_MS)))
    throw new ConfigError(`no gateway has taken up the last change in ${namespace}`);
  const before = objectsOf(view, namespace);
  const steps = planUndo(before, state.rollouts.get(namespace) ?? ONE_WAVE);
  if (steps.length === 0)
    throw new ConfigError(`the hub has no earlier rollout of ${namespace} to go back to`);
  const written: number[] = [];
  for (const step of steps) {
    if (step.action !== 'leave' && !values['dry-run'])
      written.push(await applyUndo(hub.kv, hub.prefix, step));
    print(printable(`${step.object.hubPath} ${UNDONE[step.action]}${values['dry-run'] ? ' (dry run)' : ''}`));
  }
  const last = written.at(-1);
  if (last === undefined) return values['dry-run'] ? 0 : 1;
  if (!(await fleet.until(() => latestRevisionOf(objectsOf(view, namespace)) >= last, PUBLISH_MS)))
    throw new ConfigError('the objects are restored at the hub, but no gateway delivers them');
  // Values that all sites have run need no waves. Anything else that would go with them does.
  await state.update(() => {
    const rollout = state.rollouts.get(namespace);
    const isOnlyUndo = objectsOf(view, namespace).every(
      ({ latest: { revision } }) => revision <= latestRevisionOf(before) || written.includes(revision),
    );
    if (rollout === undefined || !isOnlyUndo || written.length < steps.length) return [];
    return [
      putRollout(namespace, {
        ...rollout,
        waves: rollout.waves.map((wave) => ({ ...wave, released: last })),
      }),
    ];
  });
  print(
    `\n"edgestore fleet rollout ${namespace}" follows it. Correct your manifests or roll the Helm release back, too.`,
  );
  return 0;
}
