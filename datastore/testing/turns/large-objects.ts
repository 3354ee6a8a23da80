/** Objects with many fields, in every format. */
import { jsonToCbor } from '../../merge/codec/json-to-cbor.ts';

/** @param digit the value of a field, by its index */
export type LargeObject = (fields: number, digit: (index: number) => number, name?: string) => Buffer;

const names = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => i.toString(36).padStart(4, '0'));

export const customResource = (spec: string, name = 'x'): Buffer =>
  Buffer.from(
    `{"apiVersion":"a.example/v1","kind":"Foo","metadata":{"name":"${name}","uid":"1"},"spec":${spec}}\n`,
  );

export const members = (fields: number, digit: (index: number) => number): string =>
  `{${names(fields)
    .map((name, i) => `"f${name}":${digit(i)}`)
    .join()}}`;

const varint = (n: number): number[] => (n < 128 ? [n] : [(n % 128) | 128, ...varint(Math.floor(n / 128))]);
/** One character for each byte. */
export const field = (number: number, content: string): string =>
  String.fromCharCode(number * 8 + 2, ...varint(content.length)) + content;

function configMap(fields: number, digit: (index: number) => number, name = 'x'): Buffer {
  const data = names(fields).map((key, i) => field(2, field(1, key) + field(2, String(digit(i)))));
  return configMapWith(data.join(''), name);
}

export function configMapWith(data: string, name = 'x'): Buffer {
  const type = field(1, field(1, 'v1') + field(2, 'ConfigMap'));
  const object = field(2, field(1, field(1, name) + field(5, '1')) + data);
  return Buffer.from(`k8s\0${type}${object}${field(3, '')}${field(4, '')}`, 'latin1');
}

export const largeObjects: Readonly<Record<string, LargeObject>> = {
  'a map in JSON': (fields, digit, name) => customResource(members(fields, digit), name),
  'a list in JSON': (fields, digit, name) =>
    customResource(
      `{"list":[${Array.from({ length: fields }, (_, i) => `{"a":${digit(i)}}`).join()}]}`,
      name,
    ),
  'a nested map in JSON': (fields, digit, name) =>
    customResource('{"a":'.repeat(20) + members(fields, digit) + '}'.repeat(20), name),
  'a map in protobuf': configMap,
  'a map in CBOR': (fields, digit, name) =>
    Buffer.from(jsonToCbor(customResource(members(fields, digit), name))!),
  // CBOR sorts names by their length first, so these must be sorted for JSON, and back.
  'a map in CBOR with names of different lengths': (fields, digit, name) =>
    Buffer.from(jsonToCbor(customResource(members(fields, digit).replaceAll(/"f0+/g, '"f'), name))!),
};
