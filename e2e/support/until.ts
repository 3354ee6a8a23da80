/** The one way in which suites wait: for a condition, and not for a time. */
import { setTimeout as sleep } from 'node:timers/promises';

type Check<T> = () => T | undefined | false | Promise<T | undefined | false>;

/**
 * Calls `check` every `intervalMs` until it returns something other than false or undefined, and returns
 * that. An error counts as "not yet", so `check` can use `assert` and end with `return true`. After
 * `timeoutSeconds`, throws with the error of the last call.
 * @param what the expected state, for that error
 */
export async function until<T>(
  what: string,
  timeoutSeconds: number,
  check: Check<T>,
  intervalMs = 250,
): Promise<T> {
  const deadline = Date.now() + timeoutSeconds * 1000;
  for (;;) {
    let lastError = '';
    try {
      const found = await check();
      if (found !== undefined && found !== false) return found;
    } catch (error) {
      lastError = `; last error: ${String(error)}`;
    }
    if (Date.now() > deadline) throw new Error(`expected within ${timeoutSeconds} s: ${what}${lastError}`);
    await sleep(intervalMs);
  }
}

/** Waits like `until`, and returns the seconds that it took. */
export async function secondsUntil(...args: Parameters<typeof until>): Promise<number> {
  const from = Date.now();
  await until(...args);
  return (Date.now() - from) / 1000;
}
