import { expect, test } from '@jest/globals';
import { corpus } from '../testing/corpus.ts';
import { equal, replaceAt, string } from '../tree.ts';
import { decode, decodeLazily, encode, type DecodedObject } from './codec.ts';

const renamed = (object: DecodedObject): DecodedObject => ({
  ...object,
  tree: replaceAt(object.tree, ['metadata', 'name'], string('another')),
});

test('an object that is decoded lazily is compared, changed and encoded like any other', () => {
  for (const [kind, value] of corpus()) {
    const [lazy, whole] = [decodeLazily(value)!, decode(value)!];
    const changed = encode(renamed(lazy));
    expect([kind, Buffer.compare(changed, encode(renamed(whole)))]).toEqual([kind, 0]);
    expect([kind, lazy.uid, equal(lazy.tree, whole.tree)]).toEqual([kind, whole.uid, true]);
    expect([kind, equal(lazy.tree, decodeLazily(changed)!.tree)]).toEqual([kind, false]);
  }
});
