/** The requests with which kube-apiserver writes. */
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import type { Calls } from '../calls.ts';

export class ApiserverClient implements Disposable {
  /** The highest revision of a write. */
  revision = 0n;
  readonly #calls: Calls;
  readonly #modRevisions = new Map<string, bigint>();

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Creates or updates a key that no other client writes. */
  async write(name: string, value: Uint8Array, lease = 0n, attempts = 5): Promise<void> {
    const key = Buffer.from(name);
    const modRevision = this.#modRevisions.get(name) ?? 0n;
    const request = pb.TxnRequest.fromPartial({
      compare: [
        {
          key,
          target: pb.Compare_CompareTarget.MOD,
          target_union: { $case: 'mod_revision', value: modRevision },
        },
      ],
      success: [{ request: { $case: 'request_put', value: { key, value: Buffer.from(value), lease } } }],
      failure: [{ request: { $case: 'request_range', value: { key } } }],
    });
    const response = await this.#call('KV/Txn', pb.TxnRequest.encode(request).finish());
    const { succeeded, header, responses } = pb.TxnResponse.decode(response);
    if (!succeeded) {
      // The key's lease has expired. As kube-apiserver does, try again with what the store has now.
      if (attempts === 1) throw new Error(`${name} cannot be written: its revision keeps changing`);
      const found = responses[0]?.response;
      const current = found?.$case === 'response_range' ? found.value.kvs[0] : undefined;
      this.#modRevisions.set(name, current?.mod_revision ?? 0n);
      return this.write(name, value, lease, attempts - 1);
    }
    this.#modRevisions.set(name, header!.revision);
    if (header!.revision > this.revision) this.revision = header!.revision;
  }

  async grant(ttlS: number): Promise<bigint> {
    const request = pb.LeaseGrantRequest.encode(pb.LeaseGrantRequest.fromPartial({ TTL: BigInt(ttlS) }));
    return pb.LeaseGrantResponse.decode(await this.#call('Lease/LeaseGrant', request.finish())).ID;
  }

  async compact(revision: bigint): Promise<void> {
    const request = pb.CompactionRequest.encode(pb.CompactionRequest.fromPartial({ revision }));
    await this.#call('KV/Compact', request.finish());
  }

  [Symbol.dispose](): void {
    this.#calls.close();
  }

  #call(method: string, request: Uint8Array): Promise<Buffer> {
    return this.#calls.call(`/etcdserverpb.${method}`, request);
  }
}
