/** Whether this replica serves clients, and if not, why. */
import { errStopped, errUnavailable, type EtcdError } from '../../base/errors.ts';

export class ServingState {
  #reason: string | null;
  #refusal: EtcdError | null;
  readonly #listeners = new Set<() => void>();

  /** @param reason why the replica does not serve at first, as 'starting'; null if it does */
  constructor(reason: string | null) {
    this.#reason = reason;
    this.#refusal = reason === null ? null : errUnavailable(reason);
  }

  /** The error for every call, or null while the replica serves. It makes clients try another endpoint. */
  refusal(): EtcdError | null {
    return this.#refusal;
  }

  /** Why the replica does not serve; null while it does. */
  get reason(): string | null {
    return this.#reason;
  }

  onChange(fn: () => void): () => void {
    this.#listeners.add(fn);
    return () => this.#listeners.delete(fn);
  }

  serve(): void {
    this.#set(null, null);
  }

  refuse(reason: string): void {
    this.#set(reason, errUnavailable(reason));
  }

  /** Refuses calls with etcd's error for a server that shuts down. */
  stop(): void {
    this.#set('stopped', errStopped());
  }

  #set(reason: string | null, refusal: EtcdError | null): void {
    this.#reason = reason;
    this.#refusal = refusal;
    for (const fn of this.#listeners) fn();
  }
}
