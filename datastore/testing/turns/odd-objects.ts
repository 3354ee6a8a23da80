/** Objects that kube-apiserver would not write, and that are as large as a request may be by default. */
import type { Case } from './cases.ts';
import { concurrentUpdate, receive } from './concurrent-update.ts';

const LENGTH = 1_400_000;

/** Returns the finalizers and the spec, one of which ends with `end`. */
type OddParts = (end: string) => readonly [finalizers: string, spec: string];

const oddParts: Readonly<Record<string, OddParts>> = {
  'a finalizer of slashes': (end) => [`"${'/'.repeat(LENGTH)}${end}"`, ''],
  'a finalizer of slashes and one wide character': (end) => [`"${'/'.repeat(LENGTH)}€${end}"`, ''],
  'a name of slashes': (end) => ['', `"${'/'.repeat(LENGTH)}${end}":1`],
  'a nested finalizer': (end) => [`${'['.repeat(120)}"${'a'.repeat(LENGTH)}${end}"${']'.repeat(120)}`, ''],
  '3,000 names of slashes': (end) => [
    '',
    Array.from({ length: 3_000 }, (_, i) => `"${'/'.repeat(450)}${1_000 + i}${end}":1`).join(),
  ],
};

const object = ([finalizers, spec]: ReturnType<OddParts>, label: string, group: string): Buffer =>
  Buffer.from(
    `{"apiVersion":"${group}.example/v1","kind":"Foo","metadata":{"finalizers":[${finalizers}],` +
      `"labels":{"${label}":""},"name":"x","uid":"1"},"spec":{${spec}}}\n`,
  );

const rounds = [
  { what: 'compiles the code', changes: true, isWhole: false },
  { what: 'both keep it', changes: false, isWhole: false },
  { what: 'both replace it', changes: true, isWhole: false },
  // Versions with different API groups do not merge by field, except for their finalizers.
  { what: 'one wins as a whole', changes: true, isWhole: true },
];

export const oddObjects = Object.entries(oddParts).map(([name, parts]): Case => ({
  name: `merge of odd objects: ${name}`,
  async run(lab, measure) {
    for (const [i, { what, changes, isWhole }] of rounds.entries()) {
      const report: typeof measure = i === 0 ? async (run) => void (await run()) : measure;
      const version = (label: string): Buffer =>
        object(parts(changes ? label : ''), label, isWhole ? label : 'a');
      const versions = [version('a'), version('b'), version('c')] as const;
      const frame = await concurrentUpdate(lab, `/registry/foos/${i}`, versions, (put) =>
        report(put, `${what}, the update`),
      );
      await report(() => receive(lab, frame), `${what}, the merge`);
    }
  },
}));
