import { limits } from '../../base/limits.ts';
import type { Service } from '../../base/service.ts';
import type { Gossip } from '../../replication/gossip/gossip.ts';
import type { Clock, Timer } from '../../host/host.ts';
import type { ForcedRemovals } from '../../replication/membership/forced-removals.ts';

/** Looks for members that were removed by force: if they still run, the cluster has split in two. */
export class StrangerSearch implements Service {
  readonly #clock: Clock;
  readonly #gossip: Pick<Gossip, 'dialStranger'>;
  readonly #removals: ForcedRemovals;
  #timer: Timer | null = null;

  constructor(clock: Clock, gossip: Pick<Gossip, 'dialStranger'>, removals: ForcedRemovals) {
    this.#clock = clock;
    this.#gossip = gossip;
    this.#removals = removals;
  }

  run(): void {
    this.#timer = this.#clock.after(limits.forced_look_ms, () => {
      this.run();
      for (const { peerURLs } of this.#removals.members)
        for (const url of peerURLs) this.#gossip.dialStranger(url);
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
