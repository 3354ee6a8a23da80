/** Custom resources merge within the rules of their definitions. */
import { expect, test } from '@jest/globals';
import { Space } from '../../replication/types.ts';
import type { Store } from '../../store/store.ts';
import { twoStores } from '../../testing/two-stores.ts';

const KEY = '/registry/example.test/pumps/default/p';
const DEFINITION = '/registry/apiextensions.k8s.io/customresourcedefinitions/pumps.example.test';

const integer = { type: 'integer' };
function definition(rule: string): object {
  const properties = { min: integer, max: integer, size: integer };
  const spec = { type: 'object', properties, 'x-kubernetes-validations': [{ rule }] };
  return { spec: { validation: { openAPIV3Schema: { type: 'object', properties: { spec } } } } };
}

const pump = (spec: object, status: object = {}): object => ({
  apiVersion: 'example.test/v1',
  kind: 'Pump',
  metadata: { name: 'p', uid: '1' },
  spec: { max: 9, min: 1, size: 1, ...spec },
  status,
});

async function sites(rule: string) {
  const lost: string[] = [];
  const { a, b, wait, pull } = await twoStores(({ rule: by, path }) => void lost.push(`${by} ${path}`));
  const put = async (store: Store, key: string, object: object): Promise<void> => {
    const value = Buffer.from(JSON.stringify(object));
    await wait(store.replica.commit([{ space: Space.client, key, value, lease: 0n }]).durable);
  };
  await put(a, DEFINITION, definition(rule));
  await put(a, KEY, pump({}));
  await pull(b, a);
  const heal = async (): Promise<unknown> => {
    await pull(a, b);
    await pull(b, a);
    const [here, there] = [a, b].map(({ keyspace }) => Buffer.from(keyspace.get(KEY)!.value).toString());
    expect(here).toBe(there);
    return JSON.parse(here!);
  };
  return { a, b, put, heal, lost };
}

test('fields that a rule reads come from their last change, and all others merge', async () => {
  const { a, b, put, heal, lost } = await sites('self.min <= self.max');
  await put(a, KEY, pump({ min: 7, size: 2 }));
  await put(b, 'other', {});
  await put(b, KEY, pump({ max: 3 }));
  for (const flow of [1, 2, 3]) await put(a, KEY, pump({ min: 7, size: 2 }, { flow }));
  expect(await heal()).toEqual(pump({ max: 3, size: 2 }, { flow: 3 }));
  expect(new Set(lost)).toEqual(new Set(['unit spec/{min,max}']));
});

test('fields that no rule relates merge', async () => {
  const { a, b, put, heal, lost } = await sites('self.size > 0');
  await put(a, KEY, pump({ min: 7 }));
  await put(b, KEY, pump({ max: 3 }));
  expect(await heal()).toEqual(pump({ min: 7, max: 3 }));
  expect(lost).toEqual([]);
});

test('a rule that only one site knows counts at both', async () => {
  const { a, b, put, heal } = await sites('self.size > 0');
  await put(a, KEY, pump({ min: 7 }));
  await put(b, DEFINITION, definition('self.min <= self.max'));
  await put(b, KEY, pump({ max: 3 }));
  expect(await heal()).toEqual(pump({ max: 3 }));
});
