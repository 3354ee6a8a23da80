import { ProtobufWriter } from '../../base/protobuf-writer.ts';
import { readAhead } from '../../disk/tables/read-ahead.ts';
import type { KeyValue } from '../../kv/keyspace/types.ts';
import { keyValuesLength, writeKeyValue } from './key-value.ts';

const w = new ProtobufWriter();

/**
 * Some keys of a long response. Each is encoded as soon as its value has been read, so that no value needs a
 * buffer of its own. Allocating and filling those would be about a fifth of the cost of a list.
 */
export class ResponsePart {
  readonly length: number;
  readonly #tag: number;
  readonly #kvs: readonly KeyValue[];
  readonly #keysOnly: boolean;
  /** null before the first key, and after `take`: a long list must not keep all that it has sent. */
  #bytes: Buffer | null = null;
  #encodedBytes = 0;
  #encodedKeys = 0;

  /** @param tag of the field of the keys @param kvs at least one */
  constructor(tag: number, kvs: readonly KeyValue[], keysOnly: boolean) {
    this.length = keyValuesLength(kvs, keysOnly);
    this.#tag = tag;
    this.#kvs = kvs;
    this.#keysOnly = keysOnly;
  }

  /** Call it at most once, and let it end before `take`. @returns undefined if it took no wait */
  readAhead(): Promise<void> | undefined {
    return this.#keysOnly ? undefined : readAhead(this.#kvs, (value) => this.#encodeNext(value));
  }

  /** @throws if a value is damaged, or has been compacted and removed */
  take(): Buffer {
    while (this.#encodedKeys < this.#kvs.length) this.#encodeNext();
    // The rest of the buffer would be old memory of the process.
    if (this.#encodedBytes !== this.length) throw new Error('a response is shorter than was measured');
    const bytes = this.#bytes!;
    this.#bytes = null;
    this.#encodedBytes = this.#encodedKeys = 0;
    return bytes;
  }

  #encodeNext(value?: Uint8Array): void {
    w.reset();
    writeKeyValue(w, this.#tag, this.#kvs[this.#encodedKeys]!, this.#keysOnly, value);
    this.#bytes ??= Buffer.allocUnsafe(this.length);
    this.#encodedBytes += w.finishInto(this.#bytes, this.#encodedBytes);
    this.#encodedKeys++;
  }
}
