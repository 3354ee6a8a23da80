/**
 * An object in protobuf, with gaps of fixed lengths for what differs between its copies. Encoding each copy
 * would cost the load generator more time than the write costs the store.
 */
import { hash } from 'node:crypto';
import { Writer } from '../../../datastore/base/bytes.ts';
import { decode, encode } from '../../../datastore/merge/codec/codec.ts';

export type Json = Record<string, unknown>;

/** 64 hexadecimal digits that look random, and are the same in every run. */
export const digits = (...seed: readonly unknown[]): string => hash('sha256', seed.join());
export const below = (limit: number, ...seed: readonly unknown[]): number =>
  Number.parseInt(digits(...seed).slice(0, 8), 16) % limit;
export const uuid = (...seed: readonly unknown[]): string =>
  digits(...seed).replace(/(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
export const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

const EPOCH_S = 1_800_000_000;
export const timeAt = (seconds: number): string =>
  new Date((EPOCH_S + seconds) * 1_000).toISOString().replace('.000', '');
const encodedTime = (seconds: number): Uint8Array => new Writer(8).varuint(EPOCH_S + seconds).view();
/** The gaps for two times. */
export const [CREATED, CHANGED] = [timeAt(-1), timeAt(-2)];
/** The gap for a text. @param name one letter */
export const gap = (name: string, length: number): string => `~${name}`.padEnd(length, '_');

/** An empty content encoding and type, as kube-apiserver writes them. */
const ENVELOPE = { tail: Uint8Array.of(0x1a, 0, 0x22, 0) };

export class Template {
  readonly #bytes: Buffer;
  readonly #texts: readonly { readonly name: string; readonly at: number; readonly length: number }[];
  readonly #times: readonly (readonly number[])[];

  constructor(object: Json) {
    const decoded = decode(Buffer.from(`${JSON.stringify(object)}\n`))!;
    const bytes = (this.#bytes = Buffer.from(encode({ ...decoded, format: 'protobuf', envelope: ENVELOPE })));
    this.#texts = [...bytes.toString('latin1').matchAll(/~([a-z])_+/g)].map((found) => ({
      name: found[1]!,
      at: found.index,
      length: found[0].length,
    }));
    this.#times = [-1, -2].map(encodedTime).map((time) => {
      const offsets: number[] = [];
      for (let at = bytes.indexOf(time); at >= 0; at = bytes.indexOf(time, at + 1)) offsets.push(at);
      return offsets;
    });
  }

  /** @param texts by the names of the gaps, and at least as long as these */
  fill(texts: Readonly<Record<string, string>>, createdS: number, changedS: number): Buffer {
    const copy = Buffer.from(this.#bytes);
    for (const { name, at, length } of this.#texts) copy.write(texts[name]!, at, length, 'latin1');
    for (const [i, time] of [createdS, changedS].map(encodedTime).entries())
      for (const at of this.#times[i]!) copy.set(time, at);
    return copy;
  }
}

const LIST_KEYS = ['mountPath', 'containerPort', 'uid', 'type', 'name'];
const ATOMIC = new Set(['containerStatuses', 'sources']);

/** Names the fields of a value, as `fieldsV1` does. */
function fieldsOf(value: unknown): Json {
  if (typeof value !== 'object' || value === null) return {};
  const named: [string, unknown][] = Array.isArray(value)
    ? value.flatMap((item: Json): [string, unknown][] => {
        const key = LIST_KEYS.find((name) => item[name] !== undefined);
        return key === undefined ? [] : [[`k:${JSON.stringify({ [key]: item[key] })}`, item]];
      })
    : Object.entries(value).map(([name, part]) => [`f:${name}`, ATOMIC.has(name) ? null : part]);
  named.sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(named.map(([name, part]) => [name, fieldsOf(part)]));
}

/** An entry of `metadata.managedFields`, which are a third of a typical object. */
export const managedBy = (manager: string, time: string, fields: Json): Json => ({
  apiVersion: 'v1',
  fieldsType: 'FieldsV1',
  fieldsV1: fieldsOf(fields),
  manager,
  operation: 'Update',
  ...('status' in fields && { subresource: 'status' }),
  time,
});
