/**
 * Witnesses' keys at an etcd or an EdgeStore. A key holds JSON: the group's value, and the mark of the reading
 * that wrote it. `edgestore serve` loads this only if `--witness` has URLs.
 */
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  PutRequest,
  PutResponse,
  TxnRequest,
  TxnResponse,
} from '../../api/generated/etcdserverpb/rpc.ts';
import { MalformedError } from '../../base/bytes.ts';
import type { StoredReading, WitnessStore } from '../../base/witness-store.ts';
import type { Address } from '../../config/urls.ts';
import type { WitnessSettings } from '../../config/witness-options.ts';
import { fromJson, orNull, struct, text, type TypeOf } from '../../fleet/protocol/shapes.ts';
import { parseEndpoint, type Endpoint } from '../client.ts';
import type { Connection, WitnessCredentials } from './connection.ts';
import { Endpoints, UnfitWitnessError } from './endpoints.ts';
import { historyMark, readMarked } from './history-mark.ts';

/** The mark is null once a reading has found that the store was restored. */
const contents = struct({ value: text(Infinity), mark: orNull(historyMark) });
const tickets = struct({ stored: orNull(text(Infinity)), mark: historyMark });

/** A restore of etcd shows for as many idle entries as its log had. In a new etcd, one restart would hide it. */
export const LOG_ENTRIES_MIN = 1_000;
const PUTS_AT_ONCE = 100;

/** The connections whose last write was accepted. */
const writers = new WeakSet<Connection>();

export class RemoteWitnessStore implements WitnessStore {
  readonly #endpoints: Endpoints;
  readonly #ownCluster: string | undefined;
  #isLengthening = false;

  /** @param ownClusterId of the store whose witness this is to be */
  constructor(endpoints: readonly Endpoint[], credentials: WitnessCredentials, ownClusterId?: bigint) {
    this.#endpoints = new Endpoints(endpoints, credentials);
    this.#ownCluster = ownClusterId?.toString(16);
  }

  read(key: string): Promise<StoredReading> {
    return this.#endpoints.use(async (connection, deadlineMs) => {
      const { stored, mark, continues } = await readMarked(connection, key, deadlineMs);
      if (mark.cluster === this.#ownCluster)
        throw new UnfitWitnessError(
          "this store cannot be a witness: by its cluster id, it is the group's own store",
        );
      const ticket = JSON.stringify({ stored, mark });
      if (stored === null) return { value: null, isIntact: true, ticket };
      const { value, mark: written } = contentsOf(key, stored);
      if (written === null) return { value, isIntact: false, ticket };
      if (await continues(written)) {
        // Otherwise a user who may only read would be found out at the failover.
        if (!writers.has(connection)) await touch(connection, key, deadlineMs);
        if (mark.id === '') void this.#lengthenLog(key, LOG_ENTRIES_MIN - mark.index);
        return { value, isIntact: true, ticket };
      }
      // The signs of a restore fade at etcd, so the key keeps the finding.
      const voided = JSON.stringify({ value, mark: null });
      await replace(connection, key, stored, voided, deadlineMs);
      return { value, isIntact: false, ticket: JSON.stringify({ stored: voided, mark }) };
    });
  }

  /** @throws MalformedError if the ticket is not that of a reading */
  async swap(key: string, ticket: string, value: string): Promise<void> {
    const { stored, mark } = fromJson(tickets, ticket, 'the ticket');
    const next = JSON.stringify({ value, mark });
    await this.#endpoints.use((connection, deadlineMs) => replace(connection, key, stored, next, deadlineMs));
  }

  close(): void {
    this.#endpoints.close();
  }

  /** Puts that keep the value raise index and revision alike, and so hide no restore from other keys. */
  async #lengthenLog(key: string, entries: number): Promise<void> {
    if (entries <= 0 || this.#isLengthening) return;
    this.#isLengthening = true;
    const putSome = (connection: Connection, deadlineMs: number): Promise<unknown> =>
      Promise.all(Array.from({ length: PUTS_AT_ONCE }, () => touch(connection, key, deadlineMs)));
    try {
      for (let left = entries; left > 0; left -= PUTS_AT_ONCE) await this.#endpoints.use(putSome);
    } catch {
      // The next reading goes on with it.
    } finally {
      this.#isLengthening = false;
    }
  }
}

function contentsOf(key: string, stored: string): TypeOf<typeof contents> {
  try {
    return fromJson(contents, stored, key);
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
    throw new UnfitWitnessError(
      `the key ${key} holds other data. Delete it, or choose another --witness-key`,
    );
  }
}

/** Writes a key that exists, and keeps its value. */
async function touch(connection: Connection, key: string, deadlineMs: number): Promise<void> {
  const request = PutRequest.fromPartial({ key: Buffer.from(key), ignore_value: true });
  await noteWrite(
    connection,
    connection.call('KV/Put', PutRequest.encode(request).finish(), PutResponse, deadlineMs),
  );
}

async function noteWrite(connection: Connection, write: Promise<unknown>): Promise<void> {
  try {
    await write;
    writers.add(connection);
  } catch (error) {
    writers.delete(connection);
    throw error;
  }
}

/** Compares the value and not the revision, which a restored store gives out again. */
async function replace(
  connection: Connection,
  name: string,
  before: string | null,
  after: string,
  deadlineMs: number,
): Promise<void> {
  const key = Buffer.from(name);
  const expected =
    before === null
      ? ({ target: Compare_CompareTarget.MOD, target_union: { $case: 'mod_revision', value: 0n } } as const)
      : ({
          target: Compare_CompareTarget.VALUE,
          target_union: { $case: 'value', value: Buffer.from(before) },
        } as const);
  const request = TxnRequest.fromPartial({
    compare: [{ key, result: Compare_CompareResult.EQUAL, ...expected }],
    success: [{ request: { $case: 'request_put', value: { key, value: Buffer.from(after) } } }],
  });
  await noteWrite(
    connection,
    connection.call('KV/Txn', TxnRequest.encode(request).finish(), TxnResponse, deadlineMs),
  );
}

/** Connects with the first call. */
export function openWitnessStore(
  urls: readonly Address[],
  settings: WitnessSettings,
  ownClusterId: bigint,
): WitnessStore {
  const { witnessUser: name, witnessPasswordFile: passwordFile } = settings;
  const credentials: WitnessCredentials = {
    caFile: settings.witnessCaFile,
    certFile: settings.witnessCertFile,
    keyFile: settings.witnessCertKeyFile,
    ...(name === '' ? {} : { user: { name, password: '' }, passwordFile }),
  };
  return new RemoteWitnessStore(
    urls.map(({ url }) => parseEndpoint(url, false)),
    credentials,
    ownClusterId,
  );
}
