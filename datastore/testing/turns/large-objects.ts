/** Objects with many fields, in every format. Versions with different digits differ in every field. */
import { jsonToCbor } from '../../merge/codec/json-to-cbor.ts';

export type LargeObject = (fields: number, digit: number) => Buffer;

const names = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => i.toString(36).padStart(4, '0'));

const customResource = (spec: string): Buffer =>
  Buffer.from(
    `{"apiVersion":"a.example/v1","kind":"Foo","metadata":{"name":"x","uid":"1"},"spec":${spec}}\n`,
  );

const members = (fields: number, digit: number): string =>
  `{${names(fields)
    .map((name) => `"f${name}":${digit}`)
    .join()}}`;

const varint = (n: number): number[] => (n < 128 ? [n] : [(n % 128) | 128, ...varint(Math.floor(n / 128))]);
/** One character for each byte. */
const field = (number: number, content: string): string =>
  String.fromCharCode(number * 8 + 2, ...varint(content.length)) + content;

function configMap(fields: number, digit: number): Buffer {
  const data = names(fields).map((name) => field(2, field(1, name) + field(2, String(digit))));
  const type = field(1, field(1, 'v1') + field(2, 'ConfigMap'));
  const object = field(2, field(1, field(1, 'x') + field(5, '1')) + data.join(''));
  return Buffer.from(`k8s\0${type}${object}${field(3, '')}${field(4, '')}`, 'latin1');
}

export const largeObjects: Readonly<Record<string, LargeObject>> = {
  'a map in JSON': (fields, digit) => customResource(members(fields, digit)),
  'a list in JSON': (fields, digit) =>
    customResource(`{"list":[${Array<string>(fields).fill(`{"a":${digit}}`).join()}]}`),
  'a nested map in JSON': (fields, digit) =>
    customResource('{"a":'.repeat(20) + members(fields, digit) + '}'.repeat(20)),
  'a map in protobuf': configMap,
  'a map in CBOR': (fields, digit) => Buffer.from(jsonToCbor(customResource(members(fields, digit)))!),
};
