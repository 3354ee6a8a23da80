/** Examples of the default policy in which the later write must not undo what has really happened. */
import type { ObjectChanges } from './changes.ts';
import type { Example } from './examples.ts';

const text = (value: string): Uint8Array => Buffer.from(value);
const time = (minute: number): string => `2026-01-02T00:0${minute}:00Z`;
const conditions = (...types: string[]): object[] => types.map((type) => ({ type, status: 'True' }));

const generation = (
  what: string,
  kinds: string[],
  changes: Omit<Example, 'row' | 'kinds' | 'what'>,
): Example => ({
  row: 'metadata, all kinds',
  kinds,
  what,
  ...changes,
  base: { 'metadata/generation': 4, 'metadata/deletionTimestamp': undefined, ...changes.base },
});

const generations: Example[] = [
  generation('the side whose edit of a field has lost gets a new generation', ['apps/Deployment'], {
    here: { 'metadata/generation': 5, 'spec/revisionHistoryLimit': 1 },
    there: { 'metadata/generation': 5, 'spec/revisionHistoryLimit': 2 },
    shows: { 'metadata/generation': 6, 'spec/revisionHistoryLimit': 2 },
    rules: ['field'],
  }),
  generation('so does a custom resource that has no spec', ['custom'], {
    base: { spec: undefined, size: 0 },
    here: { 'metadata/generation': 5, size: 1 },
    there: { 'metadata/generation': 5, size: 2 },
    shows: { 'metadata/generation': 6, size: 2 },
    rules: ['field'],
  }),
  generation('it does not fall if the object merges whole', ['policy/PodDisruptionBudget'], {
    here: { 'metadata/generation': 9, 'spec/selector': { matchLabels: { app: 'here' } } },
    there: { 'metadata/labels': { a: 'b' } },
    shows: { 'metadata/generation': 10 },
    rules: ['whole'],
  }),
  generation('a request to delete raises it for the side that did not know it', ['custom'], {
    base: { 'metadata/finalizers': ['example.test/f'] },
    here: { 'metadata/generation': 5, 'metadata/deletionTimestamp': time(1) },
    there: { 'metadata/generation': 8, 'spec/size': 3 },
    shows: { 'metadata/generation': 9 },
  }),
  generation('the same edit on both sides keeps it', ['apps/Deployment'], {
    here: { 'metadata/generation': 5, 'spec/revisionHistoryLimit': 1 },
    there: { 'metadata/generation': 5, 'spec/revisionHistoryLimit': 1 },
    shows: { 'metadata/generation': 5 },
  }),
];

const job = (
  what: string,
  here: object,
  there: object,
  shows: object,
  spec: ObjectChanges = {},
): Example => ({
  row: 'Job',
  kinds: ['batch/Job'],
  what,
  base: {
    'spec/completions': 6,
    'spec/completionMode': 'NonIndexed',
    status: { active: 2, ready: 2 },
    ...spec,
  },
  here: { status: here },
  there: { status: there },
  shows: Object.fromEntries(Object.entries(shows).map(([path, value]) => [`status/${path}`, value])),
  rules: ['unit'],
});
const complete = { conditions: conditions('SuccessCriteriaMet', 'Complete'), completionTime: time(3) };
const failed = { conditions: conditions('FailureTarget', 'Failed') };

const jobs: Example[] = [
  job(
    'counts stay when the other side finds the pods unready',
    { active: 2, ready: 2, succeeded: 3, uncountedTerminatedPods: { succeeded: ['p'] } },
    { active: 2, ready: 0, failed: 1, uncountedTerminatedPods: { failed: ['p', 'q'] } },
    { succeeded: 3, failed: 1, uncountedTerminatedPods: { succeeded: ['p'], failed: ['q'] } },
  ),
  job(
    'a pod that one side has counted is not counted again from the list of the other',
    { succeeded: 1 },
    { uncountedTerminatedPods: { succeeded: ['p'] } },
    { succeeded: 1, 'uncountedTerminatedPods/succeeded': undefined },
  ),
  job(
    'a complete Job stays so, with its time and without active pods',
    { ...complete, succeeded: 6 },
    { active: 2, ready: 0, uncountedTerminatedPods: { failed: ['p'] } },
    { ...complete, succeeded: 6, active: undefined, uncountedTerminatedPods: undefined },
  ),
  job(
    'complete here, failed there: it is complete',
    { ...complete, succeeded: 6 },
    { ...failed, failed: 2 },
    {
      ...complete,
      'conditions/[Failed]': undefined,
      succeeded: 6,
      failed: 2,
    },
  ),
  job(
    'a failed Job stays so',
    { ...failed, failed: 7 },
    { active: 2, ready: 0, succeeded: 1 },
    {
      ...failed,
      failed: 7,
      succeeded: 1,
      active: undefined,
    },
  ),
  job(
    'the indexes of both sides are done, and one that has succeeded somewhere has not failed',
    { succeeded: 3, completedIndexes: '0,1,5', failedIndexes: '3' },
    { succeeded: 2, completedIndexes: '1,2', failedIndexes: '4,5' },
    { succeeded: 4, completedIndexes: '0-2,5', failedIndexes: '3,4' },
    { 'spec/completionMode': 'Indexed' },
  ),
  {
    row: 'Job',
    kinds: ['batch/Job'],
    what: 'of two Jobs with one name the one that has run wins',
    base: { status: {} },
    here: { 'metadata/uid': 'idle', status: { active: 1 } },
    there: { 'metadata/uid': 'ran', status: { active: 1, ready: 1 } },
    shows: { 'metadata/uid': 'ran' },
    rules: ['uid'],
  },
  {
    row: 'CronJob',
    kinds: ['batch/CronJob'],
    what: 'the later tick stays scheduled, and the Jobs of both sides stay active',
    base: { status: { lastScheduleTime: time(1), lastSuccessfulTime: time(1), active: [{ uid: 'done' }] } },
    here: { status: { lastScheduleTime: time(5), lastSuccessfulTime: time(4), active: [{ uid: 'here' }] } },
    there: {
      status: {
        lastScheduleTime: time(2),
        lastSuccessfulTime: time(2),
        active: [{ uid: 'done' }, { uid: 'there' }],
      },
    },
    shows: {
      status: {
        lastScheduleTime: time(5),
        lastSuccessfulTime: time(4),
        active: [{ uid: 'here' }, { uid: 'there' }],
      },
    },
  },
];

const unbound = { 'spec/nodeName': undefined, status: { phase: 'Pending' } };
const pods: Example[] = [
  {
    row: 'Pod',
    kinds: ['Pod'],
    what: 'of two bindings the one wins under which the pod has started',
    base: unbound,
    here: { 'spec/nodeName': 'out-of-reach' },
    there: { 'spec/nodeName': 'there', 'status/phase': 'Running' },
    shows: { 'spec/nodeName': 'there' },
    rules: ['whole'],
  },
  {
    row: 'Pod',
    kinds: ['Pod'],
    what: 'a later edit of the spec does not undo the binding',
    base: unbound,
    here: { 'spec/nodeName': 'here' },
    there: { 'spec/activeDeadlineSeconds': 5 },
    shows: { 'spec/nodeName': 'here', 'spec/activeDeadlineSeconds': undefined },
    rules: ['unit'],
  },
];

const secrets = [
  ['kubernetes.io/tls', 'tls.crt', 'tls.key'],
  ['kubernetes.io/basic-auth', 'username', 'password'],
].flatMap(([type, first, second]): Example[] => {
  const data = { [first!]: text('old'), [second!]: text('old'), extra: text('old') };
  const example = { row: 'Secret, ServiceAccount', kinds: ['Secret'], base: { type, data } };
  return [
    {
      ...example,
      what: `${type}: the keys come from one side`,
      here: { [`data/${first}`]: text('here') },
      there: { [`data/${second}`]: text('there') },
      shows: { data: { [first!]: 'old', [second!]: 'there', extra: 'old' } },
      rules: ['unit'],
    },
    {
      ...example,
      what: `${type}: a later label does not undo a change of the keys`,
      here: { [`data/${first}`]: text('here'), 'data/extra': undefined },
      there: { 'metadata/labels': { a: 'b' } },
      shows: { [`data/${first}`]: 'here', 'data/extra': undefined, 'metadata/labels': { a: 'b' } },
    },
  ];
});

const RECLAIM = 'spec/persistentVolumeReclaimPolicy';
const claimedBy = (name: string): ObjectChanges => ({
  'spec/claimRef': { name, uid: name },
  'status/phase': 'Bound',
});
const boundTo = (name: string): ObjectChanges => ({ 'spec/volumeName': name, 'status/phase': 'Bound' });
const labelled = { 'metadata/labels': { a: 'b' } };
const storage =
  (kind: string, base: ObjectChanges) =>
  (what: string, here: ObjectChanges, there: ObjectChanges, shows: ObjectChanges): Example => ({
    row: 'Volumes and claims',
    kinds: [kind],
    what,
    base,
    here,
    there,
    shows,
    rules: ['whole'],
  });
const volume = storage('PersistentVolume', {
  'spec/claimRef': undefined,
  [RECLAIM]: 'Delete',
  'status/phase': 'Available',
});
const claim = storage('PersistentVolumeClaim', { 'spec/volumeName': undefined, 'status/phase': 'Pending' });

const volumes: Example[] = [
  volume('a later label does not free it', claimedBy('a'), labelled, {
    ...claimedBy('a'),
    [RECLAIM]: 'Delete',
  }),
  volume('given to two claims, it is retained', claimedBy('a'), claimedBy('b'), {
    ...claimedBy('a'),
    [RECLAIM]: 'Retain',
  }),
  volume('a later label does not undo `Retain`', { [RECLAIM]: 'Retain' }, labelled, {
    ...labelled,
    [RECLAIM]: 'Retain',
  }),
  volume(
    'released on one side while the other uses it, it stays bound',
    claimedBy('a'),
    { ...claimedBy('b'), 'status/phase': 'Released' },
    { ...claimedBy('a'), [RECLAIM]: 'Retain' },
  ),
  claim('a later label does not unbind it', boundTo('a'), labelled, boundTo('a')),
  claim(
    'of two bindings that of the lowest slot wins, as for its pod',
    boundTo('a'),
    boundTo('b'),
    boundTo('a'),
  ),
];

export const progress: readonly Example[] = [...generations, ...jobs, ...pods, ...secrets, ...volumes];
