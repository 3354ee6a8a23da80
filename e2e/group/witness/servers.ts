/** The stores that can be a witness, as real processes. */
import { generateKeyPairSync } from 'node:crypto';
import { rmSync, writeFileSync } from 'node:fs';
import type { WitnessKey } from '../../../datastore/base/witness-key.ts';
import { keyAt } from '../../../datastore/base/witness-store.ts';
import { openWitnessStore } from '../../../datastore/cli/witness/remote-store.ts';
import { settingsFrom } from '../../../datastore/config/settings.ts';
import { fromFlags } from '../../../datastore/config/sources.ts';
import type { Address } from '../../../datastore/config/urls.ts';
import { HubWitness } from '../../../datastore/fleet/link/hub-witness.ts';
import { pack } from '../../../datastore/fleet/protocol/shapes.ts';
import { ask } from '../../../datastore/fleet/transport/dial.ts';
import { parseToken } from '../../../datastore/fleet/transport/token.ts';
import { createCa, createCertificate } from '../../../datastore/host/certificates.ts';
import { nodeClock } from '../../../datastore/host/node-clock.ts';
import type { WitnessUnderTest } from '../../../datastore/testing/witness-key.contract.ts';
import { edgestoreLauncher, edgestoreMain } from '../../support/edgestore.ts';
import { etcdLauncher } from '../../support/etcd.ts';
import { Cluster, type ClusterOptions, type Launcher } from '../../support/member.ts';
import { output } from '../../support/output.ts';
import { freePort } from '../../support/ports.ts';
import { Program } from '../../support/process.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';

export const GROUP = 'shop';
export const KEY = `/edgestore/witness/${GROUP}`;
export const QUORUM = ['--group=main', '--without-quorum=stop'];

export interface WitnessServer extends Omit<WitnessUnderTest, 'voters'>, AsyncDisposable {
  /** With which a voter names it. */
  readonly flags: readonly string[];
  /** The key, as a voter has it. */
  open(): Promise<WitnessKey>;
  /** Lets the site with this client URL use the witness. */
  admit?(endpoint: string): Promise<void>;
}

export const edgestore = (...words: string[]): Promise<string> =>
  output(process.execPath, [edgestoreMain(), ...words]);

export function openKey(flags: readonly string[]): WitnessKey {
  const settings = settingsFrom(fromFlags([`--group=${GROUP}`, ...flags]).values);
  const store = openWitnessStore(settings.witnessStore as Address[], settings, settings.clusterId);
  return keyAt(store, settings.witnessKey, { description: '', isExclusive: false });
}

export async function writeCertificates(dir: TempDir): Promise<NonNullable<ClusterOptions['mutualTls']>> {
  const validity = { fromMs: Date.now() - 60_000, untilMs: Date.now() + 86_400_000 };
  const ca = await createCa('witness', validity);
  const own = await createCertificate(ca, { name: 'machine', hosts: ['127.0.0.1'] }, validity);
  const files = { ca: dir.join('ca.crt'), cert: dir.join('tls.crt'), key: dir.join('tls.key') };
  writeFileSync(files.ca, ca.certPem);
  writeFileSync(files.cert, own.certPem);
  writeFileSync(files.key, own.keyPem);
  return files;
}

export class StoreServer implements WitnessServer {
  readonly dir: TempDir;
  readonly cluster: Cluster;
  readonly flags: string[];
  readonly #access: string[] = [];

  private constructor(dir: TempDir, cluster: Cluster) {
    this.dir = dir;
    this.cluster = cluster;
    this.flags = [`--witness=${cluster.endpoints.join()}`];
  }

  /** @param options `isSecured`: with mutual TLS, and a user who may touch only the key */
  static async start(
    launcher: Launcher,
    options: Omit<ClusterOptions, 'dir'> & { isSecured?: boolean } = {},
  ): Promise<StoreServer> {
    const dir = TempDir.create('witness');
    const mutualTls = options.isSecured ? await writeCertificates(dir) : undefined;
    const server = new StoreServer(
      dir,
      await Cluster.create(launcher, { ...options, dir, ...(mutualTls && { mutualTls }) }),
    );
    await server.cluster.start();
    if (mutualTls) await server.#secure(mutualTls);
    return server;
  }

  etcdctl(...words: string[]): Promise<string> {
    const flags = [`--endpoints=${this.cluster.endpoints[0]}`, '--dial-timeout=30s', '--command-timeout=30s'];
    return output(tool('etcdctl'), [...flags, ...this.#access, ...words]);
  }

  open = async (): Promise<WitnessKey> => openKey(this.flags);

  disturb = async (): Promise<void> => {
    const { header } = JSON.parse(await this.etcdctl('put', 'other', 'key', '-wjson')) as {
      header: { revision: number };
    };
    await this.etcdctl('compact', String(header.revision));
    await this.etcdctl('defrag');
    await this.kill();
    await this.cluster.start();
  };

  /** The restore has the flags of the first start, so etcd keeps its cluster id. */
  backUp = async (): Promise<() => Promise<void>> => {
    const file = this.dir.join('backup.db');
    await this.etcdctl('snapshot', 'save', file);
    const { members, peerPorts, endpoints, kind } = this.cluster;
    const peerUrls = endpoints.map((url, i) => url.replace(/\d+$/, String(peerPorts[i])));
    return async () => {
      await this.kill();
      for (const [i, { name, dataDir }] of members.entries()) {
        rmSync(dataDir, { recursive: true });
        const words = [
          ...['snapshot', 'restore', file, `--data-dir=${dataDir}`, `--name=${name}`],
          `--initial-cluster=${members.map((member, at) => `${member.name}=${peerUrls[at]}`).join()}`,
          `--initial-advertise-peer-urls=${peerUrls[i]}`,
          `--initial-cluster-token=e2e-${new URL(endpoints[0]!).port}`,
        ];
        await (kind === 'etcd' ? output(tool('etcdutl'), words) : edgestore(...words));
      }
      await this.cluster.start();
    };
  };

  async kill(): Promise<void> {
    await Promise.all(this.cluster.members.map((member) => member.kill()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    this.dir.remove();
  }

  async #secure({ ca, cert, key }: NonNullable<ClusterOptions['mutualTls']>): Promise<void> {
    this.#access.push(`--cacert=${ca}`, `--cert=${cert}`, `--key=${key}`);
    for (const command of [
      'user add root:root',
      'user add shop:secret',
      'role add shop',
      `role grant-permission shop readwrite ${KEY}`,
      'user grant-role shop shop',
      'auth enable',
    ])
      await this.etcdctl(...command.split(' '));
    this.#access.push('--user=root:root');
    writeFileSync(this.dir.join('password'), 'secret\n');
    this.flags.push(`--witness-cacert=${ca}`, `--witness-cert=${cert}`, `--witness-cert-key=${key}`);
    this.flags.push('--witness-user=shop', `--witness-password-file=${this.dir.join('password')}`);
  }
}

/** A gateway in front of a store. */
export class HubServer implements WitnessServer {
  readonly flags = ['--witness=hub'];
  readonly store: StoreServer;
  readonly #url: string;
  readonly #gateway: Program;
  #credentials: Uint8Array | undefined;

  private constructor(store: StoreServer, port: number, main: string) {
    this.store = store;
    this.#url = `wss://127.0.0.1:${port}`;
    this.#gateway = new Program({
      name: 'gateway',
      command: process.execPath,
      args: [main, 'fleet', 'hub', `--listen=127.0.0.1:${port}`, `--etcd=${store.cluster.endpoints.join()}`],
      logFile: store.dir.join('gateway.log'),
    });
  }

  static async start(launcher: Launcher, gatewayMain = edgestoreMain()): Promise<HubServer> {
    const hub = new HubServer(await StoreServer.start(launcher), await freePort(), gatewayMain);
    hub.#gateway.start();
    await hub.#ca();
    return hub;
  }

  async open(): Promise<WitnessKey> {
    this.#credentials ??= await this.#join();
    return keyAt(new HubWitness(() => this.#credentials, '', nodeClock), GROUP, {
      description: '',
      isExclusive: true,
    });
  }

  async admit(endpoint: string): Promise<void> {
    await edgestore('fleet', 'join', this.#url, `--token=${await this.#token()}`, `--endpoints=${endpoint}`);
  }

  disturb = async (): Promise<void> => {
    await this.store.disturb();
    await this.#ca();
  };

  backUp = async (): Promise<() => Promise<void>> => {
    const restore = await this.store.backUp();
    return async () => {
      await this.#gateway.stop();
      await restore();
      this.#gateway.start();
      await this.#ca();
    };
  };

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#gateway.stop();
    await this.store[Symbol.asyncDispose]();
  }

  #ca(): Promise<string> {
    return until('the gateway serves', 120, () => ask({ url: this.#url }, nodeClock, '/ca'));
  }

  async #token(): Promise<string> {
    return (
      await edgestore('fleet', 'add', 'berlin', `--endpoints=${this.store.cluster.endpoints[0]}`)
    ).trim();
  }

  async #join(): Promise<Uint8Array> {
    const access = { url: this.#url, ca: await this.#ca() };
    const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const publicKey = keys.publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
    const body = JSON.stringify({ ...parseToken(await this.#token()), publicKey, isNew: true });
    const cert = await ask(access, nodeClock, '/join', body);
    return pack({
      ...access,
      site: 'berlin',
      cert,
      key: keys.privateKey.export({ type: 'pkcs8', format: 'pem' }),
    });
  }
}

export const witnessServers: Readonly<Record<string, () => Promise<WitnessServer>>> = {
  'etcd with TLS and a user': () => StoreServer.start(etcdLauncher(), { isSecured: true }),
  'EdgeStore with TLS and a user': () => StoreServer.start(edgestoreLauncher(), { isSecured: true }),
  'a quorum group': () => StoreServer.start(edgestoreLauncher(), { members: 3, flags: QUORUM }),
  'a hub on EdgeStore': () => HubServer.start(edgestoreLauncher()),
  'a hub on etcd': () => HubServer.start(etcdLauncher()),
};
