/** Keeps a gateway running: holds its lease, and starts afresh at the next endpoint if its store fails. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Backoff } from '../../base/backoff.ts';
import { ConfigError } from '../../config/errors.ts';
import { read } from '../../fleet/kv.ts';
import { HubServer, type HubOptions } from '../../fleet/hub/hub.ts';
import { CREDENTIALS_KEY } from '../../fleet/link/keys.ts';
import type { ClientCredentials, Endpoint } from '../client.ts';
import { RemoteWitnessStore } from '../witness/remote-store.ts';
import { RemoteKv } from './remote-kv.ts';

/** So long after a gateway has died, its links are free. */
const LEASE_S = 20n;
const RENEW_MS = 4_000;
/** For the last writes of a gateway that ends. */
const FAREWELL_MS = 5_000;

export interface GatewayServiceOptions extends Omit<
  HubOptions,
  'kv' | 'witnessStore' | 'lease' | 'onFailed'
> {
  readonly endpoints: readonly Endpoint[];
  readonly credentials: ClientCredentials;
}

/** Trying again would not help. */
class UnfitError extends ConfigError {}

export class GatewayService {
  /** null while it does not serve. */
  hub: HubServer | null = null;
  restarts = 0;
  readonly #options: GatewayServiceOptions;
  readonly #stopping = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor(options: GatewayServiceOptions) {
    this.#options = options;
  }

  /** Resolves after `stop`. @throws ConfigError if the port or the store cannot be used at all */
  run(): Promise<void> {
    return (this.#running = this.#keepRunning());
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.race([this.#running.catch(() => {}), sleep(2 * FAREWELL_MS, null, { ref: false })]);
  }

  async #keepRunning(): Promise<void> {
    const { endpoints, credentials, random, log } = this.#options;
    const { signal } = this.#stopping;
    const backoff = new Backoff(random, { firstMs: 500, maxMs: 5_000 });
    for (; !signal.aborted; this.restarts++) {
      const kv = new RemoteKv(endpoints[this.restarts % endpoints.length]!, credentials);
      try {
        return await this.#live(kv, () => backoff.reset());
      } catch (error) {
        if (error instanceof UnfitError) throw error;
        if (!signal.aborted) log.warn('the gateway cannot use its store; starting afresh', { error });
      } finally {
        kv.close();
      }
      await sleep(backoff.next(), null, { signal }).catch(() => {});
    }
  }

  /** Resolves if the service is stopped. */
  async #live(kv: RemoteKv, onReady: () => void): Promise<void> {
    const { random, log } = this.#options;
    await checkStore(kv);
    if ((await read(kv, CREDENTIALS_KEY)) !== null)
      throw new UnfitError(
        `${kv.client.endpoint.address} is the store of a site; a hub needs one of its own`,
      );
    const lease = (Buffer.from(random.bytes(8)).readBigUInt64BE() >> 1n) | 1n;
    await kv.client.grantLease(lease, LEASE_S);
    const failure = new AbortController();
    const signal = AbortSignal.any([failure.signal, this.#stopping.signal]);
    const onFailed = (kv.onFailed = (error: Error): void => failure.abort(error));
    const witnessStore = new RemoteWitnessStore([kv.client.endpoint], this.#options.credentials);
    const hub = new HubServer({ ...this.#options, kv, witnessStore, lease, onFailed });
    keepLease(kv, lease, signal).catch(onFailed);
    try {
      const port = await hub.run().catch((error: NodeJS.ErrnoException) => {
        const isPort = error.syscall === 'listen' || error.syscall === 'getaddrinfo';
        const { logsSocket } = this.#options;
        const flag = logsSocket && error.message.includes(logsSocket) ? 'logs-socket' : 'listen';
        throw isPort ? new UnfitError(`--${flag}: ${error.message}`) : error;
      });
      if (!signal.aborted) {
        this.hub = hub;
        onReady();
        log.info('the gateway is ready', { port, store: kv.client.endpoint.address });
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
      }
      failure.signal.throwIfAborted();
    } finally {
      this.hub = null;
      failure.abort();
      hub.stop(this.#stopping.signal.aborted ? 'its gateway has stopped' : 'the gateway has lost its store');
      witnessStore.close();
      const farewell = kv.revokeLease(lease).then(() => hub.statuses.flush());
      await Promise.race([farewell.catch(() => {}), sleep(FAREWELL_MS, null, { ref: false })]);
    }
  }
}

async function checkStore(kv: RemoteKv): Promise<void> {
  if (await kv.isReplicatedEdgeStore())
    throw new UnfitError(
      `${kv.client.endpoint.address} is one of several EdgeStore replicas, which accept writes ` +
        'independently. A hub needs a single replica, or etcd',
    );
}

/** Rejects when the lease is lost, or the signal aborts. */
async function keepLease(kv: RemoteKv, lease: bigint, signal: AbortSignal): Promise<never> {
  for (;;) {
    await sleep(RENEW_MS, null, { signal });
    if (!(await kv.client.renewLease(lease))) throw new Error('the lease of the gateway has expired');
    // Members can be added at any time.
    await checkStore(kv);
  }
}
