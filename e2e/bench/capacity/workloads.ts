/**
 * The loads of the capacity benchmark. Each has the same number of clients for any number of replicas, spread
 * evenly. A client sends its next request when the last one has been answered.
 */
import * as pb from '../../../datastore/api/generated/etcdserverpb/rpc.ts';
import { Rpc } from '../../robustness/shared/rpc.ts';
import { Puts, repeatCalls, watch } from '../calls.ts';

/** These three can be divided evenly among 1 to 5 replicas. */
const CONNECTIONS = 60;
const CLIENTS = 1_200;
const WATCHERS_PER_KEY = 1_200;
const WATCHED_KEYS = 10;
const VALUE_BYTES = 256;

interface OpenClient {
  close(): void;
}

export interface Workload {
  readonly name: string;
  readonly description: string;
  /** @param served called with the latency of each completed request, and how many operations it counts as */
  start(
    endpoints: readonly string[],
    served: (latencyMs: number, operations: number) => void,
  ): Promise<OpenClient[]>;
}

/** @param request the message that a client sends again and again */
const calls =
  (method: string, request: (client: number) => Uint8Array): Workload['start'] =>
  (endpoints, served) => {
    const clients = CLIENTS / CONNECTIONS;
    return Promise.all(
      Array.from({ length: CONNECTIONS }, (_, connection) =>
        repeatCalls(
          endpoints[connection % endpoints.length]!,
          `/etcdserverpb.KV/${method}`,
          Array.from({ length: clients }, (_, i) => request(connection * clients + i)),
          (latencyMs) => served(latencyMs, 1),
        ),
      ),
    );
  };

const reads =
  (serializable: boolean): Workload['start'] =>
  async (endpoints, served) => {
    const rpc = new Rpc(endpoints[0]!);
    await rpc.put('/read', 'x'.repeat(VALUE_BYTES));
    rpc.close();
    const request = pb.RangeRequest.fromPartial({ key: Buffer.from('/read'), serializable });
    return calls('Range', () => pb.RangeRequest.encode(request).finish())(endpoints, served);
  };

const writes = calls('Put', (client) =>
  pb.PutRequest.encode(
    pb.PutRequest.fromPartial({
      key: Buffer.from(`/write/${client}`),
      value: Buffer.alloc(VALUE_BYTES, 'x'),
    }),
  ).finish(),
);

const watches: Workload['start'] = async (endpoints, served) => {
  const clients: OpenClient[] = [];
  for (let i = 0; i < WATCHED_KEYS; i++) {
    const key = `/watch/${i}`;
    const puts = await Puts.open(endpoints[i % endpoints.length]!, VALUE_BYTES, () => {});
    let messages = 0;
    let putAtMs: number | null = null;
    // The first message for each watcher confirms the watch. Each further one has one event.
    const received = (): void => {
      if (++messages % WATCHERS_PER_KEY !== 0) return;
      if (putAtMs !== null) served(performance.now() - putAtMs, WATCHERS_PER_KEY);
      putAtMs = performance.now();
      puts.put(key, String(messages));
    };
    clients.push(puts);
    for (const endpoint of endpoints)
      clients.push(await watch(endpoint, key, '', received, WATCHERS_PER_KEY / endpoints.length));
  }
  return clients;
};

export const WRITES: Workload = {
  name: 'Writes',
  description: `Each of ${CLIENTS} clients overwrites its own key with ${VALUE_BYTES} B.`,
  start: writes,
};

export const LINEARIZABLE_READS: Workload = {
  name: 'Linearizable reads',
  description: 'The same, but each replica first asks the others for their latest writes.',
  start: reads(false),
};

export const WATCH_EVENTS: Workload = {
  name: 'Watch events',
  description:
    `${WATCHED_KEYS} keys have ${WATCHERS_PER_KEY} watchers each. ` +
    'The latency is that from a put until its last event; then the next put follows.',
  start: watches,
};

export const workloads: readonly Workload[] = [
  {
    name: 'Serializable reads',
    description: `${CLIENTS} clients on ${CONNECTIONS} connections read a value of ${VALUE_BYTES} B.`,
    start: reads(true),
  },
  LINEARIZABLE_READS,
  WATCH_EVENTS,
  WRITES,
];
