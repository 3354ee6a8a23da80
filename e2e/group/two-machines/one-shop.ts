/**
 * Sets up one shop, gives it some faults of a seed, and prints each outcome as a line of JSON. main.ts runs it:
 *
 *   node e2e/group/two-machines/one-shop.ts STORE SEED NUMBER...
 */
import assert from 'node:assert/strict';
import { KUBERNETES_PKI } from '../../../datastore/cli/site/keys.ts';
import { awaitSafe } from '../../guides/shop-actions.ts';
import { Shop } from '../../guides/shop.ts';
import { siteLogs } from '../../guides/site.ts';
import { isolate } from '../../robustness/slow-links/network.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { faultsOf, type Fault } from './faults.ts';
import { PAIR, otherOf, showsTwoPrimaries, type Side } from './history.ts';
import type { Outcome } from './report.ts';
import { Scene } from './scene.ts';
import { WithEtcd } from './with-etcd.ts';
import { withWitness } from './with-witness.ts';
import { Writers } from './writers.ts';

/** After this time without a fault, a person would step in. */
const RECOVERY_S = 180;

const [storeName, seed, ...words] = process.argv.slice(2);
const numbers = words.map(Number);
const isEtcd = storeName !== 'edgestore';

isolate();
const dir = TempDir.create('two-machines');
console.error(`The logs are in ${dir.join('logs')}. EDGESTORE_E2E_KEEP=1 keeps them.`);
const shop = await Shop.create(dir);
const store = isEtcd ? new WithEtcd(shop, storeName === 'etcd-2' ? 2 : 3) : withWitness(shop, dir);
await store.setUp();
const pki = (file: string): Promise<string> => shop.at('a').mustRun(`cat ${KUBERNETES_PKI}/${file}`);
const writers = new Writers(await pki('ca.crt'), await pki('admin.pem'));
const lostKeys = new Set<string>();

/** Waits until both apiservers write, and the store is ready for a fault. @returns the leader */
function recovery(): Promise<Side> {
  const fromMs = performance.now();
  return until('the site has recovered', RECOVERY_S, () => {
    for (const side of PAIR) assert.ok(writers.firstAfter(fromMs, side), `${side} accepts no write`);
    return store.leader();
  });
}

async function inflict(fault: Fault, number: number): Promise<Outcome> {
  const [writesBefore, lostBefore] = [writers.acknowledged.length, lostKeys.size];
  await writers.turnPage();
  const leader = await recovery();
  const victim = fault.hits === 'leader' ? leader : otherOf(leader);
  const scene = new Scene({ shop, store, writers }, victim, fault.lastsMs);
  const began = new Date().toISOString();
  await fault.kind.run(scene);
  const endedMs = performance.now();
  await recovery().catch(async (error: Error) => {
    console.error(`#${number} ${fault.kind.name}: restarting both machines by hand: ${error.message}`);
    scene.wasRepairedByHand = true;
    await scene.cutPower(...PAIR);
    await scene.boot(...PAIR);
    await recovery();
  });
  const recoverySeconds = (performance.now() - endedMs) / 1000;
  for (const key of (await Promise.all(PAIR.map((side) => writers.missingAt(side)))).flat())
    lostKeys.add(key);
  const writes = writers.acknowledged.slice(writesBefore);
  return {
    kind: fault.kind.name,
    isFailover: fault.kind.isFailover,
    hits: fault.hits,
    number,
    began,
    victim,
    recoverySeconds,
    seconds: scene.seconds ?? null,
    writes: writes.length,
    lost: lostKeys.size - lostBefore,
    twoPrimaries: showsTwoPrimaries(writes, scene.separations),
    byHand: scene.wasRepairedByHand,
    stopped: scene.hasStopped,
  };
}

try {
  const faults = faultsOf(Number(seed), Math.max(...numbers));
  await writers.start();
  for (const number of numbers) console.log(JSON.stringify(await inflict(faults[number - 1]!, number)));
  if (!isEtcd) await awaitSafe(shop, ...PAIR);
} catch (error) {
  console.error(error);
  for (const machine of Object.values(shop.machines)) console.error(await siteLogs(machine));
  process.exitCode = 1;
}
writers.stop();
await shop[Symbol.asyncDispose]();
process.exit();
