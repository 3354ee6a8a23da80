import { describe, expect, test } from '@jest/globals';
import { Revisions } from './revisions.ts';

const revision = (counter: number, slot: number): number => counter * 512 + slot * 2;

describe('revisions', () => {
  test('a higher revision of the same slot, except the next one, belongs to an earlier incarnation', () => {
    const r = Revisions.initial(3, true);
    r.setMembers([1, 3]);
    expect([r.classify(r.current), r.classify(r.current + 1)]).toEqual(['own', 'own']);
    for (const asked of [revision(2, 3), revision(2, 3) + 1, revision(2 ** 43, 3)]) {
      expect(r.classify(asked)).toBe('foreign');
      expect(revision(r.counterAbove(asked), 3)).toBeGreaterThan(asked);
    }
  });

  test('the store of a single member starts at 1 and counts by 1', () => {
    const r = Revisions.initial(0, false);
    expect([r.current, r.next(77), r.strideFrom]).toEqual([1, 2, 0]);
    r.take(2);
    expect([r.classify(1), r.classify(2), r.classify(3), r.classify(4)]).toEqual([
      'own',
      'own',
      'own',
      'future',
    ]);
    expect(r.counterAbove(1_000_000)).toBe(0);
  });

  test('other stores use strides, and every revision names its slot', () => {
    const r = Revisions.initial(7, true);
    r.setMembers([7, 8]);
    expect(r.current).toBe(revision(1, 7));
    r.take(r.next(5));
    expect(r.current).toBe(revision(5, 7));
    r.take(r.next(3));
    expect(r.current).toBe(revision(6, 7));
    expect(r.classify(revision(6, 7) + 1)).toBe('own');
    expect(r.classify(revision(7, 7))).toBe('foreign');
    expect(r.classify(revision(4, 8))).toBe('foreign');
    expect(r.classify(revision(4, 8) + 1)).toBe('foreign');
    expect(r.classify(revision(9, 8))).toBe('foreign');
    expect(r.classify(revision(9, 9))).toBe('future');
    expect(r.classify(1)).toBe('compacted');
  });

  test('the counter is raised just above a revision that was not issued here', () => {
    const r = Revisions.initial(7, true);
    r.setMembers([7, 8]);
    for (const asked of [revision(100, 8), revision(100, 8) + 1, revision(100, 9)])
      expect(r.counterAbove(asked)).toBe(101);
    expect(r.counterAbove(r.current + 1)).toBe(0);
    r.take(revision(101, 7));
    expect(r.counterAbove(revision(100, 8))).toBe(0);
    expect(r.classify(revision(100, 8))).toBe('foreign');
  });

  test('revisions of a removed member stay foreign as long as its log is known', () => {
    const r = Revisions.initial(7, true, (slot) => slot === 9);
    r.setMembers([7, 8]);
    for (const asked of [revision(5, 9), revision(100, 9), revision(100, 9) + 1])
      expect(r.classify(asked)).toBe('foreign');
    expect(r.counterAbove(revision(100, 9))).toBe(101);
    r.take(revision(200, 7));
    // Otherwise a watch that resumes there would be served from an unrelated history.
    expect(r.classify(revision(100, 9))).toBe('foreign');
    expect(r.classify(revision(100, 10))).toBe('own');
  });

  test('after switching to strides the revisions counted by 1 are still own history', () => {
    const r = Revisions.initial(0, false);
    for (let i = 0; i < 2000; i++) r.take(r.next(i));
    r.stride();
    r.setMembers([0, 1]);
    expect([r.current, r.strideFrom]).toEqual([2001, 2002]);
    expect([r.classify(5), r.classify(2001), r.classify(2002)]).toEqual(['own', 'own', 'own']);
    r.take(r.next(2005));
    expect(r.current).toBe(revision(2005, 0));
    expect(r.classify(revision(100, 1))).toBe('foreign');
    expect(new Revisions(r.state).state).toEqual(r.state);
  });

  test('in a new incarnation all earlier revisions count as compacted', () => {
    const r = Revisions.initial(3, true);
    r.setMembers([3, 4]);
    r.take(revision(50, 3));
    r.begin(revision(5_000, 3));
    expect(r.classify(revision(50, 3))).toBe('compacted');
    expect(r.classify(revision(60, 3))).toBe('compacted');
    expect(r.classify(r.current)).toBe('own');
  });

  test('no foreign or former revision, nor the one after it, is taken for one of this replica', () => {
    for (let slot = 0; slot < 4; slot++) {
      const r = Revisions.initial(slot, true);
      r.setMembers([0, 1, 2, 3]);
      r.begin(revision(10, slot));
      for (let counter = 11; counter < 40; counter++) r.take(revision(counter, slot));
      for (let counter = 1; counter < 60; counter++) {
        for (let other = 0; other < 4; other++) {
          for (const asked of [revision(counter, other), revision(counter, other) + 1]) {
            const own = other === slot && counter >= 10 && asked <= r.current + 1;
            expect([asked, r.classify(asked) === 'own']).toEqual([asked, own]);
            expect([asked, r.classify(asked) === 'future']).toEqual([asked, false]);
          }
        }
      }
    }
  });
});
