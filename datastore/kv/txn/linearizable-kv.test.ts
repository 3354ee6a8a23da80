import { expect, test } from '@jest/globals';
import { LinearizableKv } from './linearizable-kv.ts';
import type { Kv, PutRequest, RangeRequest, RequestOp, TxnRequest } from './types.ts';

const read = (more: Partial<RangeRequest> = {}): RangeRequest =>
  ({ range: { start: 'a' }, revision: 0, serializable: false, ...more }) as RangeRequest;
const put = { key: 'a', lease: 7n } as PutRequest;
const putWithNewLease = { key: 'a', lease: 8n } as PutRequest;
const txn = (...success: RequestOp[]): TxnRequest => ({ compare: [], success, failure: [] });

/** Which requests a replica executes before the barrier is passed. */
async function executedAtOnce(orderedWrites: boolean): Promise<string[]> {
  const executed: string[] = [];
  const execute = (name: string) => (): Promise<never> => (
    executed.push(name),
    Promise.resolve(undefined as never)
  );
  const kv = {
    read: execute('read'),
    put: execute('put'),
    deleteRange: execute('delete'),
    txn: execute('txn'),
  } as unknown as Kv;
  const barrier = Promise.withResolvers<void>();
  const waiting = new LinearizableKv(kv, {
    barrier: () => barrier.promise,
    leaseExists: (id) => id === 7n,
    orderedWrites,
  });
  const requests = [
    Promise.resolve(waiting.read(read())),
    waiting.txn(txn({ type: 'range', request: read() })),
    waiting.put(put),
    waiting.deleteRange({ range: { start: 'a' }, prevKv: false }),
    waiting.txn(txn({ type: 'put', request: put })),
    waiting.put(putWithNewLease),
    waiting.txn(txn({ type: 'txn', request: txn({ type: 'put', request: putWithNewLease }) })),
  ];
  const before = [...executed];
  barrier.resolve();
  await Promise.all(requests);
  expect(executed).toHaveLength(requests.length);
  return before;
}

test('linearizable reads wait, and writes only with --ordered-writes or an unknown lease', async () => {
  expect(await executedAtOnce(false)).toEqual(['put', 'delete', 'txn']);
  expect(await executedAtOnce(true)).toEqual([]);
});

test('serializable reads and reads of an earlier revision do not wait', () => {
  const executed: unknown[] = [];
  const kv = { read: (r: unknown) => executed.push(r), txn: (r: unknown) => executed.push(r) };
  const waiting = new LinearizableKv(kv as unknown as Kv, {
    barrier: () => Promise.withResolvers<void>().promise,
    leaseExists: () => true,
    orderedWrites: true,
  });
  void waiting.read(read({ serializable: true }));
  void waiting.read(read({ revision: 5 }));
  void waiting.txn(txn({ type: 'range', request: read({ serializable: true }) }));
  expect(executed).toHaveLength(3);
});

test('a request that has waited is executed only if the client may still send it', async () => {
  const executed: unknown[] = [];
  const kv = { read: (r: unknown) => executed.push(r), put: (r: unknown) => executed.push(r) };
  const waiting = new LinearizableKv(kv as unknown as Kv, {
    barrier: () => Promise.resolve(),
    leaseExists: () => true,
    orderedWrites: true,
  });
  const refuse = (): never => {
    throw new Error('permission denied');
  };
  await expect(waiting.read(read(), refuse)).rejects.toThrow('permission denied');
  await expect(waiting.put(put, refuse)).rejects.toThrow('permission denied');
  expect(executed).toEqual([]);
});
