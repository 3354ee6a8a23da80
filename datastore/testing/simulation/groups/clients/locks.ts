/** Clients that take turns at one lock, each with a lease that it renews through any member. */
import { check } from '../../checks/violation.ts';
import { orRefused, type Client } from './client.ts';

const TTL_MS = 6_000;
/** How long the end of a lease at the other site may still be on its way after a partition. */
const AFTERMATH_MS = 20_000;

export class Locks {
  /** The holder, and whether its lease is sure to be alive. */
  #holder: { readonly name: string; isAlive(): boolean } | null = null;

  /** Takes the lock, holds it for a while, and releases it or lets its lease expire. */
  async step(client: Client, isBusy: () => boolean): Promise<void> {
    const { world, name } = client;
    const grantedMs = world.nowMs;
    const lease = await client.call('grant', { TTL: BigInt(TTL_MS / 1_000) });
    if (lease === null) return;
    const { ID } = lease;
    let endsMs = grantedMs + TTL_MS;
    // A site that does not hear of the keeper ends its leases.
    const isAlive = (): boolean => world.nowMs < endsMs && world.apartAtMs + AFTERMATH_MS < grantedMs;
    const ended = (): void =>
      check(!isAlive(), () => `the lease ${ID} of ${name} has ended ${endsMs - world.nowMs} ms early`);
    const lock = await orRefused(client.call('lock', { name: Buffer.from('lock'), lease: ID }), '');
    if (lock === 'refused') return ended();
    if (lock !== null && isAlive()) {
      check(this.#holder?.isAlive() !== true, () => `${name} and ${this.#holder!.name} hold one lock`);
      this.#holder = { name, isAlive };
      world.counters.add('check lock');
    }
    for (let turns = world.random.pick([0, 2, 20]); lock !== null && turns > 0 && isBusy(); turns--) {
      await world.think();
      const sentMs = world.nowMs;
      const renewed = await client.call('renew', { ID });
      if (renewed === null) continue;
      if (renewed.TTL <= 0n) return ended();
      if (isAlive()) endsMs = sentMs + TTL_MS;
      if ((await client.call('range', { key: lock.key }))?.count === 0n) return ended();
    }
    if (isBusy() && world.random.chance(0.1)) return;
    const wasAlive = isAlive();
    endsMs = 0;
    const revoked = await orRefused(client.call('revoke', { ID }), 'lease not found');
    if (revoked === null || lock === null || !wasAlive) return;
    const left = await client.call('range', { key: lock.key });
    check(left === null || left.count === 0n, () => `${lock.key.toString()} outlives its revoked lease`);
  }
}
