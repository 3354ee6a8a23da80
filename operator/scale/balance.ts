/** Plans which replicas close client connections, so that all have about the same number. */
import type { V1Service } from '@kubernetes/client-node';
import { CLIENT_PORT } from '../desired/names.ts';
import { sessionAffinityOf } from '../desired/services.ts';
import { BALANCE_READS_MIN, BALANCE_READS_SHARE, BALANCE_STEP_SHARE, BALANCE_TOLERANCE } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';

/** Whether a client of the Service NAME-client may reach any replica when it reconnects. */
export const spreadsClients = (store: EdgeStore): boolean =>
  sessionAffinityOf(store) === 'None' && store.spec.service.trafficDistribution === undefined;

/** Each HOST:PORT at which clients reach a Service. */
export function balancedAddresses(store: EdgeStore, service: KubeObject, domain: string): string[] {
  const { name, namespace } = service.metadata;
  const { spec, status } = service as Plain<V1Service>;
  const qualified = `${name}.${namespace}.svc.${domain}`;
  const hosts = [
    ...[name, `${name}.${namespace}`, `${name}.${namespace}.svc`, qualified, `${qualified}.`],
    ...(spec?.clusterIPs ?? []),
    ...(status?.loadBalancer?.ingress ?? []).flatMap(({ ip, hostname }) => [ip, hostname]),
  ].filter((host) => host !== undefined);
  return [
    ...hosts.map((host) => `${host.includes(':') ? `[${host}]` : host}:${CLIENT_PORT}`),
    ...(store.spec.service.aliases ?? []),
  ];
}

export const sumOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0);

/**
 * How many connections each replica closes in the next round; null if they are spread well enough.
 * @param counts the number of connections of each replica
 */
export function planShedding(counts: readonly number[]): number[] | null {
  const total = sumOf(counts);
  const mean = total / counts.length;
  // No replica stays idle if there are enough connections for all.
  const least = Math.max(Math.floor(mean * (1 - BALANCE_TOLERANCE)), mean >= 1 ? 1 : 0);
  const most = Math.ceil(mean * (1 + BALANCE_TOLERANCE));
  if (counts.every((count) => count >= least && count <= most)) return null;
  // The fullest replicas keep the remainder of the division.
  const fullest = [...counts.keys()].sort((a, b) => counts[b]! - counts[a]!).slice(0, total % counts.length);
  return counts.map((count, replica) => {
    const share = Math.floor(mean) + (fullest.includes(replica) ? 1 : 0);
    return Math.min(Math.max(0, count - share), Math.ceil(count * BALANCE_STEP_SHARE));
  });
}

/**
 * Which replica gives away how many reads a second in the next round; null if they are spread well enough.
 * Equal numbers of connections are not enough: a kube-apiserver has a hundred, most of them nearly idle.
 */
export function planReadShedding(rates: readonly number[]): { replica: number; reads: number } | null {
  const [least, most, mean] = [Math.min(...rates), Math.max(...rates), sumOf(rates) / rates.length];
  if (mean < BALANCE_READS_MIN || least >= mean * BALANCE_READS_SHARE) return null;
  // Less than the difference, or the two would only swap places. More than half of it, so that one of two
  // equally busy clients moves.
  return { replica: rates.indexOf(most), reads: Math.floor((most - least) * 0.6) };
}
