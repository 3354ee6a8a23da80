/** For tests with very many keys: writes them, and reads the peak of a process's resident memory. */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseEndpoint } from '../../../datastore/cli/client.ts';
import { StoreClient } from '../../../datastore/cli/mirror/store-client.ts';
import { credentialsFrom } from '../../../datastore/cli/target.ts';
import { TxnRequest, TxnResponse } from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { inParallel } from '../../kubernetes/merge/pairs.ts';

const TXN_KEYS = 100;
/** A prime. In steps of it, the order of the revisions is not that of the keys. */
const STRIDE = 618_041;

/** Writes keys with values of 100 bytes. */
export async function putMany(endpoint: string, keys: number): Promise<void> {
  const client = new StoreClient(parseEndpoint(endpoint, false), credentialsFrom({}, {}));
  const starts = Array.from({ length: keys / TXN_KEYS }, (_, i) => i * TXN_KEYS);
  await inParallel(starts, (start) => {
    const success = Array.from({ length: TXN_KEYS }, (_, i) => {
      const number = ((start + i) * STRIDE) % keys;
      const value = { key: Buffer.from(`/many/${number}`), value: Buffer.alloc(100, `${number} `) };
      return { request: { $case: 'request_put' as const, value } };
    });
    return client.call('KV/Txn', TxnRequest, TxnResponse, TxnRequest.fromPartial({ success }));
  }).finally(() => client.close());
}

export const mebibytes = (text: string, kibibytes: RegExp): number =>
  Math.round(Number(kibibytes.exec(text)![1]) / 1024);
/** In MiB. */
export const peakOf = (pid: number): number =>
  mebibytes(readFileSync(`/proc/${pid}/status`, 'utf8'), /VmHWM:\s*(\d+)/);
export const resetPeak = (pid: number): void => writeFileSync(`/proc/${pid}/clear_refs`, '5');
