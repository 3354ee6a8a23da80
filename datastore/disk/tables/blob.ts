/** Bytes that the engine keeps like a record, without knowing what they are: a part of a sync batch. */
import { crc32 } from 'node:zlib';
import type { Blobs } from './blobs.ts';

export class StoredBlob {
  /** Names it in a checkpoint. */
  readonly id: number;
  readonly #blobs: Blobs;

  private constructor(blobs: Blobs, id: number) {
    this.id = id;
    this.#blobs = blobs;
  }

  /** The bytes leave memory when the journal has written them (`Storage.place`). */
  static of(blobs: Blobs, bytes: Uint8Array): StoredBlob {
    const id = blobs.add(bytes, crc32(bytes));
    blobs.expectIn(bytes, 0, id, bytes);
    return new StoredBlob(blobs, id);
  }

  static load(blobs: Blobs, id: number): StoredBlob {
    blobs.refer(id, 1);
    return new StoredBlob(blobs, id);
  }

  /** Reads the bytes. The records that `use` finds in them stay where they are on the disk. */
  use<T>(use: (bytes: Uint8Array) => T): T {
    const place = this.#blobs.placeOf(this.id);
    const bytes = this.#blobs.read(place);
    const result = use(bytes);
    if (!(place instanceof Uint8Array)) this.#blobs.place(bytes, place, false);
    return result;
  }

  release(): void {
    this.#blobs.refer(this.id, -1);
  }
}
