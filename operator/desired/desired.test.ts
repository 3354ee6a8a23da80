import { describe, expect, test } from '@jest/globals';
import { edgestore } from '../testing.ts';
import { replicaArguments } from './arguments.ts';
import { autoscaler } from './autoscaler.ts';
import { certManagerCertificate, hostNames } from './certificate.ts';
import { peersConfigMap } from './config-map.ts';
import { dependents, prerequisites } from './desired.ts';
import { networkPolicy } from './network-policy.ts';
import { statefulSet, templateHash, type StatefulSetInput } from './stateful-set.ts';

const input = (more: Partial<StatefulSetInput> = {}): StatefulSetInput => ({
  store: edgestore(),
  replicas: 3,
  partition: 256,
  image: 'i:1',
  imagePullPolicy: '',
  clusterDomain: 'cluster.local',
  claimSize: '1Gi',
  token: 't',
  keepsQuota: false,
  arbitraryUserIds: false,
  ipv6: false,
  ...more,
});
const operator = {
  namespace: 'system',
  labels: { 'app.kubernetes.io/name': 'edgestore-operator', 'app.kubernetes.io/instance': 'rel' },
};
const dig = (object: unknown, ...path: (string | number)[]): unknown =>
  path.reduce<unknown>((at, key) => (at as Record<string, unknown> | undefined)?.[key], object);
const federation = {
  token: 'token-of-all',
  founder: false,
  peers: [{ name: 'north-0', url: 'https://north-0.example:2380' }],
  advertisePeerURL: 'https://{pod}.south.example:2380',
};

describe('the StatefulSet', () => {
  const { object } = statefulSet(input());
  const pod = dig(object, 'spec', 'template', 'spec');
  test('meets the Pod Security Standard "restricted"', () => {
    expect(dig(pod, 'securityContext')).toMatchObject({
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
    });
    expect(dig(pod, 'containers', 0, 'securityContext')).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      runAsNonRoot: true,
      capabilities: { drop: ['ALL'] },
    });
    expect(pod).toMatchObject({ automountServiceAccountToken: false, enableServiceLinks: false });
  });
  test('has resource requests, which an autoscaler needs', () =>
    expect(dig(pod, 'containers', 0, 'resources', 'requests', 'cpu')).toBe('100m'));
  test('has probes that need no certificate', () =>
    expect(dig(pod, 'containers', 0, 'readinessProbe', 'httpGet')).toEqual({
      path: '/readyz',
      port: 'metrics',
      scheme: 'HTTP',
    }));
  test('shows in the pod status why a replica has refused to start', () =>
    expect(dig(pod, 'containers', 0, 'terminationMessagePolicy')).toBe('FallbackToLogsOnError'));
  test('replicas, partition and volume size are not part of the template hash', () => {
    const hash = templateHash(input());
    expect(templateHash(input({ replicas: 5, partition: 2, claimSize: '9Gi' }))).toBe(hash);
    expect(templateHash(input({ image: 'i:2' }))).not.toBe(hash);
  });
  test('retains the volumes by default', () => {
    expect(dig(object, 'spec', 'persistentVolumeClaimRetentionPolicy')).toEqual({
      whenDeleted: 'Retain',
      whenScaled: 'Retain',
    });
  });
  test('a topology spread constraint without labelSelector applies to the replicas', () => {
    const store = edgestore({
      topologySpreadConstraints: [{ maxSkew: 1, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule' }],
    });
    expect(
      dig(statefulSet(input({ store })).object, 'spec', 'template', 'spec', 'topologySpreadConstraints', 0),
    ).toMatchObject({
      topologyKey: 'zone',
      labelSelector: { matchLabels: { 'app.kubernetes.io/instance': 'shop' } },
    });
  });
});

describe('options of the pods', () => {
  const podOf = (more: Partial<StatefulSetInput>): unknown =>
    dig(statefulSet(input(more)).object, 'spec', 'template', 'spec');
  test.each([
    [undefined, '128Mi'],
    ['128Mi', '128Mi'],
    ['256Mi', '256Mi'],
    ['1Gi', '128Mi'],
  ])(
    'without spec.resources, pods that request %s of memory then request %s',
    (liveMemoryRequest, memory) => {
      const pod = dig(statefulSet(input({ liveMemoryRequest })).object, 'spec', 'template', 'spec');
      expect(dig(pod, 'containers', 0, 'resources')).toEqual({ requests: { cpu: '100m', memory } });
    },
  );
  test('spec.podTemplate is merged in, but cannot change the labels that select the pods', () => {
    const store = edgestore({
      podTemplate: {
        metadata: { labels: { 'app.kubernetes.io/name': 'x', a: 'b' }, annotations: { c: 'd' } },
        spec: {
          containers: [{ name: 'edgestore', env: [{ name: 'TZ', value: 'UTC' }] }, { name: 'sidecar' }],
        },
      },
    });
    const template = dig(statefulSet(input({ store })).object, 'spec', 'template');
    expect(dig(template, 'metadata')).toMatchObject({
      labels: { 'app.kubernetes.io/name': 'edgestore', a: 'b' },
      annotations: { c: 'd' },
    });
    expect(dig(template, 'spec', 'containers', 0, 'env')).toContainEqual({ name: 'TZ', value: 'UTC' });
    expect(dig(template, 'spec', 'containers', 1)).toEqual({ name: 'sidecar' });
  });
  test('the platform can choose the user IDs', () => {
    expect(dig(podOf({ arbitraryUserIds: true }), 'securityContext')).toEqual({
      runAsNonRoot: true,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    });
  });
  test('replicas listen on IPv6 addresses if the cluster or their Services have them', () => {
    const { service } = edgestore().spec;
    const dualStack = edgestore({ service: { ...service, ipFamilies: ['IPv4', 'IPv6'] } });
    for (const more of [{ ipv6: true }, { store: dualStack }]) {
      const container = dig(podOf(more), 'containers', 0);
      expect(dig(container, 'args')).toContain('--listen-peer-urls=https://[::]:2380');
      expect(dig(container, 'env')).toContainEqual({
        name: 'EDGESTORE_LISTEN_ADMIN_URLS',
        value: 'https://[::]:2382',
      });
    }
  });
});

describe('the command line', () => {
  test("differs between replicas only in the pod's name", () => {
    const args = replicaArguments(edgestore({ slotBase: 64 }), 'cluster.local', '/d', 't');
    expect(args).toContain(
      '--initial-cluster=$(CLUSTER_PEERS),$(POD_NAME)=' +
        'https://$(POD_NAME).shop-headless.edge.svc.cluster.local:2380',
    );
    expect(args).toEqual(
      expect.arrayContaining([
        '--founder=shop-0',
        '--strided-revisions',
        '--slot-base=64',
        '--flush-timeout=40s',
        '--peer-client-cert-auth',
      ]),
    );
  });
  test('requires client certificates only with clientCertAuth', () => {
    const args = (clientCertAuth: boolean) =>
      replicaArguments(
        edgestore({
          tls: { client: { source: 'SelfSigned', clientCertAuth }, peer: { source: 'SelfSigned' } },
        }),
        'cluster.local',
        '/d',
        't',
      ).filter((arg) => /^--(trusted-ca-file|client-cert-auth)/.test(arg));
    expect([args(false), args(true)]).toEqual([
      [],
      ['--trusted-ca-file=/etc/edgestore/client/ca.crt', '--client-cert-auth'],
    ]);
  });
  test('limits the age of connections only if configured', () => {
    const args = (spec: Parameters<typeof edgestore>[0]) =>
      replicaArguments(edgestore(spec), 'cluster.local', '/d', 't').filter((arg) =>
        arg.startsWith('--max-connection-age'),
      );
    expect([args({}), args({ maxConnectionAge: '5m' })]).toEqual([[], ['--max-connection-age=5m']]);
  });
  test('sets a quota that the volume can hold', () => {
    const quota = (spec: Parameters<typeof edgestore>[0]) =>
      replicaArguments(edgestore(spec), 'cluster.local', '/d', 't').filter((arg) =>
        arg.startsWith('--quota'),
      );
    const storage = { size: '1Gi', retention: 'Retain' } as const;
    expect(quota({ storage })).toEqual([`--quota-backend-bytes=${Math.floor(2 ** 30 / 3)}`]);
    expect(quota({ storage: { ...storage, size: '100Gi' } })).toEqual([`--quota-backend-bytes=${2 ** 31}`]);
    expect(quota({ storage, quota: '512Mi' })).toEqual([`--quota-backend-bytes=${2 ** 29}`]);
  });
  test('keeps the quota of replicas that run without the flag', () => {
    const quota = (spec: Parameters<typeof edgestore>[0]) =>
      replicaArguments(edgestore(spec), 'cluster.local', '/d', 't', true).filter((arg) =>
        arg.startsWith('--quota'),
      );
    expect([quota({}), quota({ quota: '512Mi' })]).toEqual([[], [`--quota-backend-bytes=${2 ** 29}`]]);
  });
  test('has no founder in an EdgeStore that joins a federation', () => {
    const args = replicaArguments(edgestore({ federation }), 'cluster.local', '/d', 't');
    expect(args.some((arg) => arg.startsWith('--founder'))).toBe(false);
    expect(args).toContain('--initial-advertise-peer-urls=https://$(POD_NAME).south.example:2380');
  });
});

describe('the members that a joining replica contacts', () => {
  const data = (clusterExists: boolean, replicas: number, store = edgestore()) =>
    peersConfigMap(store, clusterExists, replicas, 'cluster.local').object['data'] as {
      state: string;
      peers: string;
    };
  test('none for the first replica', () => expect(data(false, 1)).toEqual({ state: 'new', peers: '' }));
  test('the existing replicas once the cluster exists', () =>
    expect(data(true, 2)).toEqual({
      state: 'existing',
      peers:
        'shop-0=https://shop-0.shop-headless.edge.svc.cluster.local:2380,' +
        'shop-1=https://shop-1.shop-headless.edge.svc.cluster.local:2380',
    }));
  test('at most 8', () => expect(data(true, 64).peers.split(',')).toHaveLength(8));
  test('replicas of other clusters in a federation', () =>
    expect(data(false, 1, edgestore({ federation }))).toEqual({
      state: 'existing',
      peers: 'north-0=https://north-0.example:2380',
    }));
});

describe('other objects', () => {
  const kindsOf = (objects: readonly { resource: { kind: string } }[]): string[] =>
    objects.map(({ resource }) => resource.kind);
  test('prerequisites of the pods', () =>
    expect(kindsOf(prerequisites(edgestore(), false, 1, 'cluster.local', operator))).toEqual([
      'ConfigMap',
      'Service',
      'Service',
      'NetworkPolicy',
      'PodDisruptionBudget',
    ]));
  test('one Service for each replica', () =>
    expect(dependents(edgestore(), 2).map(({ object }) => object.metadata.name)).toEqual([
      'shop-0',
      'shop-1',
    ]));
  test('Services of single replicas for other clusters', () => {
    const { service } = edgestore().spec;
    const [made] = dependents(
      edgestore({
        service: {
          ...service,
          perReplicaType: 'LoadBalancer',
          perReplicaPeerPort: true,
          perReplicaAnnotations: { host: '{pod}.example.com' },
          loadBalancerClass: 'c',
          loadBalancerSourceRanges: ['192.0.2.0/24'],
        },
      }),
      1,
    );
    expect(made?.object).toMatchObject({
      metadata: { annotations: { host: 'shop-0.example.com' } },
      spec: {
        type: 'LoadBalancer',
        loadBalancerClass: 'c',
        loadBalancerSourceRanges: ['192.0.2.0/24'],
        ports: [{ port: 2379 }, { port: 2380 }],
      },
    });
  });
  test('common labels and annotations', () => {
    const store = edgestore({ commonLabels: { team: 'a' }, commonAnnotations: { note: 'b' } });
    for (const { object } of [statefulSet(input({ store })), ...prerequisites(store, true, 1, 'c', operator)])
      expect(object.metadata).toMatchObject({ labels: { team: 'a' }, annotations: { note: 'b' } });
    expect(templateHash(input({ store }))).toBe(templateHash(input()));
  });
  test('the autoscaler scales the EdgeStore instead of the StatefulSet', () => {
    expect(autoscaler(edgestore())).toBeNull();
    const made = autoscaler(edgestore({ autoscaling: { minReplicas: 2, maxReplicas: 5 } }))?.object;
    expect(dig(made, 'spec', 'scaleTargetRef')).toEqual({
      apiVersion: 'edgestore.dev/v1alpha1',
      kind: 'EdgeStore',
      name: 'shop',
    });
    expect(dig(made, 'spec', 'metrics', 0, 'resource', 'target')).toEqual({
      type: 'Utilization',
      averageUtilization: 70,
    });
    expect(dig(made, 'spec', 'behavior', 'scaleDown')).toMatchObject({
      stabilizationWindowSeconds: 300,
      policies: [{ type: 'Pods', value: 1, periodSeconds: 60 }],
    });
    const custom = autoscaler(
      edgestore({ autoscaling: { minReplicas: 2, maxReplicas: 5, metrics: [{ type: 'Pods' }] } }),
    )?.object;
    expect(dig(custom, 'spec', 'metrics')).toEqual([{ type: 'Pods' }]);
  });
  test('certificates are valid for every replica and, on the client port, for the Services', () => {
    expect(hostNames(edgestore(), 'peer', 'cluster.local')).toContain(
      '*.shop-headless.edge.svc.cluster.local',
    );
    expect(hostNames(edgestore(), 'peer', 'cluster.local')).not.toContain('shop-client');
    expect(hostNames(edgestore(), 'client', 'cluster.local')).toEqual(
      expect.arrayContaining([
        'localhost',
        ...['shop-primary', 'shop-client', 'shop-2'].flatMap((name) =>
          ['', '.edge', '.edge.svc', '.edge.svc.cluster.local'].map((suffix) => name + suffix),
        ),
      ]),
    );
    expect(certManagerCertificate(edgestore(), 'peer', 'cluster.local')).toBeNull();
  });
  const ingress = (spec: Parameters<typeof edgestore>[0]) =>
    new Map(
      (
        dig(networkPolicy(edgestore(spec), operator)?.object, 'spec', 'ingress') as {
          ports: { port: string | number }[];
          from?: unknown[];
        }[]
      ).map(({ ports, from }) => [ports[0]?.port, from]),
    );
  const { networkPolicy: byDefault } = edgestore().spec;
  test('by default, only replicas reach the peer port and only the operator reaches the admin port', () => {
    const rules = ingress({});
    expect([...rules].map(([port, from]) => [port, from?.length])).toEqual([
      ['peer', 1],
      ['client', undefined],
      [2382, 2],
      ['metrics', undefined],
    ]);
    expect(
      networkPolicy(edgestore({ networkPolicy: { ...byDefault, enabled: false } }), operator),
    ).toBeNull();
  });
  test('a pod with the labels of the operator in another namespace does not pass the NetworkPolicy', () => {
    const ofOperator = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'system' } },
      podSelector: { matchLabels: operator.labels },
    };
    const rules = ingress({ networkPolicy: { ...byDefault, clientFrom: [{ podSelector: {} }] } });
    expect(rules.get(2382)).toEqual([
      ofOperator,
      {
        podSelector: {
          matchLabels: { 'app.kubernetes.io/name': 'edgestore-backup', 'app.kubernetes.io/instance': 'shop' },
        },
      },
    ]);
    expect(rules.get('client')).toHaveLength(3);
    expect(rules.get('client')).toContainEqual(ofOperator);
  });
  test('in a federation, replicas of other clusters reach the peer port', () => {
    expect(ingress({ federation }).get('peer')).toBeUndefined();
    const peerFrom = [{ ipBlock: { cidr: '192.0.2.0/24' } }];
    expect(ingress({ federation, networkPolicy: { ...byDefault, peerFrom } }).get('peer')).toHaveLength(2);
  });
});

describe('defaults', () => {
  const podOf = (store: ReturnType<typeof edgestore>) =>
    dig(statefulSet(input({ store })).object, 'spec', 'template', 'spec', 'containers', 0);
  test('clients use TLS', () => {
    expect(dig(podOf(edgestore()), 'args')).toContain('--listen-client-urls=https://0.0.0.0:2379');
    expect(dig(podOf(edgestore()), 'env')).toContainEqual({
      name: 'ETCDCTL_CACERT',
      value: '/etc/edgestore/client/ca.crt',
    });
  });
  test('an EdgeStore of the version before keeps plain HTTP and has no NetworkPolicy', () => {
    // The apiserver has stored the defaults of that version with the object.
    const store = edgestore({
      tls: { client: { source: 'None', clientCertAuth: false }, peer: { source: 'SelfSigned' } },
      networkPolicy: { enabled: false },
    });
    expect(dig(podOf(store), 'args')).toContain('--listen-client-urls=http://0.0.0.0:2379');
    expect(networkPolicy(store, operator)).toBeNull();
  });
  test('replicas without TLS between them start without a proof of membership', () => {
    const peer = (source: 'None' | 'SelfSigned') =>
      dig(podOf(edgestore({ tls: { ...edgestore().spec.tls, peer: { source } } })), 'env');
    const insecure = { name: 'EDGESTORE_PEER_INSECURE', value: 'true' };
    expect(peer('None')).toContainEqual(insecure);
    expect(peer('SelfSigned')).not.toContainEqual(insecure);
    // The apiserver rejects duplicates in a server-side apply.
    for (const source of ['None', 'SelfSigned'] as const) {
      const names = (peer(source) as { name: string }[]).map(({ name }) => name);
      expect(new Set(names).size).toBe(names.length);
    }
  });
  test('an old image in spec.image gets no flags that it would reject', () => {
    expect(String(dig(podOf(edgestore()), 'args'))).not.toMatch(/admin|recover-from-peers|peer-insecure/);
    expect(dig(podOf(edgestore()), 'env')).toEqual(
      expect.arrayContaining([
        { name: 'EDGESTORE_LISTEN_ADMIN_URLS', value: 'https://0.0.0.0:2382' },
        { name: 'EDGESTORE_ADMIN_TOKEN_FILE', value: '/etc/edgestore/admin/token' },
        { name: 'EDGESTORE_RECOVER_FROM_PEERS', value: 'true' },
      ]),
    );
  });
});

test('replicas in a fleet get the hub and the token, and start without its Secret', () => {
  const store = edgestore({ fleet: { hub: 'wss://hub.example:2390', tokenSecretName: 'join' } });
  const pod = dig(statefulSet(input({ store })).object, 'spec', 'template', 'spec');
  expect(dig(pod, 'containers', 0, 'env')).toEqual(
    expect.arrayContaining([
      { name: 'EDGESTORE_FLEET_HUB', value: 'wss://hub.example:2390' },
      { name: 'EDGESTORE_FLEET_TOKEN_FILE', value: '/etc/edgestore/fleet/token' },
    ]),
  );
  const [name, mountPath] = ['fleet-token', '/etc/edgestore/fleet'];
  expect(dig(pod, 'containers', 0, 'volumeMounts')).toContainEqual({ name, mountPath, readOnly: true });
  const secret = { secretName: 'join', defaultMode: 0o440, optional: true };
  expect(dig(pod, 'volumes')).toContainEqual({ name, secret });
  expect(JSON.stringify(statefulSet(input()))).not.toMatch(/fleet/i);
});

test('replicas in a fleet get their name, and a kubeconfig that may come later', () => {
  const apiserver = { kubeconfigSecretName: 'admin', logs: true, sendEncrypted: false };
  const store = edgestore({
    fleet: { hub: 'wss://hub.example', tokenSecretName: 'join', site: 'berlin', apiserver },
  });
  const pod = dig(statefulSet(input({ store })).object, 'spec', 'template', 'spec');
  expect(
    dig(pod, 'containers', 0, 'env')
      .filter(({ name }) => name.includes('FLEET'))
      .slice(2),
  ).toEqual([
    { name: 'EDGESTORE_FLEET_SITE', value: 'berlin' },
    { name: 'EDGESTORE_FLEET_KUBECONFIG', value: '/etc/edgestore/fleet-apiserver/kubeconfig' },
    { name: 'EDGESTORE_FLEET_LOGS', value: 'true' },
  ]);
  const [name, mountPath] = ['fleet-kubeconfig', '/etc/edgestore/fleet-apiserver'];
  expect(dig(pod, 'containers', 0, 'volumeMounts')).toContainEqual({ name, mountPath, readOnly: true });
  expect(dig(pod, 'volumes')).toContainEqual({
    name,
    secret: { secretName: 'admin', defaultMode: 0o440, optional: true },
  });
});

test('a deleted pod goes on serving while it leaves the Services, unless spec.podTemplate rules that out', () => {
  const stopping = (spec: object): unknown[] => {
    const { object } = statefulSet(input({ store: edgestore({ podTemplate: { spec } }) }));
    const pod = dig(object, 'spec', 'template', 'spec');
    return [dig(pod, 'containers', 0, 'lifecycle', 'preStop'), dig(pod, 'terminationGracePeriodSeconds')];
  };
  expect(stopping({})).toEqual([{ sleep: { seconds: 3 } }, 63]);
  const preStop = { exec: { command: ['edgestore', 'drain'] } };
  expect(stopping({ containers: [{ name: 'edgestore', lifecycle: { preStop } }] })).toEqual([preStop, 60]);
  expect(stopping({ terminationGracePeriodSeconds: 2 })).toEqual([undefined, 2]);
});
