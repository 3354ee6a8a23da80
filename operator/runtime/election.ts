/**
 * Leader election through a Lease, compatible with client-go's leaderelection. By default: 15 s lease
 * duration, 10 s renew deadline, 2 s retry period.
 *
 * An expired lease is recognized without comparing clocks: this process must have observed it unchanged for
 * its whole duration. A leader that cannot renew the lease within the renew deadline stops before another one
 * can take over. A leader that shuts down releases the lease, so that its successor need not wait for it to
 * expire.
 */
import type { V1Lease, V1LeaseSpec, V1ObjectMeta } from '@kubernetes/client-node';
import type { Clock, Random, Timer } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { isConflict, isNotFound, type KubeClient } from './client.ts';
import type { ServiceAccount } from './apiserver-connection.ts';
import { formatMicroTime } from './timestamps.ts';
import type { Plain } from '../plain.ts';
import { pathOf, type KubeObject, type Resource } from './objects.ts';

export const LEASE: Resource = {
  group: 'coordination.k8s.io',
  version: 'v1',
  plural: 'leases',
  kind: 'Lease',
};

export interface ElectionOptions {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly namespace: string;
  readonly name: string;
  /** Identifies this process; must be unique. */
  readonly identity: string;
  /** The account of this process. */
  readonly account?: ServiceAccount | undefined;
  readonly onGained: () => void;
  /** Called when the lease has been lost. The process must stop acting as the leader at once. */
  readonly onLost: () => void;
  readonly leaseDurationMs?: number;
  readonly renewDeadlineMs?: number;
  readonly retryPeriodMs?: number;
}

type LeaseSpec = Plain<V1LeaseSpec>;

const JITTER = 1.2;

export class Election {
  readonly #options: ElectionOptions;
  readonly #leaseDurationMs: number;
  readonly #renewDeadlineMs: number;
  readonly #retryPeriodMs: number;
  readonly #stop = new AbortController();
  /** The lease as last observed, and when this process first observed it in that state. */
  #seen: { readonly spec: string; readonly atMs: number } | null = null;
  #leading = false;
  #lost = false;
  /** Ends the leadership at the renew deadline, even while a request is running. */
  #deadline: Timer | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#leaseDurationMs = options.leaseDurationMs ?? 15_000;
    this.#renewDeadlineMs = options.renewDeadlineMs ?? 10_000;
    this.#retryPeriodMs = options.retryPeriodMs ?? 2_000;
    if (!(
      this.#leaseDurationMs > this.#renewDeadlineMs && this.#renewDeadlineMs > this.#retryPeriodMs * JITTER
    ))
      throw new Error('leader election requires lease duration > renew deadline > 1.2 × retry period');
  }

  get leading(): boolean {
    return this.#leading;
  }

  run(): void {
    this.#running = this.#loop();
  }

  /** Releases the lease if this process holds it. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
    this.#deadline?.cancel();
    if (!this.#leading) return;
    this.#leading = false;
    await this.#release().catch((error: unknown) =>
      this.#options.log.warn('failed to release the lease; the next leader waits until it expires', {
        error,
      }),
    );
  }

  async #loop(): Promise<void> {
    const { clock, random, log, onGained } = this.#options;
    while (!this.#stop.signal.aborted) {
      // The others may see a renewal, and count from it, long before its response arrives here.
      const startedAtMs = clock.monotonicMs();
      let held = false;
      try {
        held = await this.#withDeadline((signal) => this.#tryHold(signal));
      } catch (error) {
        if (!this.#stop.signal.aborted && !isConflict(error))
          log.warn('failed to acquire or renew the lease', { error });
      }
      if (held && !this.#lost) {
        this.#deadline?.cancel();
        const leftMs = startedAtMs + this.#renewDeadlineMs - clock.monotonicMs();
        this.#deadline = clock.after(Math.max(0, leftMs), () => this.#lose());
        if (!this.#leading) {
          this.#leading = true;
          log.info('acquired the lease', { identity: this.#options.identity });
          onGained();
        }
      }
      // After a slow attempt, a leader has no time to pause.
      const dueInMs = Math.max(0, startedAtMs + this.#retryPeriodMs - clock.monotonicMs());
      await this.#pause(this.#leading ? dueInMs : this.#retryPeriodMs * (1 + (JITTER - 1) * random.float()));
    }
  }

  #lose(): void {
    this.#leading = false;
    this.#lost = true;
    this.#stop.abort();
    this.#options.log.error('lost the lease');
    this.#options.onLost();
  }

  /** Not `AbortSignal.any`: Node 24 never frees its result if that is passed to `AbortSignal.any` again. */
  async #withDeadline<T>(attempt: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const controller = new AbortController();
    const abort = (): void => controller.abort(new Error('the apiserver did not answer in time'));
    const timer = this.#options.clock.after(this.#renewDeadlineMs / 2, abort);
    this.#stop.signal.addEventListener('abort', abort);
    try {
      return await attempt(controller.signal);
    } finally {
      timer.cancel();
      this.#stop.signal.removeEventListener('abort', abort);
    }
  }

  /** Acquires or renews the lease. Returns false if another process holds it. */
  async #tryHold(signal: AbortSignal): Promise<boolean> {
    const { client, clock, namespace, name, identity } = this.#options;
    const now = formatMicroTime(clock.wallMs());
    const leaseDurationSeconds = Math.ceil(this.#leaseDurationMs / 1_000);
    let found: KubeObject;
    try {
      found = await client.call({ method: 'GET', path: pathOf(LEASE, namespace, name), signal });
    } catch (error) {
      if (!isNotFound(error)) throw error;
      const spec: LeaseSpec = {
        holderIdentity: identity,
        leaseDurationSeconds: leaseDurationSeconds,
        acquireTime: now,
        renewTime: now,
        leaseTransitions: 0,
      };
      await client.call({
        method: 'POST',
        path: pathOf(LEASE, namespace),
        body: {
          apiVersion: 'coordination.k8s.io/v1',
          kind: 'Lease',
          metadata: this.#newMetadata(),
          spec,
        } satisfies Plain<V1Lease>,
        signal,
      });
      return true;
    }
    const spec = (found['spec'] ?? {}) as LeaseSpec;
    const text = JSON.stringify(spec);
    if (this.#seen?.spec !== text) this.#seen = { spec: text, atMs: clock.monotonicMs() };
    const mine = spec.holderIdentity === identity;
    const free = spec.holderIdentity === undefined || spec.holderIdentity === '';
    // The duration that the holder has set: it may be configured differently.
    const expiresAfterMs = (spec.leaseDurationSeconds ?? leaseDurationSeconds) * 1_000;
    if (!mine && !free && clock.monotonicMs() - this.#seen.atMs < expiresAfterMs) return false;
    const held: LeaseSpec =
      mine && spec.acquireTime !== undefined
        ? { ...spec, leaseDurationSeconds: leaseDurationSeconds, renewTime: now }
        : {
            holderIdentity: identity,
            leaseDurationSeconds: leaseDurationSeconds,
            acquireTime: now,
            renewTime: now,
            leaseTransitions: (spec.leaseTransitions ?? 0) + (mine ? 0 : 1),
          };
    // `found` contains the resourceVersion: if two processes try at once, one gets a conflict.
    await client.call({
      method: 'PUT',
      path: pathOf(LEASE, namespace, name),
      body: { ...found, spec: held },
      signal,
    });
    return true;
  }

  /**
   * A leader that is uninstalled loses its account before it can release the lease. So the account owns the
   * lease, and Kubernetes deletes both. Owners of an existing lease stay: OpenShift would refuse the change.
   */
  #newMetadata(): Plain<V1ObjectMeta> {
    const { namespace, name, account } = this.#options;
    // Kubernetes would take an owner in another namespace for deleted.
    if (account?.namespace !== namespace) return { namespace, name };
    const owner = { apiVersion: 'v1', kind: 'ServiceAccount', name: account.name, uid: account.uid };
    return { namespace, name, ownerReferences: [owner] };
  }

  async #release(): Promise<void> {
    const { client, clock, namespace, name, identity } = this.#options;
    const found = await client.call({ method: 'GET', path: pathOf(LEASE, namespace, name) });
    const spec = (found['spec'] ?? {}) as LeaseSpec;
    if (spec.holderIdentity !== identity) return;
    const now = formatMicroTime(clock.wallMs());
    await client.call({
      method: 'PUT',
      path: pathOf(LEASE, namespace, name),
      body: {
        ...found,
        spec: { ...spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime: now, acquireTime: now },
      },
    });
  }

  #pause(ms: number): Promise<void> {
    const { signal } = this.#stop;
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        signal.removeEventListener('abort', end);
        resolve();
      };
      const timer = this.#options.clock.after(ms, end);
      signal.addEventListener('abort', end);
    });
  }
}
