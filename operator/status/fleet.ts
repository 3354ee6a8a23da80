/** The link to the hub of a fleet, from the reports of the replicas. */
import type { EdgeStoreStatus } from '../resource/status.ts';
import type { StatusInput } from './input.ts';

/** A link that is down does not make the store Degraded: a site is meant to work without its hub. */
export function fleetStatus({ store, reports }: StatusInput): Pick<EdgeStoreStatus, 'fleet'> {
  const links = [...reports.values()].flatMap(({ fleet }) => fleet ?? []);
  if (links.length === 0 && store.spec.fleet === undefined) return {};
  const site = links.find((link) => link.site !== '')?.site;
  // If all stand by, the carrier is in another cluster of a federation, or has missed one request.
  const connected =
    links.some(({ state }) => state === 'carrying') ||
    (links.length > 0 && links.every(({ state }) => state === 'standby'));
  const reason = links.find(({ state }) => state !== 'standby')?.reason ?? 'no replica reports a link';
  return {
    fleet: {
      ...(site === undefined ? {} : { site }),
      connected,
      ...(connected ? {} : { message: reason.slice(0, 2_048) }),
    },
  };
}
