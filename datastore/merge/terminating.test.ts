import { expect, test } from '@jest/globals';
import { decode, encode } from './codec/codec.ts';
import { isRevived } from './terminating.ts';
import { corpus } from './testing/corpus.ts';
import { replaceAt, string } from './tree.ts';

test.each(['json', 'protobuf'])('only an object that stops terminating is revived, in %s', (format) => {
  const running = corpus().get(`${format} v1 Pod`);
  const pod = decode(running);
  const tree = replaceAt(pod.tree, ['metadata', 'deletionTimestamp'], string('2030-01-01T00:00:00Z'));
  const ending = encode({ ...pod, tree });
  expect(isRevived(ending, running)).toBe(true);
  expect([isRevived(ending, ending), isRevived(running, ending), isRevived(running, running)]).not.toContain(
    true,
  );
  for (let length = 0; length < 200; length++)
    expect(isRevived(ending.subarray(0, length), running)).toBe(false);
});

test('in JSON only the field of the metadata counts, however the object is written', () => {
  const json = (metadata, spec) =>
    `{"apiVersion":"a.b/v1","kind":"A","metadata":{${metadata}},"spec":{${spec}}}`;
  const field = '"deletionTimestamp":"2030-01-01T00:00:00Z"';
  const ending = json(`${field},"name":"a"`, '');
  const running = [json('"name":"a"', field), json('"deletionTimestamp":null,"name":"a"', '')];
  const spaced = (text) => JSON.stringify(JSON.parse(text), null, 1);
  for (const write of [(text) => text, (text) => `${text}\n`, spaced]) {
    const revived = (before, after) => isRevived(Buffer.from(write(before)), Buffer.from(write(after)));
    expect(running.map((after) => revived(ending, after))).toEqual([true, true]);
    expect(running.map((before) => revived(before, json('"name":"a"', '')))).toEqual([false, false]);
    expect(revived(ending, ending)).toBe(false);
  }
});
