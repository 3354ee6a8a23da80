/** The options with which a group of two voters names its witness. */
import { ConfigError } from './errors.ts';
import { grouped } from './option.ts';
import { isLoopback, parseAddress, parseAddresses, type Address } from './urls.ts';
import { file, invalid, text, type ValueType } from './value-types.ts';

/** null: there is no witness. */
type WitnessStore = 'hub' | readonly Address[] | null;

const witnessStore: ValueType<WitnessStore> = {
  syntax: 'list',
  parse(value, option) {
    if (value === '') return null;
    if (value === 'hub') return value;
    try {
      const addresses = parseAddresses(value);
      const odd = addresses.find(({ host }) => host === '');
      if (odd !== undefined) throw new ConfigError(`${odd.url} has no host`);
      return addresses;
    } catch (error) {
      const forms = 'must be "hub", or URLs like https://witness.example:2379';
      throw invalid(value, option, `${forms} (${(error as Error).message})`);
    }
  },
};

export const witnessOptions = grouped('Replication', {
  witnessStore: {
    name: 'witness',
    type: witnessStore,
    default: '',
    help: `
      Client URLs of another etcd or EdgeStore, or 'hub' for the hub of this site's fleet. One key there decides
      which of a group's two voters goes on when they lose each other. Needs --group, and implies
      --without-quorum=stop.`,
  },
  witnessKey: {
    name: 'witness-key',
    type: text,
    default: '',
    help: 'The key at the witness. Each group needs its own. Default: /edgestore/witness/GROUP.',
  },
  witnessCaFile: {
    name: 'witness-cacert',
    type: file,
    default: '',
    help: "Path to the CA certificates that verify the witness. Default: the system's.",
  },
  witnessCertFile: {
    name: 'witness-cert',
    type: file,
    default: '',
    help: 'Path to the client certificate for the witness.',
  },
  witnessCertKeyFile: {
    name: 'witness-cert-key',
    type: file,
    default: '',
    help: 'Path to the private key of --witness-cert.',
  },
  witnessUser: {
    name: 'witness-user',
    type: text,
    default: '',
    help: 'The user at the witness, who must be allowed to read and write --witness-key.',
  },
  witnessPasswordFile: {
    name: 'witness-password-file',
    type: file,
    default: '',
    help: 'Path to a file with the password of --witness-user.',
  },
});

export type WitnessSettings = {
  readonly [Field in keyof typeof witnessOptions]: ReturnType<
    (typeof witnessOptions)[Field]['type']['parse']
  >;
};

interface GroupValues {
  readonly group: string;
  readonly withoutQuorum: '' | 'stop' | 'continue';
  readonly writeAcks: number;
  readonly groupVoters: number;
  readonly listenClientUrls: readonly Address[];
  readonly advertiseClientUrls: readonly string[];
}

/** Checks the options of a witness, and adds what they imply. @throws ConfigError */
export function withWitness<Values extends WitnessSettings & GroupValues>(values: Values): Values {
  const { witnessStore: store, group } = values;
  const detail = Object.entries(witnessOptions).find(
    ([field]) => field !== 'witnessStore' && values[field as keyof WitnessSettings] !== '',
  )?.[1].name;
  if (store === null) {
    if (detail !== undefined) throw new ConfigError(`--${detail} needs --witness`);
    return values;
  }
  checkGroup(values);
  if (store !== 'hub') checkAccess(store, values);
  else if (detail !== undefined)
    throw new ConfigError(
      `--${detail} cannot be used with --witness=hub: the hub knows the site by its certificate, and chooses the key`,
    );
  return { ...values, withoutQuorum: 'stop', witnessKey: values.witnessKey || `/edgestore/witness/${group}` };
}

function checkGroup({ group, withoutQuorum, writeAcks, groupVoters }: GroupValues): void {
  if (group === '') throw new ConfigError('--witness needs --group');
  const refuse = (flag: string, reason: string): never => {
    throw new ConfigError(`--witness cannot be used with ${flag}: ${reason}`);
  };
  if (withoutQuorum === 'continue')
    refuse('--without-quorum=continue', 'a witness lets only one voter go on');
  if (writeAcks > 1) refuse(`--write-acks=${writeAcks}`, 'the voter that goes on alone could not write');
  if (groupVoters !== 0 && groupVoters !== 2)
    refuse(`--group-voters=${groupVoters}`, 'a witness decides between two voters');
}

function checkAccess(urls: readonly Address[], values: WitnessSettings & GroupValues): void {
  if ((values.witnessCertFile === '') !== (values.witnessCertKeyFile === ''))
    throw new ConfigError('--witness-cert and --witness-cert-key must be given together');
  if ((values.witnessUser === '') !== (values.witnessPasswordFile === ''))
    throw new ConfigError('--witness-user and --witness-password-file must be given together');
  const plain = urls.find(({ tls }) => !tls);
  if (plain !== undefined && values.witnessCaFile + values.witnessCertFile !== '')
    throw new ConfigError(`--witness-cacert and --witness-cert need https, but --witness has ${plain.url}`);
  const ownUrls = [...values.listenClientUrls, ...values.advertiseClientUrls.map(parseAddress)];
  const own = urls.find((url) => ownUrls.some((ownUrl) => leadsTo(url, ownUrl)));
  if (own !== undefined)
    throw new ConfigError(`--witness has this replica's own URL ${own.url}: a witness is another store`);
}

function leadsTo(url: Address, own: Address): boolean {
  const hostOf = ({ host }: Address): string => (host === 'localhost' ? '127.0.0.1' : host);
  const takesAll = own.host === '0.0.0.0' || own.host === '::';
  return url.port === own.port && (hostOf(url) === hostOf(own) || (takesAll && isLoopback(url.host)));
}
