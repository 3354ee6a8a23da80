/**
 * This replica's entry in --initial-cluster. As in etcd it must be right only at the first start: later the
 * data directory has the members, and hosts may have other names and addresses.
 */
import type { Resolver } from '../host/host.ts';
import { parseInitialCluster, type InitialMember } from './cluster.ts';
import { ConfigError } from './errors.ts';
import { isIpAddress, parseAddress } from './urls.ts';

interface OwnOptions {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
}

export interface InitialClusterMismatch {
  readonly message: string;
  /** The peer URLs that --initial-cluster has for this replica. */
  readonly listedUrls: readonly string[];
}

const named = (name: string, urls: readonly string[]): string =>
  urls.map((url) => `${name}=${url}`).join(',');

/** With the texts of etcd. Undefined: the entry has exactly the advertised URLs. */
export function mismatchOf(
  members: readonly InitialMember[],
  { name, advertisePeerUrls: advertised }: OwnOptions,
): InitialClusterMismatch | undefined {
  const listedUrls = members.find((member) => member.name === name)?.peerUrls ?? [];
  const mismatch = (message: string): InitialClusterMismatch => ({ message, listedUrls });
  if (listedUrls.length === 0)
    return mismatch(`couldn't find local name "${name}" in the initial cluster configuration`);
  const missing = listedUrls.filter((url) => !advertised.includes(url));
  if (missing.length > 0)
    return mismatch(
      `--initial-cluster has ${named(name, missing)} but missing from ` +
        `--initial-advertise-peer-urls=${advertised.join(',')}`,
    );
  const extra = advertised.filter((url) => !listedUrls.includes(url));
  if (extra.length === 0) return undefined;
  return mismatch(
    `--initial-advertise-peer-urls has ${extra.join(',')} but missing from ` +
      `--initial-cluster=${named(name, listedUrls)}`,
  );
}

/** The members, with one that has this replica's name. It replaces one that has its URLs. */
export function withOwnMember(
  members: readonly InitialMember[],
  { name, advertisePeerUrls }: OwnOptions,
  token: string,
): readonly InitialMember[] {
  if (members.some((member) => member.name === name)) return members;
  const others = members.filter(({ peerUrls }) => !peerUrls.some((url) => advertisePeerUrls.includes(url)));
  const entries = others.map((member) => named(member.name, member.peerUrls));
  return parseInitialCluster([...entries, named(name, advertisePeerUrls)].join(','), token);
}

/**
 * For a replica without a membership. Like etcd, accepts URLs that differ if their hosts have the same
 * address. @throws ConfigError
 */
export async function checkOwnMember(
  mismatch: InitialClusterMismatch | undefined,
  advertised: readonly string[],
  names: Pick<Resolver, 'addresses'>,
): Promise<void> {
  if (mismatch === undefined) return;
  const resolve = async (url: string): Promise<string[]> => {
    const { scheme, host, port, path } = parseAddress(url);
    if (path !== '') return [url];
    const addresses = isIpAddress(host) ? [host] : await names.addresses(host).catch(() => [host]);
    return addresses.map((address) => `${scheme} ${address} ${port}`);
  };
  const listed = await Promise.all(mismatch.listedUrls.map(resolve));
  const own = await Promise.all(advertised.map(resolve));
  const covers = (some: string[][], others: string[][]): boolean =>
    some.every((addresses) => addresses.some((address) => others.flat().includes(address)));
  if (!covers(listed, own) || !covers(own, listed)) throw new ConfigError(mismatch.message);
}
