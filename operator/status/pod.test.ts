import { describe, expect, test } from '@jest/globals';
import { RemovedError } from '../../datastore/server/lifecycle/errors.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { hasTellingEvents, lastError, podProblem, saysRemoved, slimPod, waitsForVolume } from './pod.ts';

const NOW = Date.parse('2026-01-01T00:10:00Z');
const pod = (status: object): KubeObject =>
  slimPod({
    metadata: { name: 'shop-0', uid: 'u', creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: { containers: [{ name: 'edgestore', image: 'i:1' }] },
    status,
  });
const container = (status: object): KubeObject =>
  pod({ phase: 'Running', containerStatuses: [{ name: 'edgestore', ready: false, ...status }] });
const waiting = (reason: string, message = ''): KubeObject =>
  pod({
    phase: 'Pending',
    containerStatuses: [{ name: 'edgestore', ready: false, state: { waiting: { reason, message } } }],
  });
const ended = (reason: string, message = '', exitCode = 1, finishedAt = '2026-01-01T00:09:50Z') => ({
  terminated: { reason, message, exitCode, finishedAt },
});
const line = (level: string, fields: object): string => `${JSON.stringify({ level, msg: 'm', ...fields })}\n`;

describe('why a pod is not ready', () => {
  test('an image that cannot be pulled: the same problem during back-off and the next attempt', () => {
    const event = 'Failed: Failed to pull image "i:1": not found';
    const problem = { reason: 'ErrImagePull', message: event };
    expect(podProblem(waiting('ErrImagePull', 'x'), event, NOW)).toEqual(problem);
    expect(podProblem(waiting('ImagePullBackOff', 'y'), event, NOW)).toEqual(problem);
  });
  test('a container that keeps failing: the last error in its log, without the time', () => {
    const log = `${line('info', {})}${line('error', { reason: 'port in use', ts: '1' })}`;
    const problem = { reason: 'CrashLoopBackOff', message: 'port in use' };
    const lastState = ended('Error', log);
    expect(
      podProblem(
        container({ restartCount: 3, lastState, state: { waiting: { reason: 'CrashLoopBackOff' } } }),
        null,
        NOW,
      ),
    ).toEqual(problem);
    expect(podProblem(container({ restartCount: 3, lastState, state: { running: {} } }), null, NOW)).toEqual(
      problem,
    );
    // One failure may be a coincidence.
    expect(
      podProblem(container({ restartCount: 1, lastState, state: { running: {} } }), null, NOW),
    ).toBeNull();
  });
  test('a container that was killed for lack of memory, for ten minutes also when it is ready again', () => {
    const killed = (finishedAt: string) =>
      podProblem(
        container({ ready: true, restartCount: 1, lastState: ended('OOMKilled', '', 137, finishedAt) }),
        null,
        NOW,
      );
    expect(killed('2026-01-01T00:09:00Z')).toMatchObject({ reason: 'OOMKilled' });
    expect(killed('2025-12-31T23:59:00Z')).toBeNull();
  });
  test('a pod that no node can run, after a moment', () => {
    const unschedulable = (lastTransitionTime: string) =>
      pod({
        phase: 'Pending',
        conditions: [
          {
            type: 'PodScheduled',
            status: 'False',
            reason: 'Unschedulable',
            message: '0/1 nodes are available: 1 node(s) had volume node affinity conflict.',
            lastTransitionTime,
          },
        ],
      });
    expect(podProblem(unschedulable('2026-01-01T00:09:55Z'), null, NOW)).toBeNull();
    const problem = podProblem(unschedulable('2026-01-01T00:09:00Z'), null, NOW);
    expect(problem).toMatchObject({ reason: 'Unschedulable', message: expect.stringContaining('0/1 nodes') });
    expect(waitsForVolume(unschedulable('2026-01-01T00:09:00Z'))).toBe(true);
  });
  test('a volume that cannot be mounted, which only the Events of the pod say', () => {
    const creating = waiting('ContainerCreating');
    expect(podProblem(creating, null, NOW)).toBeNull();
    expect(podProblem(creating, 'FailedMount: secret "s" not found', NOW)).toEqual({
      reason: 'FailedMount',
      message: 'secret "s" not found',
    });
    expect(hasTellingEvents(creating, NOW)).toBe(true);
    expect(hasTellingEvents(creating, Date.parse('2026-01-01T00:00:05Z'))).toBe(false);
    expect(hasTellingEvents(container({ ready: true }), NOW)).toBe(false);
  });
  test('a pod that was evicted by its node', () =>
    expect(
      podProblem(pod({ phase: 'Failed', reason: 'Evicted', message: 'low on memory' }), null, NOW),
    ).toEqual({ reason: 'Evicted', message: 'low on memory' }));
});

test('the end of a log may begin in the middle of a line, and may not be JSON', () => {
  expect(lastError(`ror","msg":"x"}\n${line('error', { error: 'e' })}${line('info', {})}`)).toBe('e');
  expect(lastError('panic: boom\n')).toBe('panic: boom');
  expect(lastError('')).toBe('');
});

test('a replica that was removed from its cluster is recognized by its own words', () => {
  const log = (reason: string): string => line('error', { msg: 'the replica cannot continue', reason });
  const removed = ended('Error', log(new RemovedError('/d').message));
  expect(saysRemoved(container({ lastState: removed, state: { running: {} } }))).toBe(true);
  expect(saysRemoved(container({ lastState: ended('Error', log('port in use')) }))).toBe(false);
});
