/**
 * Notices when a range with very many watchers changes again and again. Most of the cost of an event is its
 * message, so these watchers then wait a moment, and get several events in one. A lone event never waits.
 */
import { limits } from '../../base/limits.ts';
import type { Clock } from '../../host/host.ts';
import type { Key } from '../../replication/types.ts';
import type { ChangesByRange } from './watcher-index.ts';
import type { Watcher } from './watcher.ts';

/** So many changes in quick succession are sent at once. */
const UNDELAYED = 4;

export class Bursts {
  readonly #clock: Clock;
  /** The last such range that has changed, how often in a row, and until when the next change counts, too. */
  #last: { start: Key; end: Key | null; count: number; untilMs: number } | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns the changes that are sent now, and the watchers that should wait for more */
  divide(groups: ChangesByRange): [now: ChangesByRange, waiting: Watcher[]] {
    for (const range of groups.keys()) {
      const { start, end, watchers } = range;
      if (watchers.size < limits.watch_burst_watchers) continue;
      const [last, nowMs] = [this.#last, this.#clock.monotonicMs()];
      const count = last?.start === start && last.end === end && nowMs <= last.untilMs ? last.count + 1 : 1;
      // The changes during a wait, and while its events are sent, are not seen here.
      const untilMs = nowMs + (count > UNDELAYED ? 3 : 1) * limits.watch_burst_ms;
      this.#last = { start, end, count, untilMs };
      if (count <= UNDELAYED) break;
      return [new Map([...groups].filter(([other]) => other !== range)), [...watchers]];
    }
    return [groups, []];
  }
}
