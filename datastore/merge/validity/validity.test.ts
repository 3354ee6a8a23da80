/** What may be combined. e2e/kubernetes/validity asks a real kube-apiserver about many more pairs. */
import { describe, expect, test } from '@jest/globals';
import { logId } from '../../base/stamp.ts';
import { defaultMergerOptions, Merger } from '../merger.ts';
import { releasedPolicy } from '../policy/released-policy.ts';
import { changeObject, merge, sample, valueAt, write, type ObjectChanges } from '../testing/changes.ts';

const merger = new Merger();

function mergeSides(base: Uint8Array, here: ObjectChanges, there: ObjectChanges, by = merger) {
  const first = write(by, { log: logId(0, 1), lamport: 1 }, [], base);
  const heads = [here, there].map((changes, i) =>
    write(by, { log: logId(i, 1), lamport: i + 2 }, [first], changeObject(base, changes)),
  );
  const { value, decisions } = merge(by, heads);
  return { value: value!, decisions, later: heads[1]!.value! };
}

const pod = 'spec/template/spec';
const main = `${pod}/containers/[c]`;
const image = (name: string): object => ({ name, image: 'example.test/c:1' });
const text = (kibibytes: number): string => 'x'.repeat(kibibytes * 1024);
const bases: Readonly<Record<string, ObjectChanges>> = {
  'apps/Deployment': {
    'spec/minReadySeconds': 0,
    'spec/progressDeadlineSeconds': 600,
    [pod]: {
      containers: [{ ...image('c'), securityContext: { runAsUser: 1 } }, image('d')],
      volumes: [{ name: 'v', emptyDir: {} }],
    },
  },
  ConfigMap: { immutable: undefined },
};

type Row = readonly [what: string, here: ObjectChanges, there: ObjectChanges, kind?: string];

const contradicting: readonly Row[] = [
  [
    'two ports with one name',
    { [`${main}/ports`]: [{ name: 'web', containerPort: 80 }] },
    { [`${main}/ports`]: [{ name: 'web', containerPort: 81 }] },
  ],
  [
    'privileges without their escalation',
    { [`${main}/securityContext/privileged`]: true },
    { [`${main}/securityContext/allowPrivilegeEscalation`]: false },
  ],
  [
    'a container and an init container with one name',
    { [`${pod}/containers/[+]`]: image('e') },
    { [`${pod}/initContainers`]: [image('e')] },
  ],
  ['ready after the deadline', { 'spec/minReadySeconds': 500 }, { 'spec/progressDeadlineSeconds': 100 }],
  ['root on Windows', { [`${pod}/securityContext/runAsUser`]: 0 }, { [`${pod}/os/name`]: 'windows' }],
  ['too many annotations', { 'metadata/annotations/a': text(130) }, { 'metadata/annotations/b': text(130) }],
  ['more than 1 MiB of data', { 'data/a': text(520) }, { 'data/b': text(520) }, 'ConfigMap'],
];

const independent: readonly Row[] = [
  [
    'ports with different names',
    { [`${main}/ports`]: [{ name: 'web', containerPort: 80 }] },
    { [`${main}/ports`]: [{ name: 'metrics', containerPort: 81 }] },
  ],
  [
    'a capability, and no escalation of privileges',
    { [`${main}/securityContext/capabilities/add`]: ['NET_BIND_SERVICE'] },
    { [`${main}/securityContext/allowPrivilegeEscalation`]: false },
  ],
  ['ready before the deadline', { 'spec/minReadySeconds': 50 }, { 'spec/progressDeadlineSeconds': 100 }],
  [
    'the network of the host, and a new container',
    { [`${pod}/hostNetwork`]: true },
    { [`${pod}/containers/[+]`]: image('e') },
  ],
  [
    'a mount and a request',
    { [`${main}/volumeMounts`]: [{ name: 'v', mountPath: '/v' }] },
    { [`${main}/resources/requests/cpu`]: '1' },
  ],
  ['less than 1 MiB of data', { 'data/a': text(500) }, { 'data/b': text(500) }, 'ConfigMap'],
];

describe.each(['json', 'protobuf'] as const)('in %s', (format) => {
  const baseOf = (kind = 'apps/Deployment'): Uint8Array => changeObject(sample(kind, format)!, bases[kind]!);

  test.each(contradicting.map((row) => ({ row })))(
    'the later write wins: $row.0',
    ({ row: [, here, there, kind] }) => {
      const { value, decisions, later } = mergeSides(baseOf(kind), here, there);
      // The generation rises, because the spec of the other side changes.
      const [merged, expected] = [value, later].map((one) => changeObject(one, { 'metadata/generation': 9 }));
      expect(merged).toEqual(expected);
      expect(decisions).toMatchObject([{ rule: 'invalid', loser: { lamport: 2 } }]);
    },
  );

  test.each(independent.map((row) => ({ row })))(
    'both edits stay: $row.0',
    ({ row: [, here, there, kind] }) => {
      const { value, decisions, later } = mergeSides(baseOf(kind), here, there);
      expect(Buffer.compare(value, later)).not.toBe(0);
      expect(decisions).toEqual([]);
    },
  );

  test('the policy of the releases combines what it has always combined', () => {
    const released = new Merger({ ...defaultMergerOptions, policy: releasedPolicy });
    const [, here, there] = contradicting[0]!;
    expect(valueAt(mergeSides(baseOf(), here, there, released).value, `${main}/ports`)).toHaveLength(2);
  });

  test.each(['ConfigMap', 'PersistentVolumeClaim'])('a %s that is deleted in two ways orphans', (kind) => {
    const { value, decisions } = mergeSides(
      changeObject(sample(kind, format)!, { 'metadata/finalizers': undefined }),
      { 'metadata/finalizers': ['orphan'] },
      { 'metadata/finalizers': ['foregroundDeletion'] },
    );
    expect(valueAt(value, 'metadata/finalizers')).toEqual(['orphan']);
    expect(decisions.at(-1)).toMatchObject({ path: 'metadata/finalizers', lost: '"foregroundDeletion"' });
  });

  test('a Service that is no load balancer any more has no address of one', () => {
    const { value } = mergeSides(
      changeObject(sample('Service', format)!, { 'spec/type': 'LoadBalancer', status: { loadBalancer: {} } }),
      { 'spec/type': 'NodePort' },
      { 'status/loadBalancer/ingress': [{ ip: '192.0.2.7' }] },
    );
    expect([valueAt(value, 'spec/type'), valueAt(value, 'status/loadBalancer')]).toEqual(['NodePort', {}]);
  });
});

test('a field of a newer Kubernetes is combined only with changes outside of its struct', () => {
  const base = changeObject(sample('apps/Deployment', 'json')!, bases['apps/Deployment']!);
  const rulesWith = (there: ObjectChanges): string[] =>
    mergeSides(base, { [`${main}/newer`]: true }, there).decisions.map(({ rule }) => rule);
  expect(rulesWith({ [`${main}/tty`]: true })).toEqual(['invalid']);
  expect(rulesWith({ 'spec/replicas': 9 })).toEqual([]);
});

test('a merged object fits into a request', () => {
  const base = sample('example.test/Thing', 'json')!;
  const rulesAt = (size: number): string[] =>
    mergeSides(base, { 'spec/a': text(size) }, { 'spec/b': text(size) }).decisions.map(({ rule }) => rule);
  expect([rulesAt(700), rulesAt(800)]).toEqual([[], ['invalid']]);
});
