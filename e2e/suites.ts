/** The end-to-end suites. */
import { longSuites } from './long-suites.ts';
import { suite, type Suite } from './suite.ts';

/**
 * Each lane runs its suites in this order. Those that fail fast come first. Suites that run at the same time
 * only share the machine: they choose free ports, have their own directories, and each real cluster has its
 * own namespaces, networks and cgroups (hack/cluster).
 */
export const suites: readonly Suite[] = [
  suite('helpers', 'Unit tests of the helpers of these suites', ['--test', 'e2e/**/*.test.ts'], 3),
  suite(
    'robustness/partitions',
    'Network faults and SIGKILL: no acknowledged write or event is lost, and the replicas converge',
    ['e2e/robustness/partitions/main.ts', '--seconds', '45', '--seed', '1'],
    12,
    { lane: 'second' },
  ),
  suite(
    'compatibility/common',
    "etcd's own black-box tests, for the features that EdgeStore has",
    [
      'e2e/compatibility/common/main.ts',
      '--run',
      // Those that fail for a known reason only run in compatibility/common-long.
      '^Test(Alarm|Auth(Alarm|Enable|Lease|Members|Role|Txn)|EndpointHealth|EndpointStatus|' +
        'HashKVWithNoAuth|KV(Delete|Put|Get$|GetStream)|LeaseGrant|MemberList|Role|Status$|Txn|Watch)',
    ],
    15,
    // Most of these tests allow 10 s, including the start of three replicas.
    { tools: ['etcd', 'etcd-suite'], lane: 'alone' },
  ),
  suite(
    'compatibility/differential',
    'The same random requests to etcd and EdgeStore give the same responses and events',
    ['e2e/compatibility/differential/main.ts', '--seed', '1', '--seeds', '1', '--ops', '10000'],
    8,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/certificates',
    'etcd and EdgeStore accept the same certificates and files: at each port, and as clients',
    ['e2e/compatibility/certificates/main.ts'],
    6,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/chains',
    "The verifier of certificates agrees with Go's crypto/x509 on 5,000 generated chains",
    ['e2e/compatibility/chains/main.ts'],
    12,
  ),
  suite(
    'compatibility/gateway',
    'The JSON gateways of etcd and EdgeStore give the same answers, over HTTP and WebSockets',
    ['e2e/compatibility/gateway/main.ts'],
    3,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/startup',
    'The same flags, variables and config files start etcd and EdgeStore, with the same meaning',
    ['e2e/compatibility/startup/main.ts'],
    8,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/snapshot',
    'Keys and leases move between etcd and EdgeStore: snapshots both ways, import, data directories',
    ['e2e/compatibility/snapshot/main.ts', '--keys', '500'],
    6,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/users',
    'Users and roles: responses as those of etcd, and changes that replicas make apart',
    ['e2e/compatibility/users/main.ts'],
    4,
    { tools: ['etcd'] },
  ),
  suite(
    'compatibility/http2',
    'h2spec, the conformance tests for HTTP/2 and HPACK',
    ['e2e/compatibility/http2/main.ts'],
    4,
    { tools: ['http2'] },
  ),
  suite(
    'kubernetes/corpus',
    'The codecs encode objects of every kind to the same bytes as a real apiserver',
    ['e2e/kubernetes/corpus/main.ts'],
    4,
    { tools: ['k8s'] },
  ),
  suite(
    'kubernetes/failover',
    'An apiserver moves to other replicas, and every informer equals a new list',
    ['e2e/kubernetes/failover/main.ts', '--interval', '5', '--pods', '100'],
    8,
    { tools: ['k8s', 'kwok'], lane: 'second' },
  ),
  suite(
    'kubernetes/merge',
    'Two apiservers edit the same objects during a partition, with all pairs of edits',
    ['e2e/kubernetes/merge/main.ts'],
    6,
    { tools: ['k8s', 'kwok'] },
  ),
  suite(
    'kubernetes/validity',
    'An apiserver accepts the merges of generated edits, for every kind that merges by field',
    ['e2e/kubernetes/validity/main.ts', '--seed', '1'],
    4,
    { tools: ['k8s'] },
  ),
  suite(
    'kubernetes/workloads',
    'A reconnection ends no needed pod, drops no endpoint, runs nothing twice and releases no volume',
    [
      'e2e/kubernetes/workloads/main.ts',
      '--case',
      'scale-down,untouched,cron-job,same-claim,stateful-set,same-manifests,work-after-heal',
    ],
    6,
    { tools: ['k8s'] },
  ),
  suite(
    'kubernetes/partition',
    'Two cells with their own controllers during a long partition: never too few pods, then exactly as many',
    ['e2e/kubernetes/partition/main.ts'],
    8,
    { tools: ['k8s', 'kwok'] },
  ),
  suite(
    'robustness/bad-input',
    'Invalid requests, flags and data directories: clear errors, and no lost data',
    ['e2e/robustness/bad-input/main.ts'],
    5,
  ),
  suite(
    'robustness/limits',
    'Input beyond each limit of docs/limits.md is refused at once, by a replica with a small heap',
    ['e2e/robustness/limits/main.ts'],
    6,
    { lane: 'second' },
  ),
  suite(
    'robustness/flood',
    'kube-apiserver stays ready beside a client that floods its replica',
    ['e2e/robustness/flood/main.ts', '--seconds', '10'],
    5,
    { tools: ['k8s'], lane: 'alone' },
  ),
  suite(
    'robustness/backup',
    'Backups in a real S3 server: interrupted uploads, wrong credentials, retention, damaged files',
    ['e2e/robustness/backup/main.ts'],
    6,
    { tools: ['s3'] },
  ),
  suite(
    'robustness/endpoints',
    'A client that uses three replicas in turn sees its own writes, also while one is frozen',
    ['e2e/robustness/endpoints/main.ts'],
    3,
    { lane: 'alone' },
  ),
  suite(
    'robustness/merge-tables',
    'Custom merge tables, and replicas with different tables',
    ['e2e/robustness/merge-tables/main.ts'],
    4,
  ),
  suite(
    'ui',
    'The page of edgestore ui in Chromium: a merge, alarms, secrets, and a hub with 1,000 sites',
    ['e2e/ui/main.ts'],
    6,
    { debian: ['browser'] },
  ),
  suite(
    'install/npm',
    'The npm package, packed and from a git URL: all commands run, and a kube-apiserver on its store',
    ['e2e/install/main.ts'],
    10,
    { tools: ['k8s', 's3'] },
  ),
  suite(
    'group/clients',
    'Counters, locks and watches through any member of a group whose primary is stopped, killed and paused',
    ['e2e/group/clients.ts'],
    5,
    { tools: ['etcd'], lane: 'second' },
  ),
  suite(
    'group/apiserver',
    'One kube-apiserver with three --etcd-servers loses no update and no event',
    ['e2e/group/apiservers.ts'],
    5,
    { tools: ['k8s'] },
  ),
  suite(
    'robustness/rolling-upgrade',
    'Upgrades from each release keep data, history and merges, with a site offline',
    ['e2e/robustness/upgrade/rolling.ts'],
    6,
    { lane: 'second' },
  ),
  suite(
    'robustness/kept-deletions',
    'A replica with a small heap keeps deletions up to its limit, and survives the return of the member',
    ['e2e/robustness/kept-deletions/main.ts'],
    6,
  ),
  suite(
    'robustness/srv',
    'Replicas that find each other with DNS SRV records',
    ['e2e/robustness/srv/main.ts'],
    6,
    { tools: ['cluster'] },
  ),
  suite(
    'robustness/kill9',
    'SIGKILL under load: no acknowledged write is lost, and watchers resume without gaps',
    ['e2e/robustness/kill9/main.ts', '--kills', '20', '--seed', '1'],
    8,
  ),
  suite(
    'docs/guides',
    'Every command and file of the guides to cells, federation and moving from etcd',
    ['e2e/guides/main.ts'],
    10,
    {
      tools: ['etcd', 'k8s', 'kubeadm', 'kwok'],
      debian: ['systemd'],
      root: true,
      lane: 'second',
    },
  ),
  suite(
    'operator/apiserver',
    'The operator with a real apiserver: the CRD, two operators, permissions, 30 EdgeStores',
    ['e2e/operator/apiserver/main.ts', '--edgestores', '30'],
    12,
    { tools: ['k8s', 'kwok'] },
  ),
  suite(
    'fleet/apps',
    'Helm and kubectl at the hub deliver an unchanged chart: hooks, rights, an undo, pruning and deletions',
    ['e2e/fleet/apps.ts'],
    8,
    { tools: ['etcd', 'k8s', 'helm'] },
  ),
  suite(
    'operator/chart',
    'The chart: rendered objects, installation, upgrade and uninstall',
    ['e2e/operator/chart/main.ts'],
    6,
    { tools: ['helm', 'k8s', 'checks'] },
  ),
  suite(
    'operator/minimal',
    'First steps on a real cluster: helm install, the minimal sample, backup and restore, helm test, scaling',
    ['e2e/operator/minimal/main.ts'],
    15,
    {
      tools: ['etcd', 'k8s', 'kubelet', 'cluster', 'helm', 'kwok', 's3'],
      debian: ['containers'],
      root: true,
    },
  ),
  suite(
    'operator/monitoring',
    'Every expression of the dashboards and alerts returns a value in a real Prometheus',
    ['e2e/operator/monitoring/main.ts'],
    6,
    { tools: ['k8s', 'checks'], lane: 'second' },
  ),
  ...longSuites,
];

/** What `--smoke` runs: each part of the product once, without root and with few programs to build. */
export const smokeSuites: readonly string[] = [
  'compatibility/differential',
  'compatibility/gateway',
  'compatibility/users',
  'kubernetes/merge',
  'kubernetes/partition',
  'robustness/bad-input',
  'robustness/endpoints',
  'robustness/kill9',
  'operator/apiserver',
];
