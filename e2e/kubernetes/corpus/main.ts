/**
 * Checks the codecs of merge/ with real data. A kube-apiserver stores an object of every kind, in protobuf
 * and in JSON. The codecs must decode each value and encode it to the same bytes. It also checks that the
 * generated table of kinds is up to date.
 *
 *   node e2e/kubernetes/corpus/main.ts [--write]
 *
 * `--write` stores the largest value of every kind in datastore/merge/testing/, for the unit tests.
 */
import { parseArgs } from 'node:util';
import { decode, encode } from '../../../datastore/merge/codec/codec.ts';
import { corpusPath, writeCorpus } from '../../../datastore/merge/testing/corpus.ts';
import { kubernetes } from '../../../hack/generate/kubernetes/generator.ts';
import { stale } from '../../../hack/generate/main.ts';
import { check, hasFailed } from '../../support/steps.ts';
import { collect, formats, type Stored } from './collect.ts';

const { values: flags } = parseArgs({ options: { write: { type: 'boolean', default: false } } });

/** The apiserver always stores these as JSON: custom resources, definitions and API services. */
const alwaysJson = /^\/registry\/(apiextensions\.k8s\.io|apiregistration\.k8s\.io|example\.test)\//;

const kept = new Map<string, Buffer>();
for (const format of formats) {
  await check(
    `every value that kube-apiserver stores as ${format} is encoded to the same bytes`,
    async () => {
      const { stored, missing } = await collect(format);
      const problems = missing.map((kind) => `no object of ${kind}`);
      const kinds = new Map<string, Stored>();
      for (const { key, value } of stored) {
        const object = decode(value);
        if (object === null)
          problems.push(`${key} cannot be decoded: ${value.subarray(0, 40).toString('latin1')}`);
        else if (!value.equals(encode(object))) problems.push(`${key} is encoded to other bytes`);
        else {
          if (object.format !== (alwaysJson.test(key) ? 'json' : format))
            problems.push(`${key} is stored as ${object.format}`);
          const kind = `${object.format} ${object.apiVersion} ${object.kind}`;
          if (value.length > (kinds.get(kind)?.value.length ?? 0)) kinds.set(kind, { key, value });
        }
      }
      for (const [kind, { value }] of kinds) kept.set(kind, value);
      console.log(`${format}: ${stored.length} values of ${kinds.size} kinds, ${problems.length} problems`);
      return problems;
    },
  );
}

await check('the generated table of kinds is up to date', () =>
  stale(kubernetes()).map((path) => `${path} is out of date; run "npm run generate"`),
);

if (flags.write && !hasFailed()) {
  writeCorpus(kept);
  console.log(`${kept.size} values written to ${corpusPath}`);
}
