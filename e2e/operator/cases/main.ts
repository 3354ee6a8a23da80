/**
 * What happens to an EdgeStore in the course of its life, on a real cluster. Clients write at every replica,
 * and watch at every replica and at the Service all the time. The cases and their expected outcomes are
 * listed in rows.ts. Several EdgeStores, each in its own namespace, run different cases at the same time.
 *
 *   node e2e/operator/cases/main.ts [--part drains,disks,days,statuses,repairs,settings,outpost,upgrade]
 *       [--name e2e-case] [--keep] [--only REGEXP] [--older COMMIT]
 *
 * --older selects the program that runs before the upgrade. Without it, that is the present program with a
 * lower version.
 */
import assert from 'node:assert/strict';
import { parseArgs } from 'node:util';
import { versionOf } from '../../../hack/image/main.ts';
import { concurrently, hasFailed, runOnly, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { RELEASE, SYSTEM, createStore, install, installChart, restrictedNamespace } from '../install.ts';
import { ROOT, RealCluster } from '../real-cluster.ts';
import { Traffic } from '../traffic/traffic.ts';
import type { CaseContext } from './case.ts';
import { days } from './day-cases.ts';
import { disks } from './disk-cases.ts';
import { drains } from './drain-cases.ts';
import { nodeSelectorOf, setSchedulable } from './disruptions.ts';
import { OLDER_VERSION, olderChart, olderProgram } from './older.ts';
import { RETENTION_SECONDS, outpost } from './outpost-case.ts';
import { repairs } from './repair-cases.ts';
import { rows, type Row } from './rows.ts';
import { SETTINGS_NAMESPACE, settings } from './setting-cases.ts';
import { statuses } from './status-cases.ts';
import { upgrade } from './upgrade-cases.ts';

const PARTS = ['drains', 'disks', 'days', 'statuses', 'repairs', 'settings', 'outpost', 'upgrade'];
const { values } = parseArgs({
  options: {
    name: { type: 'string', default: 'e2e-case' },
    keep: { type: 'boolean', default: false },
    only: { type: 'string' },
    part: { type: 'string', default: PARTS.join() },
    older: { type: 'string' },
  },
});
const parts = values.part.split(',');
const unknown = parts.filter((part) => !PARTS.includes(part));
if (unknown.length > 0) throw new Error(`unknown part ${unknown.join()}; the parts are ${PARTS.join()}`);

const from = Date.now();
const log = (text: string): void => console.log(`${((Date.now() - from) / 1000).toFixed(0)} s: ${text}`);
runOnly(values.only);
await using dir = TempDir.create('cases');
await using cluster = await RealCluster.start(values.name, values.keep);
log('the cluster is ready');
const newer = { image: cluster.loadImage('e2e-newer').name, version: versionOf(ROOT) };
const older = {
  image: cluster.loadImage('e2e-older', OLDER_VERSION, await olderProgram(dir.join('program'), values.older))
    .name,
  version: OLDER_VERSION,
};
// Everything starts with the older chart and operator.
await installChart(cluster, olderChart(dir.join('older')), '--set', 'image.tag=e2e-older');
log('the older chart is installed');

const notRun = new Set(Object.keys(rows) as Row[]);
const opened = new Set<string>();

/** Creates an EdgeStore in a namespace of the same name, waits until it is ready, and starts its clients. */
async function openCase(name: string, replicas: number, spec: object = {}): Promise<CaseContext> {
  opened.add(name);
  await restrictedNamespace(cluster, name);
  await setSchedulable(cluster, name, true);
  const store = await createStore(cluster, name, name, {
    replicas,
    nodeSelector: nodeSelectorOf(name),
    resources: { requests: { cpu: '50m', memory: '128Mi' } },
    // Short, so that a replica which was away must get its data from the others and not from the history.
    compaction: { retention: '15s' },
    drainTimeout: '5s',
    terminationGracePeriodSeconds: 30,
    ...spec,
  });
  await store.ready(replicas, 300);
  const traffic = new Traffic(store, { writers: 2, pauseMs: 60, roaming: 1 });
  return {
    cluster,
    store,
    traffic,
    step: (row, what, work) => {
      if (row !== null) notRun.delete(row);
      return step(`${name}: ${what}`, async () => {
        const found = await work();
        const held = await traffic.check();
        return found === undefined ? held : `${found}; ${held}`;
      });
    },
  };
}

/** Stops the clients and makes the final checks. */
async function closeCase({ store, traffic, step }: CaseContext): Promise<void> {
  await step(
    null,
    'at the end, watchers have received all events, and every replica has all acknowledged writes',
    () => traffic.finish(),
  );
  if (values.keep) return;
  await cluster.kubectl(['delete', 'edgestore', store.name, '-n', store.namespace, '--timeout=120s']);
  log(`${store.name} is finished`);
}

const runPart = async (
  what: string,
  name: string,
  replicas: number,
  work: (context: CaseContext) => Promise<void>,
): Promise<void> => {
  if (!parts.includes(what)) return;
  const context = await openCase(name, replicas);
  log(`${name} is ready`);
  await work(context);
  await closeCase(context);
};

const runSettings = async (): Promise<void> => {
  if (!parts.includes('settings')) return;
  opened.add(SETTINGS_NAMESPACE);
  await settings(cluster, older.image);
};

/** An error outside of a step also fails the suite, but must not stop the other parts. */
const guarded = (what: string, work: Promise<unknown>): Promise<unknown> =>
  work.catch((error: unknown) =>
    step(`setup and cleanup of ${what}`, () =>
      Promise.reject(error instanceof Error ? error : new Error(String(error))),
    ),
  );

/** Upgrades the operator, which updates the replicas of all EdgeStores. So it runs after the other parts. */
const runUpgrade = async (oldest: CaseContext | undefined): Promise<void> => {
  if (oldest === undefined) return;
  if (parts.includes('upgrade')) {
    await upgrade(oldest, {
      older,
      newer,
      upgrade: () =>
        install(
          cluster,
          '--reset-values',
          '--set',
          'image.tag=e2e-newer',
          '--set',
          'metrics.service.enabled=true',
        ),
      rollback: async () =>
        void (await cluster.helm(['rollback', RELEASE, '1', '-n', SYSTEM, '--wait', '--timeout', '4m'])),
    });
  }
  await closeCase(oldest);
};

// `drains` kills the operator, but not while `disks` needs each of its Events.
let onScaledIn = (): void => undefined;
const scaledIn = new Promise<void>((resolve) => (onScaledIn = resolve));

let oldest: CaseContext | undefined;
await concurrently('all parts except the upgrade', () =>
  Promise.all([
    guarded(
      'outpost',
      (async () => {
        if (!parts.includes('outpost') && !parts.includes('upgrade')) return;
        oldest = await openCase('outpost', 3, { compaction: { retention: `${RETENTION_SECONDS}s` } });
        log('outpost is ready');
        if (parts.includes('outpost')) await outpost(oldest);
      })(),
    ),
    guarded(
      'shop',
      runPart('drains', 'shop', 3, (context) => drains(context, scaledIn)),
    ),
    guarded(
      'depot',
      runPart('disks', 'depot', 5, (context) => disks(context, onScaledIn)).finally(onScaledIn),
    ),
    guarded(
      'kiosk',
      (async () => {
        await runPart('days', 'kiosk', 3, days);
        // These wait because `days` makes the node unschedulable, which their statuses would show.
        await Promise.all([
          guarded('booth', runPart('statuses', 'booth', 3, statuses)),
          guarded('stall', runPart('repairs', 'stall', 3, repairs)),
          guarded('settings', runSettings()),
        ]);
      })(),
    ),
  ]),
);
log('all parts except the upgrade are finished');
await guarded('outpost', runUpgrade(oldest));

if (values.only === undefined && parts.length === PARTS.length)
  await step('every case of rows.ts was run', () => assert.deepEqual([...notRun], []));
if (hasFailed()) for (const namespace of opened) await cluster.diagnose(namespace);
await cluster[Symbol.asyncDispose]();
log('the cluster is removed');
process.exit();
