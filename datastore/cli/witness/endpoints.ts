/** Keeps a connection to one endpoint of a witness, and goes on to the next when that fails. */
import { status } from '@grpc/grpc-js';
import { printable } from '../../base/printable.ts';
import { witnessLimits } from '../../base/witness-store.ts';
import type { Endpoint } from '../client.ts';
import { Connection, type WitnessCredentials } from './connection.ts';

/** The store has answered, and no other connection would get another answer. */
export class UnfitWitnessError extends Error {}

export class Endpoints {
  readonly #endpoints: readonly Endpoint[];
  readonly #credentials: WitnessCredentials;
  #current = 0;
  #connection: Connection | null = null;
  #isClosed = false;

  constructor(endpoints: readonly Endpoint[], credentials: WitnessCredentials) {
    this.#endpoints = endpoints;
    this.#credentials = credentials;
  }

  /**
   * Tries the connection that is open, and then a new one to each endpoint. There is no backoff: the caller sets
   * the pace.
   * @param work must be safe to repeat
   */
  async use<T>(work: (connection: Connection, deadlineMs: number) => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + witnessLimits.call_ms;
    const failures = new Map<string, string>();
    let attempts = this.#endpoints.length + Number(this.#connection !== null);
    while (attempts-- > 0 && performance.now() < deadlineMs) {
      if (this.#isClosed) throw new Error('the connection to the witness is closed');
      const endpoint = this.#endpoints[this.#current]!;
      const connection = (this.#connection ??= new Connection(endpoint, this.#credentials));
      try {
        return await work(connection, deadlineMs);
      } catch (error) {
        failures.set(endpoint.address, reasonOf(error));
        if (this.#isFinal(error)) break;
        this.#drop(connection);
      }
    }
    throw new Error(
      [...failures]
        .map((failure) => failure.join(': '))
        .sort()
        .join('; '),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  /** A new token would have the same permissions, but a new certificate may name another user. */
  #isFinal(error: unknown): boolean {
    const isDenied = (error as { code?: status }).code === status.PERMISSION_DENIED;
    return error instanceof UnfitWitnessError || (isDenied && this.#credentials.user !== undefined);
  }

  #drop(connection: Connection): void {
    if (connection !== this.#connection) return;
    connection.close();
    this.#connection = null;
    this.#current = (this.#current + 1) % this.#endpoints.length;
  }
}

/** Without gRPC's times, so that a problem that lasts keeps its text. */
function reasonOf(error: unknown): string {
  const { code, details, message } = error as { code?: status; details?: string; message: string };
  if (code === status.DEADLINE_EXCEEDED) return 'no response in time';
  if (code === status.PERMISSION_DENIED)
    return 'permission denied: the user must be allowed to read and write the key';
  const noise =
    /^No connection established\. Last error: (Error: )?| \(\d{4}-[\dTZ:.-]+\)|\.? Resolution note:.*/g;
  return printable((details || message).slice(0, 500).replace(noise, ''));
}
