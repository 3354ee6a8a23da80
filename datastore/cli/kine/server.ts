/**
 * Reads a running kine. Its ranges are not etcd's (pkg/server/list.go in kine):
 *
 * - The range of all keys is empty at a given revision, and ignores the limit without one.
 * - In a database that an earlier release has created, a range is empty if its end looks like a number, as
 *   "0" does, the end of the prefix "/".
 * - Earlier releases, such as 0.13, take a prefix from the range's end, and leave out the key at its start.
 * - A request costs as much as its whole range, whatever its limit.
 */
import type { RangeRequest } from '../../api/generated/etcdserverpb/rpc.ts';
import type { KeyValue } from '../../api/generated/mvccpb/kv.ts';
import { ConfigError } from '../../config/errors.ts';
import { withPrefix, type KeyBounds } from '../mirror/keys.ts';
import { StoreError, type StoreClient } from '../mirror/store-client.ts';
import type { Print } from '../progress.ts';
import { COMPACTION_KEYS, isCompactionKey, type KineSource, type KineState } from './source.ts';

/** Both ends are valid text for every SQL database. */
const ALL_TEXT: KeyBounds = { key: Buffer.from('\x01'), range_end: Buffer.from('\u{10ffff}') };
const NAMES_PER_PAGE = 10_000;
const PAGE_BYTES = 2 * 1_048_576;
/** Large values may follow small ones. */
const PAGE_KEYS_MAX = 200;
/** A page may repeat the last key of the one before, and have both `COMPACTION_KEYS`. */
const PAGE_KEYS_MIN = 4;

/** Every release of kine gives this answer, and no etcd. */
export const isKine = (store: StoreClient): Promise<boolean> =>
  store.leaseTtl(1n).then(
    () => false,
    (error: unknown) => error instanceof StoreError && error.reason === 'lease time to live is not supported',
  );

/** How many values to ask for after these. */
function nextPageSize(kvs: readonly KeyValue[]): number {
  const bytes = kvs.reduce((sum, { value }) => sum + value.length, 1);
  return Math.max(PAGE_KEYS_MIN, Math.min(PAGE_KEYS_MAX, Math.floor((kvs.length * PAGE_BYTES) / bytes)));
}

export class KineServer implements KineSource {
  readonly name: string;
  readonly #store: Pick<StoreClient, 'range'>;
  readonly #print: Print;

  constructor(store: Pick<StoreClient, 'range' | 'endpoint'>, print: Print) {
    this.name = store.endpoint.address;
    this.#store = store;
    this.#print = print;
  }

  async revision(): Promise<bigint> {
    return (await this.#store.range({ key: Buffer.from('/registry/health') })).header?.revision ?? 0n;
  }

  async state(): Promise<KineState> {
    const revision = await this.revision();
    const countOf = async (bounds: KeyBounds): Promise<number> =>
      Number((await this.#store.range({ ...bounds, revision, count_only: true })).count);
    // kine always has the key /registry/health, so only an earlier release counts none.
    if ((await countOf(ALL_TEXT)) === 0) {
      this.#print(`${this.name} is an earlier kine, which lists only the keys that begin with "/"`);
      const bounds = withPrefix('/');
      const count = await countOf(bounds);
      const pages = (): AsyncIterable<KeyValue[]> => this.#pages({ ...bounds, revision }, nextPageSize);
      return { revision, count, keys: () => this.#checked(pages(), count) };
    }
    let count = await countOf(withPrefix(''));
    for (const key of COMPACTION_KEYS)
      count -= await countOf({ key: Buffer.from(key), range_end: Buffer.from(`${key}\x01`) });
    const ranges: KeyBounds[] = [];
    return { revision, count, keys: () => this.#checked(this.#shortRanges(revision, ranges), count) };
  }

  /**
   * Lists the names first, so that each request for values has a short range.
   * @param known gets those ranges, and saves the listing when the keys are read again
   */
  async *#shortRanges(revision: bigint, known: KeyBounds[]): AsyncGenerator<KeyValue[], void> {
    const read = async (range: KeyBounds): Promise<KeyValue[]> =>
      (await this.#store.range({ ...range, revision })).kvs.filter(({ key }) => !isCompactionKey(key));
    if (known.length > 0) {
      for (const range of known) yield await read(range);
      return;
    }
    const ranges: KeyBounds[] = [];
    let size = PAGE_KEYS_MIN;
    for await (const names of this.#pages({ ...ALL_TEXT, revision, keys_only: true }, () => NAMES_PER_PAGE))
      for (let at = 0; at < names.length;) {
        const part = names.slice(at, (at += size));
        // A copy, because the key would keep its whole response in memory.
        const key = Buffer.from(part[0]!.key);
        const range = { key, range_end: Buffer.concat([part.at(-1)!.key, ALL_TEXT.key]) };
        ranges.push(range);
        const kvs = await read(range);
        size = nextPageSize(kvs);
        yield kvs;
      }
    // Only now, because a reader may stop before the end.
    for (const range of ranges) known.push(range);
  }

  /** Each request begins at the last key and not after it, which works with all releases. */
  async *#pages(
    request: KeyBounds & Partial<RangeRequest>,
    sizeAfter: (kvs: readonly KeyValue[]) => number,
  ): AsyncGenerator<KeyValue[], void> {
    let last: Buffer | null = null;
    for (let size = sizeAfter([]); ;) {
      const key: Buffer = last ?? request.key;
      const { kvs, more } = await this.#store.range({ ...request, key, limit: BigInt(size) });
      const page = kvs.filter((kv) => !isCompactionKey(kv.key) && last?.equals(kv.key) !== true);
      yield page;
      if (!more || page.length === 0) return;
      last = page.at(-1)!.key;
      size = sizeAfter(kvs);
    }
  }

  /** kine answers a range that it does not understand with too few keys, and not with an error. */
  async *#checked(pages: AsyncIterable<KeyValue[]>, count: number): AsyncGenerator<KeyValue, void> {
    const refusal = (problem: string): ConfigError =>
      new ConfigError(`${this.name} ${problem}. Stop kine, and import its state.db instead`);
    if (count === 0) throw refusal('lists no keys');
    let listed = 0;
    let last: Buffer = Buffer.alloc(0);
    for await (const page of pages)
      for (const kv of page) {
        if (Buffer.compare(last, kv.key) >= 0) throw refusal('does not list its keys in order');
        last = kv.key;
        listed++;
        yield kv.lease < 0n ? { ...kv, lease: 0n } : kv;
      }
    if (listed !== count) throw refusal(`counts ${count} keys, but lists ${listed}`);
  }
}
