/** Small objects with as many fields as fit. */
import { jsonToCbor } from '../merge/codec/json-to-cbor.ts';

export function withShortFields(format: 'JSON' | 'CBOR', fields: number, digit: number): Buffer {
  const names = Array.from({ length: fields }, (_, i) => i.toString(36)).sort();
  const spec = names.map((name) => `"${name}":${digit}`).join();
  const json = Buffer.from(
    `{"apiVersion":"a.example/v1","kind":"Foo","metadata":{"uid":"1"},"spec":{${spec}}}\n`,
  );
  return format === 'JSON' ? json : Buffer.from(jsonToCbor(json)!);
}
