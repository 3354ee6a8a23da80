import { expect, test } from '@jest/globals';
import { ChangeHistory } from './history.ts';
import { random } from './testing/records.ts';
import type { KeyVersion } from './version.ts';

const version = (modRevision: number): KeyVersion => ({ modRevision }) as KeyVersion;

test('holds the same changes as an array, while they are added, replaced and trimmed', () => {
  const below = random(1);
  const history = new ChangeHistory();
  const model: KeyVersion[] = [];
  let start = 0;
  for (let revision = 1; revision <= 60; revision++) {
    const first = model.length;
    for (let n = 1 + below(12_000); n > 0; n--) {
      model.push(version(revision));
      history.append(model.at(-1)!);
    }
    for (let n = below(4); n > 0 && model.length > first + 1; n--) {
      const at = first + below(model.length - first);
      const replacements = below(2) === 0 ? [] : [version(revision)];
      history.replaceLast(model[at]!, replacements[0] ?? null);
      model.splice(at, 1, ...replacements);
    }
    if (below(3) === 0) {
      start = below(4) === 0 ? model.length : start + below(model.length - start);
      history.trim(start);
    }
    expect([history.start, history.end]).toEqual([start, model.length]);
    expect(model.slice(start).findIndex((each, i) => history.at(start + i) !== each)).toBe(-1);
    const positions = [0, revision, revision + 1].map((each) => history.position(each));
    expect(positions).toEqual([start, Math.max(start, first), model.length]);
  }
});

test.each([8_191, 8_192, 8_193, 16_384])('a change can be removed from a history of %i', (count) => {
  for (const removed of [0, count - 1]) {
    const history = new ChangeHistory();
    const model = Array.from({ length: count }, () => version(1));
    for (const each of model) history.append(each);
    history.replaceLast(model.splice(removed, 1)[0]!, null);
    for (const each of [version(2), version(3)]) {
      model.push(each);
      history.append(each);
    }
    expect([history.end, model.findIndex((each, i) => history.at(i) !== each)]).toEqual([count + 1, -1]);
  }
});

test('no array holds the whole history, since it would grow in one step', () => {
  const history = new ChangeHistory();
  const { push } = Array.prototype;
  let longest = 0;
  // A spy of jest would use the method that it watches.
  Array.prototype.push = function (item) {
    longest = Math.max(longest, this.length);
    return push.call(this, item);
  };
  try {
    for (let revision = 1; revision <= 50_000; revision++) history.append(version(revision));
  } finally {
    Array.prototype.push = push;
  }
  expect(longest).toBeGreaterThan(1_000);
  expect(longest).toBeLessThan(10_000);
});
