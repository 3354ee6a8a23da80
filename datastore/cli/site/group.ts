/** The flags that make the machines of a site one quorum group, and what they change in settings and keys. */
import { ConfigError } from '../../config/errors.ts';
import { readIfPresent } from './files.ts';
import type { ClusterKeys } from './keys.ts';
import { HUB, WITNESS_FILES, type SiteSettings, type SiteWitness } from './settings.ts';

export const groupFlags = {
  group: {
    type: 'string',
    value: 'NAME',
    help: `
      Make this machine and those that join it one quorum group with this name, instead of cells: two machines
      with --witness, or three. It cannot be changed later.`,
  },
  'shared-address': {
    type: 'string',
    value: 'HOST',
    help: "DNS name or IP address of a load balancer in front of a group's apiservers, for their certificates.",
  },
  witness: {
    type: 'string',
    value: 'URLS|hub',
    help: `
      The store that decides which of a group's two machines goes on alone: its client URLs, or the hub of the
      fleet. An empty value removes this flag, or one of the following.`,
  },
  'witness-key': {
    type: 'string',
    value: 'KEY',
    help: 'Key at the witness. Default: /edgestore/witness/GROUP/ and the random token of this cluster.',
  },
  'witness-user': { type: 'string', value: 'NAME', help: 'User at the witness.' },
  'witness-password-file': {
    type: 'string',
    value: 'FILE',
    help: 'Password of that user. This file and the next three are copied, also to the machine that joins.',
  },
  'witness-cacert': { type: 'string', value: 'FILE', help: 'CA certificate that verifies the witness.' },
  'witness-cert': { type: 'string', value: 'FILE', help: 'Client certificate for the witness.' },
  'witness-cert-key': { type: 'string', value: 'FILE', help: 'Key of that certificate.' },
} as const;

type GroupFlags = { readonly [flag in keyof typeof groupFlags]?: string | undefined };

const WITNESS_DETAILS = ['witness-key', 'witness-user', ...WITNESS_FILES] as const;
/** Those that `site apply` takes, too. */
export const CHANGEABLE_GROUP_FLAGS = ['shared-address', 'witness', ...WITNESS_DETAILS] as const;

function witnessOf({ witness: before, group, cluster }: SiteSettings, given: GroupFlags): SiteWitness | null {
  const store = given.witness ?? before?.store ?? '';
  if (store === '' || store === HUB) {
    const stray = WITNESS_DETAILS.find((flag) => given[flag]);
    if (stray !== undefined) throw new ConfigError(`--${stray} needs --witness with a URL`);
    return store === HUB ? { store, key: '', user: '', files: [] } : null;
  }
  return {
    store,
    // Shops that one script has set up may have the same name, and so has a shop that is set up again.
    key: (given['witness-key'] ?? before?.key) || `/edgestore/witness/${group}/${cluster}`,
    user: given['witness-user'] ?? before?.user ?? '',
    files: WITNESS_FILES.filter((flag) => given[flag] ?? before?.files.includes(flag)),
  };
}

/** A flag that is not given keeps its value. @throws ConfigError */
export function withGroupFlags(site: SiteSettings, given: GroupFlags): SiteSettings {
  if (site.group === undefined) {
    const stray = CHANGEABLE_GROUP_FLAGS.find((flag) => given[flag] !== undefined);
    if (stray !== undefined)
      throw new ConfigError(`--${stray} is only for a site that "edgestore site init --group NAME" sets up`);
    return site;
  }
  const { witness: _, sharedAddress: before, ...rest } = site;
  const witness = witnessOf(site, given);
  if (witness?.store === HUB && site.isInFleet !== true)
    throw new ConfigError('--witness=hub needs --fleet-hub and --fleet-token-file');
  const sharedAddress = given['shared-address'] ?? before;
  return { ...rest, ...(witness && { witness }), ...(sharedAddress && { sharedAddress }) };
}

/** Reads the files that the flags name, and drops those that `site` no longer uses. @throws ConfigError */
export function withWitnessFiles(keys: ClusterKeys, site: SiteSettings, given: GroupFlags): ClusterKeys {
  const { witness: before, ...rest } = keys;
  const files = (site.witness?.files ?? []).map((flag) => {
    const path = given[flag];
    const text = path === undefined ? before?.[flag] : readIfPresent(path);
    if (!text) throw new ConfigError(`--${flag}: ${path ?? 'its copy in keys.json'} is missing or empty`);
    if (flag !== 'witness-password-file' && !text.includes('-----BEGIN '))
      throw new ConfigError(`--${flag}: ${path} is not a PEM file`);
    return [flag, text] as const;
  });
  return files.length === 0 ? rest : { ...rest, witness: Object.fromEntries(files) };
}
