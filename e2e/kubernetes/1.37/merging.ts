/** Objects that apiservers of different versions store in different formats. */
import assert from 'node:assert/strict';
import { cborToJson, isCbor } from '../../../datastore/merge/codec/cbor.ts';
import { jsonToCbor } from '../../../datastore/merge/codec/json-to-cbor.ts';
import { cborCorpusPath, writeCorpus } from '../../../datastore/merge/testing/corpus.ts';
import { until } from '../../support/until.ts';
import { stored, type Cell, type Cells } from '../cells.ts';
import type { KubeObject } from '../kube-api.ts';
import { recipes } from '../merge/custom.ts';
import {
  applyEdits,
  createNamespace,
  prepareObjects,
  unexpectedOutcomes,
  waitForOutcomes,
} from '../merge/pairs.ts';
import type { Subject } from '../merge/subject.ts';

/** Values at the borders between the encodings of CBOR, and names that the two formats sort differently. */
const spec = {
  integers: [0, 23, 24, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, 2 ** 62, -1, -24, -25, -(2 ** 62)],
  floats: [0.5, -1.5, 1023.5, 1024.5, 2 ** -14, 2 ** -24, 2 ** -25, 0.1, 1e-7, 1e19, 1e21, 2 ** 100, 1e300],
  texts: ['', '<a href="x">&\\</a>', '\b\f\n\t\0\x7f\u2028', 'äß€😀', 'x'.repeat(300)],
  names: { b: true, aa: false, '10': {}, '9': [], '': [null], ä: 1, '😀': 2, '\uffeea': 3 },
};

/** @param cells side a stores CBOR, and side b JSON */
export async function checkCodec({ a, b }: Cells, write: boolean): Promise<void> {
  const valueAt = async ({ store }: Cell): Promise<Buffer> => {
    const [value = ''] = (
      await stored(store.endpoint, `/registry/pairs.example.test/recipes/${recipes.namespace}/`)
    ).values();
    return Buffer.from(value, 'base64');
  };
  await createNamespace(a.api, recipes.namespace);
  await a.api.create(recipes.path, { ...recipes.base('sample'), spec });
  const cbor = await valueAt(a);
  // An empty patch stores the same object again, in the format of that apiserver.
  await until('the other side has stored the object', 60, () =>
    b.api.patch(`${recipes.path}/sample`, {}).then(() => true),
  );
  const json = await valueAt(b);
  assert.ok(isCbor(cbor) && !isCbor(json), 'the apiservers do not store CBOR and JSON');
  if (write) writeCorpus(new Map(Object.entries({ cbor, json })), cborCorpusPath);
  const converted = Buffer.from(cborToJson(cbor) ?? []);
  assert.ok(converted.equals(json), `${converted.toString()} instead of ${json.toString()}`);
  assert.ok(Buffer.from(jsonToCbor(json) ?? []).equals(cbor), 'the CBOR differs from that of the apiserver');
}

/** Makes all pairs of edits during a partition, in a namespace of their own. */
export async function checkPairs(cells: Cells, kind: Subject, namespace: string): Promise<string> {
  const subject: Subject = {
    ...kind,
    namespace,
    path: kind.path.replace(`/namespaces/${kind.namespace}/`, `/namespaces/${namespace}/`),
    base: (name): KubeObject => ({
      ...kind.base(name),
      metadata: { ...kind.base(name).metadata, namespace },
    }),
  };
  await prepareObjects(cells, subject);
  cells.cut();
  await applyEdits(cells, subject).finally(() => cells.heal());
  const results = await waitForOutcomes(cells, subject);
  const problems = unexpectedOutcomes(subject, results);
  assert.equal(problems.length, 0, problems.join('; '));
  for (const prefix of ['/registry/deployments/', '/registry/pairs.example.test/'])
    await cells.converged(prefix, 60);
  return `${results.length} pairs of edits`;
}
