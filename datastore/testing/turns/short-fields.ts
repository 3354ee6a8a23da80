/** Small objects with as many fields as fit. */
import { jsonToCbor } from '../../merge/codec/json-to-cbor.ts';
import type { Case } from './cases.ts';
import { concurrentCreations, concurrentUpdate, receive } from './concurrent-update.ts';

export function withShortFields(format: 'JSON' | 'CBOR', fields: number, digit: number): Buffer {
  const names = Array.from({ length: fields }, (_, i) => i.toString(36)).sort();
  const spec = names.map((name) => `"${name}":${digit}`).join();
  const json = Buffer.from(
    `{"apiVersion":"a.example/v1","kind":"Foo","metadata":{"uid":"1"},"spec":{${spec}}}\n`,
  );
  return format === 'JSON' ? json : Buffer.from(jsonToCbor(json)!);
}

export const shortFields = (['CBOR', 'JSON'] as const).map((format): Case => ({
  name: `merge of short fields in ${format}`,
  async run(lab, measure) {
    // With the last, two concurrent creations are just small enough to be merged in one turn.
    const sizes = [4_000, 4_000, 4_000, 3_000, 2_000, format === 'JSON' ? 1_650 : 1_450];
    for (const [i, fields] of sizes.entries()) {
      // The first ones compile the code.
      const report: typeof measure = i < 2 ? async (run) => void (await run()) : measure;
      const version = (digit: number): Buffer => withShortFields(format, fields, digit);
      const versions = [version(1), version(2), version(3)] as const;
      const what = `${fields} fields in ${versions[0].length} bytes`;
      const frame = await concurrentUpdate(lab, `/registry/foos/${i}`, versions, (put) =>
        report(put, `${what}, the update`),
      );
      await report(() => receive(lab, frame), `${what}, the merge`);
      const created = await concurrentCreations(lab, [`/registry/bars/${i}`], [versions[1], versions[2]]);
      await report(() => receive(lab, created), `${what}, the merge of concurrent creations`);
    }
  },
}));
