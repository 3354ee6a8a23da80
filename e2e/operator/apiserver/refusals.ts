/**
 * EdgeStores that a real apiserver must refuse, each with a part of the error, and others that it must
 * accept.
 */

export interface Refusal {
  readonly name: string;
  readonly spec: object;
  /** The specification before the change. Without it, the EdgeStore is created with `spec`. */
  readonly before?: object;
  readonly metadata?: object;
  readonly error: string;
}

const federation = {
  token: 'token-of-all',
  founder: false,
  peers: [{ name: 'n-0', url: 'https://n-0.example:2380' }],
  advertisePeerURL: 'https://{pod}.s.example:2380',
};
const secretTls = { peer: { source: 'Secret', secretName: 's' } };
const witness = { endpoints: ['https://w:2379'], key: '/k' };

export const refusals: readonly Refusal[] = [
  // Validation rules of the CRD.
  { name: 'a renamed group', before: { group: 'a' }, spec: { group: 'b' }, error: 'group cannot be renamed' },
  { name: 'a quorum without a group', spec: { withoutQuorum: 'stop' }, error: 'withoutQuorum needs group' },
  { name: 'voters without a group', spec: { voters: 3 }, error: 'voters needs group' },
  { name: 'a witness without a group', spec: { witness }, error: 'witness needs group' },
  ...(
    [
      [{ withoutQuorum: 'continue' }, 'withoutQuorum must be stop'],
      [{ voters: 3 }, 'voters must be 2'],
      [{ writeAcks: 2 }, 'writeAcks must be 1'],
      [{ replicas: 1 }, 'at least two replicas'],
      [{ extraArgs: ['--witness-key=/other'] }, 'no --witness flags'],
      [{ witness: {} }, 'either endpoints or hub'],
      [{ witness: { hub: true } }, 'hub needs fleet'],
      [{ witness: { hub: true, key: '/k' } }, 'hub takes neither'],
      [{ witness: { endpoints: witness.endpoints } }, 'endpoints need a key'],
      [{ witness: { ...witness, key: '$(POD_NAME)' } }, 'spec.witness.key'],
      [{ witness: { ...witness, endpoints: ['http://w:2379'], caSecretName: 's' } }, 'need https'],
    ] as const
  ).map(([more, error]) => ({
    name: `a witness with ${JSON.stringify(more)}`,
    spec: { group: 'a', witness, ...more },
    error,
  })),
  { name: 'eight voters', spec: { group: 'a', voters: 8 }, error: 'spec.voters' },
  {
    name: 'a flag that contradicts withoutQuorum',
    spec: { group: 'a', withoutQuorum: 'stop', extraArgs: ['--without-quorum=continue'] },
    error: 'extraArgs must have neither',
  },
  { name: 'a group with a variable in its name', spec: { group: '$(POD_NAME)' }, error: 'spec.group' },
  {
    name: 'a backup without a bucket or a volume',
    spec: { backup: { target: {} } },
    error: 'exactly one of s3 and volume',
  },
  {
    name: 'a prefix outside the volume',
    spec: { backup: { target: { volume: { claimName: 'a', prefix: '../tmp' } } } },
    error: 'spec.backup.target.volume.prefix',
  },
  {
    name: 'a retention of no backups',
    spec: { backup: { target: { volume: { claimName: 'a' } }, retention: { count: 0 } } },
    error: 'spec.backup.retention.count',
  },
  {
    name: 'a restore into an existing EdgeStore',
    before: {},
    spec: { bootstrap: { restore: { backupName: 'a' } } },
    error: 'bootstrap cannot be added after creation',
  },
  {
    name: 'a restore into an EdgeStore that joins a federation',
    spec: { federation, tls: secretTls, slotBase: 64, bootstrap: { restore: { backupName: 'a' } } },
    error: 'only the founder of a federation',
  },
  {
    name: 'minReplicas above maxReplicas',
    spec: { autoscaling: { minReplicas: 5, maxReplicas: 2 } },
    error: 'minReplicas must not exceed maxReplicas',
  },
  {
    name: 'a changed storage class',
    before: { storage: { storageClassName: 'a' } },
    spec: { storage: { storageClassName: 'b' } },
    error: 'storageClassName is immutable',
  },
  {
    name: 'a storage class added later',
    before: {},
    spec: { storage: { storageClassName: 'b' } },
    error: 'storageClassName is immutable',
  },
  {
    name: 'a smaller volume',
    before: { storage: { size: '2Gi' } },
    spec: { storage: { size: '1500Mi' } },
    error: 'size cannot be decreased',
  },
  {
    name: 'changed slots',
    before: { slotBase: 8 },
    spec: { slotBase: 16 },
    error: 'slotBase is immutable',
  },
  {
    name: 'a client certificate from a Secret without a name',
    spec: { tls: { client: { source: 'Secret' } } },
    error: 'secretName is required when source is Secret',
  },
  {
    name: 'a peer certificate from a Secret without a name',
    spec: { tls: { peer: { source: 'Secret' } } },
    error: 'secretName is required when source is Secret',
  },
  {
    name: 'cert-manager without an issuer',
    spec: { tls: { peer: { source: 'CertManager' } } },
    error: 'issuerRef is required when source is CertManager',
  },
  {
    name: 'client certificates without TLS',
    spec: { tls: { client: { source: 'None', clientCertAuth: true } } },
    error: 'clientCertAuth requires TLS',
  },
  {
    name: 'TLS between replicas turned off',
    before: {},
    spec: { tls: { peer: { source: 'None' } } },
    error: 'TLS between replicas cannot be enabled or disabled',
  },
  {
    name: 'federation added later',
    before: { tls: secretTls },
    spec: { federation },
    error: 'federation cannot be added or removed after creation',
  },
  {
    name: 'federation without peers to join',
    spec: { tls: secretTls, federation: { ...federation, peers: [] } },
    error: 'peers is required unless founder is true',
  },
  {
    name: 'federation with certificates that the other clusters do not trust',
    spec: { federation },
    error: 'federation requires certificates that the other clusters trust',
  },
  {
    name: 'writeAcks above the number of replicas',
    spec: { writeAcks: 3, autoscaling: { minReplicas: 2, maxReplicas: 5 } },
    error: 'writeAcks must not exceed autoscaling.minReplicas',
  },
  {
    name: 'writeAcks above replicas',
    spec: { writeAcks: 4, replicas: 3 },
    error: 'writeAcks must not exceed replicas',
  },
  {
    name: 'scaling in below writeAcks',
    before: { writeAcks: 3, replicas: 3 },
    spec: { replicas: 2 },
    error: 'writeAcks must not exceed replicas',
  },
  {
    name: 'an invalid additional name of a certificate',
    spec: { tls: { client: { extraNames: ['https://a.example'] } } },
    error: 'extraNames',
  },
  {
    name: 'a name that is too long',
    spec: {},
    metadata: { name: `a${'b'.repeat(44)}` },
    error: 'the name must have at most 44 characters',
  },
  {
    name: 'a name that is invalid for a Service',
    spec: {},
    metadata: { name: '0-first' },
    error: 'the name must start with a lowercase letter',
  },
  {
    name: 'a name with dots',
    spec: {},
    metadata: { name: 'a.b' },
    error: 'the name must start with a lowercase letter',
  },
  // Invalid values.
  { name: 'replicas -1', spec: { replicas: -1 }, error: 'spec.replicas' },
  { name: 'replicas 0', spec: { replicas: 0 }, error: 'spec.replicas' },
  { name: 'more replicas than slots', spec: { replicas: 65 }, error: 'spec.replicas' },
  { name: 'replicas as text', spec: { replicas: '3' }, error: 'spec.replicas' },
  { name: 'minReplicas 0', spec: { autoscaling: { minReplicas: 0, maxReplicas: 3 } }, error: 'minReplicas' },
  {
    name: 'an autoscaler without maxReplicas',
    spec: { autoscaling: { minReplicas: 1 } },
    error: 'maxReplicas',
  },
  { name: 'slots above the highest one', spec: { slotBase: 193 }, error: 'slotBase' },
  { name: 'an invalid size', spec: { storage: { size: 'much' } }, error: 'storage.size' },
  { name: 'a negative size', spec: { storage: { size: '-1Gi' } }, error: 'storage.size' },
  { name: 'an invalid duration', spec: { drainTimeout: 'soon' }, error: 'drainTimeout' },
  { name: 'an invalid flag', spec: { extraArgs: ['; rm -rf /'] }, error: 'extraArgs' },
  {
    name: 'an unknown certificate source',
    spec: { tls: { client: { source: 'Magic' } } },
    error: 'tls.client.source',
  },
  { name: 'an empty image name', spec: { image: '' }, error: 'image' },
  { name: 'a huge image name', spec: { image: 'x'.repeat(513) }, error: 'image' },
  {
    name: 'a peer URL with a comma',
    spec: {
      tls: secretTls,
      federation: { ...federation, peers: [{ name: 'a', url: 'https://a:1,b=https://b:2' }] },
    },
    error: 'peers',
  },
  { name: 'an invalid retention', spec: { storage: { retention: 'Maybe' } }, error: 'retention' },
  { name: 'spec as a list', spec: [] as unknown as object, error: 'spec' },
];

export const accepted: readonly { readonly name: string; readonly before?: object; readonly spec: object }[] =
  [
    { name: 'an empty spec', spec: {} },
    {
      name: 'a larger volume in another unit',
      before: { storage: { size: '1Gi' } },
      spec: { storage: { size: '1100Mi' } },
    },
    { name: 'a size as a number', spec: { storage: { size: 1_073_741_824 } } },
    {
      name: 'replicas outside the limits of the autoscaler, which the operator then applies',
      spec: { replicas: 9, autoscaling: { minReplicas: 2, maxReplicas: 4 } },
    },
    {
      name: 'another certificate source',
      before: {},
      spec: { tls: { peer: { source: 'Secret', secretName: 's' } } },
    },
    { name: 'federation', spec: { tls: secretTls, federation } },
    {
      name: 'all kinds of resources',
      spec: {
        resources: {
          requests: { cpu: 1, memory: '1e9', 'hugepages-2Mi': '4Mi', 'example.com/device': 1 },
          limits: { cpu: '1000m', memory: '1Gi', 'hugepages-2Mi': '4Mi', 'example.com/device': 1 },
        },
      },
    },
    { name: 'claims', spec: { resources: { claims: [{ name: 'device' }] } } },
    { name: 'a quota above the size of the volume', spec: { quota: '2Gi' } },
    {
      name: 'writeAcks that only a federation can reach',
      spec: { writeAcks: 5, tls: secretTls, federation },
    },
    {
      name: 'changes of the pod template',
      spec: {
        podTemplate: {
          metadata: { labels: { a: 'b' } },
          spec: { containers: [{ name: 'edgestore', env: [{ name: 'A', value: 'b' }] }] },
        },
      },
    },
  ];
