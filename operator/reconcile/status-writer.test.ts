import { expect, test } from '@jest/globals';
import { Applier } from '../runtime/apply.ts';
import { Cache } from '../runtime/cache.ts';
import { ApiError } from '../runtime/client.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { FakeApiserver } from '../runtime/testing.ts';
import { edgestore } from '../testing.ts';
import { statusWriter } from './status-writer.ts';

test('with an older CRD, the status is written without the fields that it does not know', async () => {
  const api = new FakeApiserver();
  api.answer = ({ body }) => {
    if (JSON.stringify(body).includes('desiredReplicas'))
      throw new ApiError(500, '', '.status.desiredReplicas: field not declared in schema');
    return body as KubeObject;
  };
  const recorder = { record: () => {}, flush: () => Promise.resolve() };
  const cache = new Cache();
  await statusWriter(new Applier(api), cache, recorder).write(
    edgestore(),
    {
      desiredReplicas: 3,
      phase: 'Ready',
      replicaStatus: [{ name: 'shop-0', slot: 0, ready: true, state: 'Ready', lag: 'CaughtUp' }],
    },
    [],
  );
  expect(cache.get('edge/shop')?.['status']).toEqual({
    phase: 'Ready',
    replicaStatus: [{ name: 'shop-0', slot: 0, ready: true, lag: 'CaughtUp' }],
  });
});

test('a conflict does not lose the Event of a step that has been taken', async () => {
  const api = new FakeApiserver();
  api.answer = () => {
    throw new ApiError(409, 'Conflict', 'the object has been modified');
  };
  const recorded: string[] = [];
  const recorder = {
    record: (_: unknown, { reason }: { reason: string }) => void recorded.push(reason),
    flush: () => Promise.resolve(),
  };
  const written = statusWriter(new Applier(api), new Cache(), recorder).write(
    edgestore(),
    { phase: 'ScalingOut' },
    ['ScalingOut', 'DrainCancelled'].map((reason) => ({ type: 'Normal' as const, reason, note: '' })),
  );
  await expect(written).rejects.toThrow('the object has been modified');
  // The drain is still in the status, so the next run cancels it again.
  expect(recorded).toEqual(['ScalingOut']);
});
