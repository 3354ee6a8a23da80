import { expect, test } from '@jest/globals';
import { ADOPT_ANNOTATION } from '../resource/edgestore.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { edgestore } from '../testing.ts';
import { resolveIdentity, identitySecret, isProblem, type IdentityInput } from './identity.ts';

const secret = (uid: string, clusterId = 'c1'): KubeObject =>
  identitySecret(edgestore({}, undefined, { uid }), 'token-1', clusterId).object;
const resolve = (more: Partial<IdentityInput>) =>
  resolveIdentity({ store: edgestore(), secret: undefined, claims: [], statefulSet: undefined, ...more });
const set: KubeObject = {
  metadata: { name: 'shop' },
  spec: {
    template: {
      spec: {
        containers: [
          { name: 'sidecar' },
          { name: 'edgestore', args: ['serve', '--initial-cluster-token=token-9'] },
        ],
      },
    },
  },
};

test('the token of a new EdgeStore is its uid', () =>
  expect(resolve({})).toMatchObject({
    token: 'uid-1',
    clusterId: null,
    adoptedReplicas: 0,
    secret: { object: { metadata: { name: 'shop-identity' } } },
  }));
test('an existing identity is used as it is', () =>
  expect(resolve({ secret: secret('uid-1'), claims: [0, 1], statefulSet: set })).toMatchObject({
    token: 'token-1',
    clusterId: 'c1',
    secret: null,
    adoptedReplicas: 0,
  }));
test('volumes of a deleted EdgeStore are refused, and the message says what to do', () => {
  expect(resolve({ secret: secret('uid-0'), claims: [0, 1, 2] })).toMatchObject({
    reason: 'VolumesNotAdopted',
    message: expect.stringContaining(`${ADOPT_ANNOTATION}=true`),
  });
});
test('on request all volumes are adopted together with their cluster', () => {
  const store = edgestore({}, undefined, { annotations: { [ADOPT_ANNOTATION]: 'true' } });
  expect(resolve({ store, secret: secret('uid-0'), claims: [0, 1, 3] })).toMatchObject({
    token: 'token-1',
    clusterId: 'c1',
    adoptedReplicas: 4,
    adopts: true,
  });
  // An operator that restarted between writing the Secret and the StatefulSet still knows the number of
  // replicas.
  expect(resolve({ store, secret: secret('uid-1'), claims: [0, 1, 3] })).toMatchObject({
    adoptedReplicas: 4,
    secret: null,
  });
});
test('without volumes, the identity of a deleted EdgeStore is replaced', () =>
  expect(resolve({ secret: secret('uid-0') })).toMatchObject({ token: 'uid-1', clusterId: null }));
test('volumes without an identity are refused', () => expect(isProblem(resolve({ claims: [0] }))).toBe(true));
test('a deleted identity Secret is restored from the status and the StatefulSet', () => {
  expect(
    resolve({ store: edgestore({}, { clusterId: 'c1' }), claims: [0, 1], statefulSet: set }),
  ).toMatchObject({
    token: 'token-9',
    clusterId: 'c1',
    secret: expect.anything(),
  });
});
test('the identity Secret outlives the EdgeStore if the volumes do', () => {
  expect(identitySecret(edgestore(), 't', 'c').object.metadata.ownerReferences).toBeUndefined();
  const kept = edgestore();
  const deleted = edgestore({ storage: { ...kept.spec.storage, retention: 'Delete' } });
  expect(identitySecret(deleted, 't', 'c').object.metadata.ownerReferences).toHaveLength(1);
});
