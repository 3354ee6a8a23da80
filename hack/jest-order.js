/**
 * Without the durations of an earlier run, Jest starts the largest files first. But the files that only call
 * a simulation, a generator or a program are small and slow, and would run last, with processors idle.
 */
import Sequencer from '@jest/test-sequencer';

const SMALL_AND_SLOW = /\/(simulation|fuzz|hack\/generate|hack\/build)\/[^/]+$|\/(main|dev)\.test\.ts$/;

export default class SlowFilesFirst extends Sequencer {
  sort(tests) {
    const isEarly = ({ duration, path }) => Number(duration === undefined && SMALL_AND_SLOW.test(path));
    return super.sort(tests).sort((a, b) => isEarly(b) - isEarly(a));
  }
}
