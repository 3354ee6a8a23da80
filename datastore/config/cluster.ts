/** The initial cluster: its members, their IDs as etcd computes them, and their slots. */
import { createHash } from 'node:crypto';
import { ConfigError } from './errors.ts';
import { parseAddress } from './urls.ts';
import { limits } from '../base/limits.ts';

export const DEFAULT_CLUSTER_TOKEN = 'etcd-cluster';

/** A member that --initial-cluster lists. */
export interface InitialMember {
  readonly name: string;
  /** Sorted. */
  readonly peerUrls: readonly string[];
  readonly id: bigint;
}

function firstEightBytes(data: Uint8Array | string): bigint {
  return createHash('sha1').update(data).digest().readBigUInt64BE(0);
}

/** etcd's ID of a bootstrap member: SHA-1 over its sorted peer URLs and the cluster token. */
export function memberId(peerUrls: readonly string[], token: string): bigint {
  return firstEightBytes(peerUrls.toSorted().join('') + token);
}

/** etcd's cluster ID: SHA-1 over the sorted IDs of the members. */
export function clusterId(memberIds: readonly bigint[]): bigint {
  const bytes = Buffer.alloc(8 * memberIds.length);
  memberIds.toSorted((a, b) => (a < b ? -1 : 1)).forEach((id, i) => bytes.writeBigUInt64BE(id, 8 * i));
  return firstEightBytes(bytes);
}

/**
 * Parses `NAME=URL,NAME=URL`. A member with several URLs is listed several times. Sorted by name.
 * @throws ConfigError
 */
export function parseInitialCluster(text: string, token: string): InitialMember[] {
  const urls = new Map<string, string[]>();
  for (const part of text
    .split(',')
    .map((piece) => piece.trim())
    .filter((piece) => piece !== '')) {
    const equals = part.indexOf('=');
    if (equals <= 0) throw new ConfigError(`--initial-cluster: "${part}" is not NAME=URL`);
    const name = part.slice(0, equals);
    let url: string;
    try {
      url = parseAddress(part.slice(equals + 1)).url;
    } catch (error) {
      throw new ConfigError(`--initial-cluster: ${(error as Error).message}`);
    }
    // The same pair may occur twice: the operator lists the first members, then the replica itself.
    const known = urls.get(name) ?? [];
    if (!known.includes(url)) urls.set(name, [...known, url]);
  }
  const all = [...urls.values()].flat();
  if (new Set(all).size !== all.length) throw new ConfigError(`initial cluster ${text} has duplicate url`);
  return [...urls.keys()].sort().map((name) => {
    const peerUrls = (urls.get(name) ?? []).sort();
    return { name, peerUrls, id: memberId(peerUrls, token) };
  });
}

/** N of a name that ends in -N, like that of a StatefulSet's pod. Null if there is none. */
export function ordinalOf(name: string): number | null {
  const digits = /-(\d{1,3})$/.exec(name)?.[1];
  return digits === undefined ? null : Number(digits);
}

/**
 * An ordinal for each name, the same on every replica that has the same list. If each name ends in a
 * different -N that can be a slot, the ordinals are these numbers; otherwise they are the positions in the
 * sorted list.
 */
export function ordinals(names: readonly string[], slotBase = 0): Map<string, number> {
  const sorted = names.toSorted();
  const numbers = sorted.map((name) => ordinalOf(name) ?? Number.NaN);
  const usable =
    numbers.every((n) => slotBase + n < limits.slots) && new Set(numbers).size === numbers.length;
  return new Map(sorted.map((name, i) => [name, usable ? (numbers[i] ?? i) : i]));
}

/** --slot-base plus the number at the end of a name; null if there is none, or that is no slot. */
export function slotByName(name: string, slotBase: number): number | null {
  const ordinal = ordinalOf(name);
  return ordinal !== null && slotBase + ordinal < limits.slots ? slotBase + ordinal : null;
}

/** Whether a name is numbered like a pod of a StatefulSet, and not after an address (ip-10-0-1-10). */
export const isPodName = (name: string, slotBase: number): boolean =>
  slotByName(name, slotBase) !== null && !/(^|\D)\d{1,3}(-\d{1,3}){3}$/.test(name);
