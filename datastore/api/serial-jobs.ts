import { errTimeout } from '../base/errors.ts';
import type { RpcCall } from './grpc/types.ts';

/**
 * Runs the jobs of each client host one after another. For jobs that take much memory before it counts for
 * their client: in time slices, thousands of them would grow side by side. No host waits for another.
 */
export class SerialJobs {
  /** By the name of the host, so that connecting again is no advantage. */
  readonly #last = new Map<string, Promise<void>>();

  /** Rejects without running the job if the call has ended before its turn. */
  run<T>(call: RpcCall, job: () => Promise<T>): Promise<T> {
    const { name } = call.memory.host;
    const previous = this.#last.get(name) ?? Promise.resolve();
    const result = previous.then(() => (call.ended ? Promise.reject(errTimeout()) : job()));
    const forget = (): void => {
      if (this.#last.get(name) === done) this.#last.delete(name);
    };
    const done = result.then(forget, forget);
    this.#last.set(name, done);
    return result;
  }
}
