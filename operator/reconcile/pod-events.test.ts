import { expect, test } from '@jest/globals';
import { tellingWarning } from './pod-events.ts';

const event = (second: number, type: string, reason: string, message: string) => ({
  type,
  reason,
  message,
  lastTimestamp: `2026-01-01T00:00:0${second}Z`,
  metadata: {},
});

test('the newest warning counts, but not if something else has happened since', () => {
  const mount = event(2, 'Warning', 'FailedMount', 'secret "s" not found');
  expect(tellingWarning([event(1, 'Normal', 'Scheduled', 'x'), mount])).toBe(
    'FailedMount: secret "s" not found',
  );
  expect(tellingWarning([mount, event(3, 'Normal', 'Pulling', 'x')])).toBeNull();
  expect(tellingWarning([])).toBeNull();
});

test('an image that cannot be pulled, while it is being pulled again', () =>
  expect(
    tellingWarning([
      event(1, 'Warning', 'Failed', 'Failed to pull image "i:1": not found'),
      event(2, 'Warning', 'Failed', 'Error: ErrImagePull'),
      event(3, 'Normal', 'Pulling', 'Pulling image "i:1"'),
    ]),
  ).toBe('Failed: Failed to pull image "i:1": not found'));

test('a kubelet that is faster than the node authorizer is no problem', () => {
  const message = "failed to fetch PVC: no relationship found between node 'a' and this object";
  expect(tellingWarning([{ type: 'Warning', reason: 'FailedMount', message, metadata: {} }])).toBeNull();
});

test('a failed probe of a container that has just started is no problem, but that of a sidecar is', () => {
  const mount = event(1, 'Warning', 'FailedMount', 'secret "s" not found');
  const probe = (fieldPath: string) => ({
    ...event(2, 'Warning', 'Unhealthy', 'Startup probe failed: connection refused'),
    involvedObject: { fieldPath },
  });
  expect(tellingWarning([mount, probe('spec.containers{edgestore}')])).toBeNull();
  expect(tellingWarning([mount, probe('spec.initContainers{proxy}')])).toBe(
    'Unhealthy: Startup probe failed: connection refused',
  );
});

test('a warning does not count if the pod has made progress within the same second', () =>
  expect(
    tellingWarning([event(2, 'Warning', 'FailedMount', 'timed out'), event(2, 'Normal', 'Pulled', 'x')]),
  ).toBeNull());

test('a pod that has found a node is not reported for having waited for one', () =>
  expect(tellingWarning([event(1, 'Warning', 'FailedScheduling', '0/3 nodes are available')])).toBeNull());
