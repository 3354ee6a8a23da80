/** One PostgreSQL server under Patroni, from Debian's packages, with Patroni's default timing. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { sh } from '../../../hack/cluster/shell.ts';
import type { Hosts } from '../../support/hosts.ts';
import { Program, run } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';

const USER = 'postgres';

function programsOfPostgres(): string {
  const folder = '/usr/lib/postgresql';
  return `${folder}/${Math.max(...readdirSync(folder).map(Number))}/bin`;
}

function settings(name: string, address: string, home: string, endpoints: readonly string[]): object {
  return {
    scope: 'shop',
    name,
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    etcd3: { hosts: endpoints.map((endpoint) => new URL(endpoint).host) },
    bootstrap: {
      // With asynchronous replication, a primary that is cut off loses its last rows with any store.
      dcs: { synchronous_mode: true, postgresql: { use_pg_rewind: true } },
      initdb: ['data-checksums', 'no-sync'],
    },
    postgresql: {
      bin_dir: programsOfPostgres(),
      data_dir: `${home}/data`,
      pgpass: `${home}/pgpass`,
      listen: `${address}:5432`,
      connect_address: `${address}:5432`,
      authentication: { superuser: { username: USER }, replication: { username: 'standby' } },
      pg_hba: ['local all all trust', 'host all all samenet trust', 'host replication all samenet trust'],
      // Nothing may remain outside of the namespaces when the server is killed.
      parameters: { unix_socket_directories: home, dynamic_shared_memory_type: 'sysv' },
    },
  };
}

export class Database implements AsyncDisposable {
  readonly host: number;
  readonly name: string;
  readonly patroni: Program;
  readonly #address: string;
  readonly #psql = `${programsOfPostgres()}/psql`;

  /** Starts Patroni. The user postgres must be able to enter `dir`. */
  constructor(hosts: Hosts, host: number, endpoints: readonly string[], dir: TempDir) {
    this.host = host;
    this.name = `database${host}`;
    this.#address = hosts.address(host);
    const home = dir.join(this.name);
    mkdirSync(home);
    // JSON is YAML.
    writeFileSync(
      `${home}/patroni.yaml`,
      JSON.stringify(settings(this.name, this.#address, home, endpoints)),
    );
    sh('chown', '-R', USER, home);
    this.patroni = new Program({
      name: this.name,
      command: 'ip',
      args: [
        ...hosts.exec(host),
        // PostgreSQL outlives Patroni, but not its process namespace.
        ...['unshare', '--pid', '--ipc', '--mount-proc', '--kill-child'],
        ...['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--init-groups', '--pdeathsig=keep'],
        ...['patroni', 'patroni.yaml'],
      ],
      cwd: home,
      logFile: dir.join(`${this.name}.log`),
    });
    this.patroni.start();
  }

  /** @returns the rows, or undefined if the statement has failed or got no answer in time */
  async query(statement: string): Promise<string[] | undefined> {
    const args = ['--host', this.#address, '--username', USER, '-XqAt', '--command', statement];
    const result = await run(this.#psql, args, { timeoutMs: 5_000 }).catch(() => undefined);
    // A commit that stops waiting for the standby is only a warning.
    const isClean = result?.code === 0 && result.stderr === '';
    return isClean ? result.stdout.split('\n').filter((row) => row !== '') : undefined;
  }

  async isPrimary(): Promise<boolean> {
    return (await this.query('select pg_is_in_recovery()'))?.[0] === 'f';
  }

  /** Kills Patroni and PostgreSQL. */
  async kill(): Promise<void> {
    this.patroni.kill();
    await this.patroni.wait();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
