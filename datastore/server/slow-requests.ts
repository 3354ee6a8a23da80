/** Logs requests that take longer than --warning-unary-request-duration, with the message of etcd. */
import type { CallObserver } from '../api/grpc/types.ts';
import type { Clock } from '../host/host.ts';
import type { Logger } from '../host/log.ts';

/** When a replica is overloaded, all requests are slow. A line for each would make that worse. */
const LINE_INTERVAL_MS = 1_000;
/** These calls wait for other clients, for as long as it takes. */
const WAITING = new Set(['Lock', 'Campaign']);

/** @param limitMs 0: nothing is logged */
export function loggingSlowRequests(
  observer: CallObserver,
  limitMs: number,
  clock: Pick<Clock, 'monotonicMs'>,
  log: Logger,
): CallObserver {
  if (limitMs === 0) return observer;
  let loggedMs = -Infinity;
  let notLogged = 0;
  return {
    started: (method) => observer.started(method),
    received: (method, bytes) => observer.received(method, bytes),
    sent: (method, bytes) => observer.sent(method, bytes),
    handled(method, code, seconds, client) {
      observer.handled(method, code, seconds, client);
      if (seconds * 1_000 <= limitMs || method.type !== 'unary' || WAITING.has(method.name)) return;
      if (clock.monotonicMs() - loggedMs < LINE_INTERVAL_MS) {
        notLogged++;
        return;
      }
      log.warn('request stats', {
        method: `/${method.service}/${method.name}`,
        tookMs: Math.round(seconds * 1_000),
        remote: client?.address,
        code,
        notLogged,
      });
      loggedMs = clock.monotonicMs();
      notLogged = 0;
    },
  };
}
