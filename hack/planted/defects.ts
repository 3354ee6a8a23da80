/**
 * Defects that EdgeStore once had, as edits of today's sources. These concern real time, sockets, TLS and
 * manifests; those of replication are planted in datastore/testing/simulation/scenarios.
 */
export interface PlantedDefect {
  readonly name: string;
  readonly file: string;
  readonly edit: readonly [from: string, to: string];
  /** The test that must fail. */
  readonly test: readonly [file: string, name: string];
}

const LARGE_REQUESTS = 'datastore/api/large-requests.test.ts';

export const plantedDefects: readonly PlantedDefect[] = [
  {
    name: 'a large JSON response is encoded at once',
    file: 'datastore/api/services/kv.ts',
    edit: ['!isLarge(result.kvs, result.keysOnly, memory.responseBytesAtOnce)', 'true'],
    test: [LARGE_REQUESTS, 'a large JSON response is written in small parts'],
  },
  {
    name: 'a JSON request is copied for each chunk',
    file: 'datastore/api/gateway/json-splitter.ts',
    edit: ['Math.max(length, 2 * this.#buffer.length)', 'length'],
    test: ['datastore/api/gateway/gateway.test.ts', 'arrives byte by byte'],
  },
  {
    name: 'the time to update an object grows with the square of its fields',
    file: 'datastore/merge/dots.ts',
    edit: ['SCANNED_PATHS_MAX = 32', 'SCANNED_PATHS_MAX = Infinity'],
    test: ['datastore/merge/large-objects.test.ts', 'an update of as many keys as are listed one by one'],
  },
  {
    name: 'all compressed requests of a stream are decoded in one turn',
    file: 'datastore/api/grpc/call.ts',
    edit: ['else this.#postpone(message);', 'else this.#message(message);'],
    test: [LARGE_REQUESTS, 'compressed requests of one stream'],
  },
  {
    name: 'the input of all connections is handled in one turn',
    file: 'datastore/api/turn-budget.ts',
    edit: ['nowMs < this.#atOnceUntilMs && ', ''],
    test: ['datastore/api/turn-budget.test.ts', 'a new client is served ahead'],
  },
  {
    name: 'the response of a transaction has no limit',
    file: 'datastore/txn/evaluation.ts',
    edit: ['= limits.txn_response_bytes', '= Infinity'],
    test: ['datastore/txn/large-requests.test.ts', 'a small request with a huge response'],
  },
  {
    name: 'a large range is read in one turn',
    file: 'datastore/txn/engine.ts',
    edit: ['if (slices === undefined) return this.range(request);', 'return this.range(request);'],
    test: ['datastore/txn/large-requests.test.ts', 'the same as at once, but in slices'],
  },
  {
    name: 'half an HTTP header is waited for without end',
    file: 'datastore/api/grpc/listener.ts',
    edit: ["this.#http.emit('listening');", ''],
    test: [LARGE_REQUESTS, 'half a header'],
  },
  {
    name: "a guide lets the store trust Kubernetes' CA",
    file: 'docs/guides/static-pods.md',
    edit: [
      '--trusted-ca-file /etc/kubernetes/pki/etcd/ca.crt',
      '--trusted-ca-file /etc/kubernetes/pki/ca.crt',
    ],
    test: ['hack/docs.test.ts', 'trust the CA of Kubernetes'],
  },
  {
    name: 'web pages can use the admin API',
    file: 'datastore/server/admin-access.ts',
    edit: ["headers['origin'] !== undefined", 'false'],
    test: ['datastore/server/admin-access.test.ts', 'a web page can neither'],
  },
  {
    name: 'the TLS flags do not reach the peer port',
    file: 'datastore/server/peer-certificates.ts',
    edit: ['minVersion === undefined ?', 'true ?'],
    test: ['datastore/server/peer-certificates.test.ts', 'apply to the peer port'],
  },
  {
    name: "any pod with the operator's labels passes the NetworkPolicy",
    file: 'operator/desired/network-policy.ts',
    edit: ["{ matchLabels: { 'kubernetes.io/metadata.name': operator.namespace } }", '{}'],
    test: ['operator/desired/desired.test.ts', 'labels of the operator in another namespace'],
  },
  {
    name: 'every member sends the reports of all members to all others',
    file: 'datastore/replica/sync/peer-sync.ts',
    edit: ['others === undefined', 'true'],
    test: ['datastore/testing/simulation/traffic.test.ts', 'sends only its own reports'],
  },
];
