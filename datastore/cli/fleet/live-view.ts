/** For the commands that wait for something to happen in a fleet. */
import { setTimeout as sleep } from 'node:timers/promises';
import { duration } from '../../config/durations.ts';
import { FleetView } from '../../fleet/hub/overview.ts';
import type { HubStore } from '../../fleet/hub/sites.ts';
import type { Invocation } from './flags.ts';

const LOOK_MS = 250;

export interface LiveFleet {
  readonly hub: HubStore;
  readonly view: FleetView;
  /**
   * @param defaultMs the limit without --timeout; 0 for none
   * @returns false if the time is over first
   */
  until(isDone: () => boolean | Promise<boolean>, defaultMs: number): Promise<boolean>;
}

/** @returns the exit code @throws ConfigError */
export type LiveCommand = (fleet: LiveFleet, invocation: Invocation) => Promise<number>;

export async function runLive(command: LiveCommand, hub: HubStore, invocation: Invocation): Promise<number> {
  const { timeout } = invocation.values;
  const givenMs = timeout === undefined ? undefined : duration().parse(timeout, 'timeout');
  const [view, failure] = [new FleetView(hub), new AbortController()];
  const until: LiveFleet['until'] = async (isDone, defaultMs) => {
    const endMs = hub.clock.monotonicMs() + ((givenMs ?? defaultMs) || Infinity);
    while (!(await isDone())) {
      if (hub.clock.monotonicMs() >= endMs) return false;
      await sleep(LOOK_MS);
      failure.signal.throwIfAborted();
    }
    return true;
  };
  try {
    await view.load((error) => failure.abort(error));
    return await command({ hub, view, until }, invocation);
  } finally {
    view.stop();
  }
}
