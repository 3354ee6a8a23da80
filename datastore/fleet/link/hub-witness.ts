/** The hub as the witness of a site's groups. Each voter has its own connection, apart from the link. */
import { witnessLimits, type StoredReading, type WitnessStore } from '../../base/witness-store.ts';
import type { Clock } from '../../host/host.ts';
import { fromJson } from '../protocol/shapes.ts';
import { witnessReading, type WitnessRequest } from '../protocol/witness.ts';
import { UNKNOWN_ROUTE } from '../transport/dial.ts';
import { KeptConnection } from '../transport/kept-connection.ts';
import { credentialsIn } from './join.ts';

/** Its keys are the names of groups. */
export class HubWitness implements WitnessStore {
  readonly #credentials: () => Uint8Array | undefined;
  readonly #url: string;
  readonly #connection: KeptConnection;

  /**
   * @param credentials as they are stored at present
   * @param url takes precedence over the stored one, unless it is ''
   */
  constructor(credentials: () => Uint8Array | undefined, url: string, clock: Clock) {
    this.#credentials = credentials;
    this.#url = url;
    this.#connection = new KeptConnection(clock, witnessLimits.call_ms / 2);
  }

  async read(group: string): Promise<StoredReading> {
    return fromJson(witnessReading, await this.#ask({ group, swap: null }), "the gateway's answer");
  }

  async swap(group: string, ticket: string, value: string): Promise<void> {
    await this.#ask({ group, swap: { ticket, value } });
  }

  close(): void {
    this.#connection.close();
  }

  async #ask(request: WitnessRequest): Promise<string> {
    const stored = this.#credentials();
    if (stored === undefined) throw new Error('the site is in no fleet: run "edgestore fleet join"');
    const credentials = credentialsIn(stored);
    const url = this.#url || credentials.url;
    try {
      return await this.#connection.post({ ...credentials, url }, '/witness', JSON.stringify(request));
    } catch (error) {
      if ((error as Error).message !== UNKNOWN_ROUTE) throw error;
      throw new Error(`the gateway at ${url} cannot be a witness: upgrade it to 0.9.0 or later`, {
        cause: error,
      });
    }
  }
}
