/** The `Kv` of a store in this process. */
import type { KeyChange, KeyValue } from '../kv/keyspace/types.ts';
import type { Keyspace } from '../kv/keyspace/keyspace.ts';
import { DamagedError } from '../disk/journal/errors.ts';
import { readAhead } from '../disk/tables/read-ahead.ts';
import {
  SortOrder,
  SortTarget,
  type Compare,
  type Kv as KvService,
  type RangeRequest,
  type RequestOp,
} from '../kv/txn/types.ts';
import { prefixEnd, type Kv, type KvEntry, type KvWrite } from './kv.ts';

const NO_BYTES = new Uint8Array();

const entryOf = (kv: KeyValue, value = kv.value): KvEntry => ({
  key: kv.key,
  value,
  modRevision: kv.modRevision,
  createRevision: kv.createRevision,
  lease: kv.lease,
});

const rangeOf = (start: string, end?: string): RangeRequest => ({
  range: { start, end },
  limit: 0,
  revision: 0,
  sortOrder: SortOrder.NONE,
  sortTarget: SortTarget.KEY,
  serializable: true,
  keysOnly: false,
  countOnly: false,
  minModRevision: 0,
  maxModRevision: 0,
  minCreateRevision: 0,
  maxCreateRevision: 0,
});

const compareOf = ([start, number]: readonly [string, number]): Compare => ({
  range: { start },
  result: 'equal',
  target: 'mod',
  number,
  lease: 0n,
  value: NO_BYTES,
});

const operationOf = ({ key, value, lease = 0n }: KvWrite): RequestOp =>
  value === null
    ? { type: 'delete', request: { range: { start: key }, prevKv: false } }
    : { type: 'put', request: { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false } };

export const storeKv = ({ kv, keyspace }: { readonly kv: KvService; readonly keyspace: Keyspace }): Kv => ({
  async list(prefix, what) {
    const { revision, kvs } = await kv.read(rangeOf(prefix, prefixEnd(prefix)));
    if (what === 'keys') return { revision, entries: kvs.map((one) => entryOf(one, NO_BYTES)) };
    await readAhead(kvs);
    return { revision, entries: kvs.map((one) => entryOf(one)) };
  },

  async txn({ unchanged = [], writes = [], reads = [] }) {
    const failure = reads.map((key): RequestOp => ({ type: 'range', request: rangeOf(key) }));
    const success = [...writes.map(operationOf), ...failure];
    const { succeeded, revision, responses } = await kv.txn({
      compare: unchanged.map(compareOf),
      success,
      failure,
    });
    await kv.settled?.();
    const ranges = responses.filter((response) => response.type === 'range');
    return { succeeded, revision, entries: ranges.map(({ kvs: [one] }) => (one ? entryOf(one) : null)) };
  },

  watch(prefix, afterRevision, onEvent, onEnd) {
    const report = (changes: Iterable<KeyChange>): void => {
      for (const { type, kv: changed } of changes)
        if (changed.key.startsWith(prefix))
          onEvent({ key: changed.key, entry: type === 'put' ? entryOf(changed) : null }, changed.modRevision);
    };
    if (afterRevision < keyspace.visibleRevision) report(keyspace.changes(afterRevision + 1));
    const stop = keyspace.onVisible((changes) => {
      try {
        report(changes);
      } catch (error) {
        if (!(error instanceof DamagedError)) throw error;
        stop();
        onEnd(error);
      }
    });
    return stop;
  },
});
