/**
 * Finds addresses where other replicas may be. They come from URLs whose host names may have several
 * addresses (a headless Service, the replicas of another site), and from DNS SRV records. All names are
 * resolved each time. The handshake tells which replica is at an address.
 */
import type { Resolver } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';

/** An SRV name, and the URL scheme for its targets. */
export interface ServiceName {
  readonly name: string;
  readonly scheme: 'http' | 'https';
}

export interface DiscoverySettings {
  /** Peer URLs. */
  readonly urls: readonly string[];
  readonly services: readonly ServiceName[];
}

/** An address where a replica may be. `address` null: any address of the URL's host. */
export interface SeedAddress {
  readonly url: string;
  readonly address: string | null;
}

/** A replica found by an SRV record. */
export interface FoundMember {
  /** The first label of the record's target, or all of it if two records have the same first label. */
  readonly name: string;
  readonly url: string;
}

const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');
const errorText = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export class Discovery {
  readonly #names: Resolver;
  readonly #settings: DiscoverySettings;
  readonly #log: Logger;
  /** The problems that were logged last. */
  #logged = '';

  constructor(settings: DiscoverySettings, names: Resolver, log: Logger) {
    this.#settings = settings;
    this.#names = names;
    this.#log = log;
  }

  /** Whether there are any names to resolve. */
  get enabled(): boolean {
    return this.#settings.urls.length > 0 || this.#settings.services.length > 0;
  }

  /**
   * Every address where a replica may be now, without duplicates. Names that cannot be resolved are logged
   * when that changes. Never rejects.
   */
  async find(): Promise<readonly SeedAddress[]> {
    const problems: string[] = [];
    const services =
      this.#settings.services.length === 0
        ? []
        : await this.members().catch((error: unknown) => {
            problems.push(errorText(error));
            return [];
          });
    const urls = [...new Set([...this.#settings.urls, ...services.map(({ url }) => url)])];
    const found = await Promise.all(
      urls.map(async (url) => {
        try {
          return (await this.#names.addresses(hostOf(url))).map((address): SeedAddress => ({ url, address }));
        } catch (error) {
          problems.push(errorText(error));
          return [];
        }
      }),
    );
    this.#logProblems(problems);
    return found.flat();
  }

  /**
   * The replicas named by SRV records, sorted by name. As in etcd, it is enough if one of the names has
   * records.
   * @throws Error if none has
   */
  async members(): Promise<readonly FoundMember[]> {
    const answers = await Promise.all(
      this.#settings.services.map(async ({ name, scheme }) => {
        try {
          return (await this.#names.services(name)).map(({ host, port }) => ({
            host,
            url: `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`,
          }));
        } catch (error) {
          return errorText(error);
        }
      }),
    );
    const found = answers.filter((answer) => typeof answer !== 'string').flat();
    if (found.length === 0) throw new Error(answers.join('; '));
    const label = (host: string): string => host.split('.')[0] ?? host;
    const distinct =
      new Set(found.map(({ host }) => label(host))).size === new Set(found.map(({ host }) => host)).size;
    return found
      .map(({ host, url }) => ({ name: distinct ? label(host) : host, url }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  #logProblems(problems: readonly string[]): void {
    const text = [...problems].sort().join('; ');
    if (text === this.#logged) return;
    this.#logged = text;
    if (text === '') this.#log.info('names of other replicas can be resolved again');
    else this.#log.warn('names of other replicas cannot be resolved', { reason: text });
  }
}
