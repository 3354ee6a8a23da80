import type { Clock } from '../host/host.ts';

/**
 * A clock for background work that writes: a timer that is due during a change in time slices waits in line
 * with the writes of clients. Looking again later would not do, because under load one change follows another
 * without a pause.
 * @param changeInProgress resolves when the change in progress is complete; null: there is none
 */
export const clockBetweenChanges = (clock: Clock, changeInProgress: () => Promise<void> | null): Clock => ({
  gridMs: clock.gridMs,
  wallMs: () => clock.wallMs(),
  monotonicMs: () => clock.monotonicMs(),
  soon: (fn) => clock.soon(fn),
  after(delayMs, fn) {
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      const change = changeInProgress();
      if (change === null) fn();
      // If the change fails, the process ends.
      else change.then(fire, () => {});
    };
    const timer = clock.after(delayMs, fire);
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  },
});
