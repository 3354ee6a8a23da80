/**
 * Closes old connections, so that clients also connect to replicas that started later. As grpc-go's
 * keepalive.ServerParameters.MaxConnectionAge, but outside of a group a connection with an open watch stays:
 * another replica would refuse the revision at which the watch continues.
 */
import type { Clock, Timer } from '../../host/host.ts';
import type { Http2Connection } from '../http2/connection.ts';

export interface ConnectionAgeOptions {
  readonly clock: Clock;
  /** Uniform in [0, 1): varies the age. */
  readonly random?: () => number;
  /** Age at which a connection is closed; absent or 0: never. */
  readonly connectionAgeMs?: number;
  /** How long calls may continue after that. */
  readonly connectionAgeGraceMs?: number;
}

export interface AgingCallbacks {
  readonly mustStay: () => boolean;
  /** The client has been asked to reconnect: ends the calls that never end by themselves. */
  readonly onRetired: () => void;
  /** The grace period is over. */
  readonly onGraceOver: () => void;
}

/** The age varies by this fraction, so that connections opened together are not closed together. */
const jitter = 0.1;

/** Starts the age limit of a new connection. Cancel it when the connection is closed. */
export function limitConnectionAge(
  { clock, random = () => 0.5, connectionAgeMs = 0, connectionAgeGraceMs = 30_000 }: ConnectionAgeOptions,
  connection: Http2Connection,
  { mustStay, onRetired, onGraceOver }: AgingCallbacks,
): { cancel(): void } {
  if (connectionAgeMs <= 0) return { cancel() {} };
  const ageMs = connectionAgeMs * (1 + jitter * (2 * random() - 1));
  let timer: Timer;
  const afterWatches = (delayMs: number, next: () => void): void => {
    timer = clock.after(delayMs, () => (mustStay() ? afterWatches(ageMs, next) : next()));
  };
  afterWatches(ageMs, () => {
    // The client may open a watch before it learns that the connection is retired.
    afterWatches(connectionAgeGraceMs, onGraceOver);
    connection.retire('max_age');
    onRetired();
  });
  return { cancel: () => timer.cancel() };
}
