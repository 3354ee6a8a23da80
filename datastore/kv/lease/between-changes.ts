import type { Clock } from '../../host/host.ts';

/**
 * A clock for background work that writes: a timer that is due during a change in time slices waits in line
 * with the writes of clients. Looking again later would not do, because under load one change follows another
 * without a pause.
 * @param whenOpen see `WriteQueue`
 */
export const clockBetweenChanges = (clock: Clock, whenOpen: (work: () => void) => void): Clock => ({
  gridMs: clock.gridMs,
  wallMs: () => clock.wallMs(),
  monotonicMs: () => clock.monotonicMs(),
  soon: (fn) => clock.soon(fn),
  after(delayMs, fn) {
    let isCancelled = false;
    const fire = (): void => {
      if (!isCancelled) fn();
    };
    const timer = clock.after(delayMs, () => whenOpen(fire));
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  },
});
