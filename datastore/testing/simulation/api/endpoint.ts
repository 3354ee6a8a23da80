/** What a simulated client can ask of a replica, whether through gRPC or by calling its store. */
import { answerWith } from '../../../base/errors.ts';
import type { Leases } from '../../../kv/lease/types.ts';
import type { Store } from '../../../store/store.ts';
import type { Kv } from '../../../kv/txn/types.ts';
import type { WatchOutput, WatchStream } from '../../../kv/watch/types.ts';

export type EndpointWatch = Pick<WatchStream, 'create' | 'requestProgress' | 'close'>;

export interface ClientEndpoint {
  readonly kv: Omit<Kv, 'range'>;
  readonly leases: Pick<Leases, 'grant' | 'revoke' | 'keepAlive'>;
  watch(output: WatchOutput): EndpointWatch;
}

/** Calls the store directly, which takes less processor time than gRPC. */
export function storeEndpoint(store: Store): ClientEndpoint {
  const { kv, leases } = store;
  return {
    kv: {
      async read(request) {
        try {
          return await kv.read(request);
        } catch (error) {
          return new Promise((_, reject) => answerWith(error, reject));
        }
      },
      put: (request) => kv.put(request),
      deleteRange: (request) => kv.deleteRange(request),
      txn: (request) => kv.txn(request),
      compact: (revision, physical) => kv.compact(revision, physical),
    },
    leases,
    watch: (output) => store.watch.open(output),
  };
}
