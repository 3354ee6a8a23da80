import { expect, test } from '@jest/globals';
import { nodeClock } from '../../datastore/host/node-clock.ts';
import { ApiError, type KubeClient } from '../runtime/client.ts';
import type { KubeObject } from '../runtime/objects.ts';
import { edgestore } from '../testing.ts';
import { certificateSecretChecker } from './certificate-secrets.ts';

const SECRET = '/api/v1/namespaces/edge/secrets';
const CERTIFICATE = '/apis/cert-manager.io/v1/namespaces/edge/certificates';

/** A checker with a fake apiserver and a fake clock. */
function setUp() {
  const objects = new Map<string, object>();
  const requests: string[] = [];
  let now = 0;
  const client = {
    call: ({ path }: { path: string }) => {
      requests.push(path);
      const object = objects.get(path);
      return object === undefined
        ? Promise.reject(new ApiError(404, 'NotFound', 'not found'))
        : Promise.resolve(object as KubeObject);
    },
  } as unknown as KubeClient;
  return {
    objects,
    requests,
    advance: (ms: number) => (now += ms),
    checker: certificateSecretChecker(client, { ...nodeClock, monotonicMs: () => now }),
  };
}
const client = { source: 'None' as const, clientCertAuth: false };
const data = { 'tls.crt': 'YQ==', 'tls.key': 'YQ==', 'ca.crt': 'YQ==' };

test('a Secret from the spec: missing, incomplete, complete, and checked again later', async () => {
  const { objects, requests, checker, advance } = setUp();
  const store = edgestore({ tls: { client, peer: { source: 'Secret', secretName: 'ours' } } });
  const messages = async () => (await checker.check(store)).map(({ message }) => message);
  expect(await checker.check(store)).toEqual([
    {
      reason: 'CertificateMissing',
      message: 'waiting for the certificate of the peer port: Secret ours does not exist',
    },
  ]);
  objects.set(`${SECRET}/ours`, { data: { ...data, 'ca.crt': '' } });
  expect(await messages()).toEqual([
    'waiting for the certificate of the peer port: Secret ours has no ca.crt',
  ]);
  objects.set(`${SECRET}/ours`, { data });
  expect(await messages()).toEqual([]);
  objects.clear();
  expect(await messages()).toEqual([]);
  expect(requests).toHaveLength(3);
  advance(61_000);
  expect(await messages()).toHaveLength(1);
});

test('the message of cert-manager is part of the problem', async () => {
  const { objects, checker } = setUp();
  const store = edgestore({
    tls: {
      client: { ...client, source: 'CertManager', issuerRef: { name: 'i', kind: 'Issuer' } },
      peer: { source: 'SelfSigned' },
    },
  });
  const messages = async () => (await checker.check(store)).map(({ message }) => message);
  expect(await messages()).toEqual([
    'waiting for the certificate of the client port: Secret shop-client-cert does not exist; ' +
      'cert-manager has not processed Certificate shop-client-cert yet',
  ]);
  objects.set(`${CERTIFICATE}/shop-client-cert`, {
    status: { conditions: [{ type: 'Ready', status: 'False', message: 'issuer "i" not found' }] },
  });
  expect(await messages()).toEqual([
    'waiting for the certificate of the client port: Secret shop-client-cert does not exist; ' +
      'cert-manager reports for Certificate shop-client-cert: issuer "i" not found',
  ]);
});

test('nothing is requested for self-signed certificates or without TLS', async () => {
  const { requests, checker } = setUp();
  expect(await checker.check(edgestore())).toEqual([]);
  expect(requests).toEqual([]);
});
