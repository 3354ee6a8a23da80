import { errTimeout } from '../../base/errors.ts';
import type { RpcCall } from '../grpc/types.ts';

/**
 * Runs the jobs of each client host one after another. For jobs that take much memory before it counts for
 * their client: in time slices, thousands of them would grow side by side. No host waits for another.
 */
export class SerialJobs {
  readonly #last = new WeakMap<object, Promise<void>>();

  /** Rejects without running the job if the call has ended before its turn. */
  run<T>(call: RpcCall, job: () => Promise<T>): Promise<T> {
    const { host } = call.memory;
    const previous = this.#last.get(host) ?? Promise.resolve();
    const result = previous.then(() => (call.ended ? Promise.reject(errTimeout()) : job()));
    this.#last.set(host, result.then(ignore, ignore));
    return result;
  }
}

const ignore = (): void => {};
