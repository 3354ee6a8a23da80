import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { post, ReplicaProcesses } from '../../testing/replica-processes.ts';
import { replicaUrls } from '../../testing/replica-urls.ts';
import { localTarget } from './demo.ts';
import { storeOverview } from './store.ts';

let replicas: ReplicaProcesses;
beforeEach(() => void (replicas = new ReplicaProcesses()));
afterEach(() => replicas.close());

test('a replica that still serves, but fails its readiness probe, is not shown as ready', async () => {
  const r0 = await replicaUrls('r0');
  await replicas.start(r0, [r0]);
  const overview = storeOverview([{ ...localTarget(Number(new URL(r0.client).port)), timeoutMs: 30_000 }]);
  expect((await overview(null)).replicas).toMatchObject([{ state: 'ready', reason: undefined }]);

  await post(r0, 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'CORRUPT' });
  expect((await fetch(`${r0.client}/readyz`)).status).toBe(503);
  expect((await overview(null)).replicas).toMatchObject([
    { state: 'not ready', reason: 'data_corruption failed: alarm activated: CORRUPT' },
  ]);
}, 120_000);
