/** A cluster whose replicas are hosts of a `Network`, and the clients that the scenarios need. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { authority, certificate } from '../../../hack/cluster/certificates.ts';
import { edgestoreLauncher } from '../../support/edgestore.ts';
import { READY_LINE } from '../../support/member.ts';
import { Program } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { secondsUntil, until } from '../../support/until.ts';
import { Network } from './network.ts';

const START_MS = 180_000;
export const LOAD_VALUE_BYTES = 4_000;

export class Replica {
  readonly program: Program;
  readonly #endpoint: string;

  constructor(program: Program, endpoint: string) {
    this.program = program;
    this.#endpoint = endpoint;
  }

  async start(): Promise<void> {
    this.program.start();
    await this.program.waitForLine(READY_LINE, START_MS);
  }

  /** A request to the JSON gateway. */
  async call<Response>(path: string, request: object): Promise<Response> {
    const response = await fetch(`${this.#endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(60_000),
    });
    if (!response.ok) throw new Error(`${path} at ${this.program.name}: ${await response.text()}`);
    return (await response.json()) as Response;
  }

  /** The value is random, so that compression cannot help. */
  async put(key: string, bytes: number, lease = '0'): Promise<void> {
    await this.call('kv/put', { key: btoa(key), value: randomBytes(bytes).toString('base64'), lease });
  }

  async countKeys(): Promise<number> {
    const all = { key: btoa('\0'), range_end: btoa('\0'), count_only: true, serializable: true };
    return Number((await this.call<{ count?: string }>('kv/range', all)).count ?? 0);
  }

  /** The sum over all labels. */
  async metric(name: string): Promise<number> {
    const text = await (await fetch(`${this.#endpoint}/metrics`)).text();
    const samples = [...text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))];
    if (samples.length === 0) throw new Error(`${this.program.name} has no metric ${name}`);
    return samples.reduce((sum, [, value]) => sum + Number(value), 0);
  }
}

export class Sites implements AsyncDisposable {
  readonly network: Network;
  readonly replicas: readonly Replica[];
  /** Of the values that `write` has written. */
  writtenBytes = 0;
  #keys = 0;
  readonly #dir: TempDir;
  readonly #renewals: NodeJS.Timeout[] = [];

  /** @param sites the site of each replica */
  constructor(dir: TempDir, sites: readonly number[]) {
    this.#dir = dir;
    this.network = new Network(sites);
    const addresses = sites.map((_, host) => this.network.address(host));
    authority((file) => dir.join(file), 'ca');
    certificate((file) => dir.join(file), 'ca', 'peer', '/CN=peer', [
      'extendedKeyUsage=serverAuth,clientAuth',
      `subjectAltName=${addresses.map((address) => `IP:${address}`).join(',')}`,
    ]);
    writeFileSync(dir.join('secret'), randomBytes(32).toString('hex'), { mode: 0o600 });
    const peerUrls = addresses.map((address) => `https://${address}:2380`);
    const { command, args } = edgestoreLauncher();
    this.replicas = addresses.map((address, host) => {
      const name = `n${host}`;
      const endpoint = `http://${address}:2379`;
      const flags = [
        `--name=${name}`,
        `--data-dir=${dir.join(`${name}.data`)}`,
        `--listen-client-urls=${endpoint}`,
        `--advertise-client-urls=${endpoint}`,
        `--listen-peer-urls=${peerUrls[host]}`,
        `--initial-advertise-peer-urls=${peerUrls[host]}`,
        `--initial-cluster=${peerUrls.map((url, other) => `n${other}=${url}`).join(',')}`,
        `--peer-secret-file=${dir.join('secret')}`,
        `--peer-cert-file=${dir.join('peer.crt')}`,
        `--peer-key-file=${dir.join('peer.key')}`,
        `--peer-trusted-ca-file=${dir.join('ca.crt')}`,
        '--peer-client-cert-auth',
      ];
      const program = new Program({
        name,
        command: 'ip',
        args: [...this.network.exec(host), command, ...args, ...flags],
        logFile: dir.join(`${name}.log`),
      });
      return new Replica(program, endpoint);
    });
  }

  /** Starts the cluster while the lines are still fast, and waits until all replicas are linked. */
  async start(): Promise<void> {
    await this.network.start(this.#dir);
    await Promise.all(this.replicas.map((replica) => replica.start()));
    for (const replica of this.replicas) await this.write(replica, 1);
    await this.converged(60);
    for (const replica of this.replicas)
      await until(
        'all replicas are linked',
        60,
        async () => {
          return (await replica.metric('edgestore_peer_connected')) === this.replicas.length - 1;
        },
        1_000,
      );
  }

  /** Writes new keys with this many bytes in all. */
  async write(replica: Replica, bytes: number): Promise<void> {
    const valueBytes = Math.min(bytes, 10_000);
    for (let left = bytes; left > 0; left -= valueBytes) {
      await replica.put(`key-${this.#keys++}`, valueBytes);
      this.writtenBytes += valueBytes;
    }
  }

  /** Writes at these replicas in turn. No write waits for another, so a busy machine keeps the rate. */
  async load(writers: readonly Replica[], bytesPerSecond: number, seconds: number): Promise<void> {
    const count = Math.round((bytesPerSecond * seconds) / LOAD_VALUE_BYTES);
    const writes = Array.from({ length: count }, async (_, index) => {
      await sleep((1_000 * seconds * index) / count);
      await this.write(writers[index % writers.length]!, LOAD_VALUE_BYTES);
    });
    await Promise.all(writes);
  }

  /** How many of the written keys are missing at the replica that has the fewest. */
  async missingKeys(): Promise<number> {
    const written = this.#keys;
    return written - Math.min(...(await Promise.all(this.replicas.map((replica) => replica.countKeys()))));
  }

  /** Waits until every replica has every key. @returns the seconds that it took */
  converged(seconds: number): Promise<number> {
    return secondsUntil(
      'every replica has every key',
      seconds,
      async () => {
        const missing = await this.missingKeys();
        if (missing > 0) throw new Error(`${missing} of ${this.#keys} are missing`);
        return true;
      },
      1_000,
    );
  }

  /** Grants a lease with a key, and renews it until the end of the scenario. */
  async keepLease(replica: Replica, ttl: number): Promise<void> {
    const { ID } = await replica.call<{ ID: string }>('lease/grant', { TTL: ttl });
    const renew = (): void => void replica.call('lease/keepalive', { ID }).catch(() => undefined);
    this.#renewals.push(setInterval(renew, ttl * 200));
    await replica.put(`key-${this.#keys++}`, 1, ID);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const renewal of this.#renewals) clearInterval(renewal);
    await Promise.all(this.replicas.map(({ program }) => program.stop(0)));
    await this.network[Symbol.asyncDispose]();
  }
}
