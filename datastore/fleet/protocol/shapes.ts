/** Checks that what was decoded from a message or a key has the expected shape. */
import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import { MalformedError } from '../../base/bytes.ts';

/** @throws MalformedError */
export type Shape<T> = (value: unknown, name: string) => T;
export type TypeOf<S> = S extends Shape<infer T> ? T : never;

const shape =
  <T>(expected: string, is: (value: unknown) => boolean): Shape<T> =>
  (value, name) => {
    if (!is(value)) throw new MalformedError(`${name} must be ${expected}`);
    return value as T;
  };

export const count = shape<number>('a count', (value) => Number.isSafeInteger(value) && Number(value) >= 0);
export const flag = shape<boolean>('true or false', (value) => typeof value === 'boolean');
export const bytes = shape<Uint8Array>('bytes', (value) => value instanceof Uint8Array);
export const text = (max: number): Shape<string> =>
  shape(`text of at most ${max} characters`, (value) => typeof value === 'string' && value.length <= max);
export const oneOf = <const T extends string>(...words: T[]): Shape<T> =>
  shape(words.join(' or '), (value) => words.includes(value as T));

export const orNull =
  <T>(other: Shape<T>): Shape<T | null> =>
  (value, name) =>
    value === null ? null : other(value, name);

/** For a field that earlier releases do not write. */
export const orElse =
  <T>(other: Shape<T>, missing: NoInfer<T>): Shape<T> =>
  (value, name) =>
    value === undefined ? missing : other(value, name);

export const listOf =
  <T>(item: Shape<T>, max: number): Shape<readonly T[]> =>
  (value, name) =>
    shape<unknown[]>(`a list of at most ${max}`, (one) => Array.isArray(one) && one.length <= max)(
      value,
      name,
    ).map((one) => item(one, name));

/** Leaves out unknown fields, so that later versions can add some. */
export const struct =
  <S extends Record<string, Shape<unknown>>>(shapes: S): Shape<{ readonly [K in keyof S]: TypeOf<S[K]> }> =>
  (value, name) => {
    const object = shape<Record<string, unknown>>(
      'an object',
      (one) => typeof one === 'object' && one !== null,
    )(value, name);
    const entries = Object.entries(shapes).map(([field, of]) => [
      field,
      of(object[field], `${name}.${field}`),
    ]);
    return Object.fromEntries(entries) as { [K in keyof S]: TypeOf<S[K]> };
  };

/** In lib0's encoding of any value: JSON with bytes. */
export const pack = (value: object): Uint8Array =>
  encoding.encode((encoder) => encoding.writeAny(encoder, value as encoding.AnyEncodable));

/** @throws MalformedError */
export function unpack<T>(of: Shape<T>, packed: Uint8Array, name: string): T {
  let value: unknown;
  try {
    // lib0 makes views of the underlying buffer, and does not check them against the end of `packed`.
    value = decoding.readAny(decoding.createDecoder(new Uint8Array(packed)));
  } catch {
    throw new MalformedError(`${name} cannot be decoded`);
  }
  return of(value, name);
}

/** @throws MalformedError */
export function fromJson<T>(of: Shape<T>, json: string, name: string): T {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    throw new MalformedError(`${name} is not JSON`);
  }
  return of(value, name);
}
