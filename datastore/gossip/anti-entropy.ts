/**
 * Schedules anti-entropy: comparing vectors with a peer and fetching what is missing, of any log. It runs on
 * each new link, after a gap, and now and then in the background. So a replica gets the writes of members
 * that it has no link to.
 *
 * One pull runs at a time. Otherwise a replica that was away would fetch the same gigabyte from every peer;
 * when the second peer's turn comes, nothing is missing any more. If a peer makes no progress, the next pull
 * starts; its response still counts when it comes.
 */
import type { Clock, Random, Timer } from '../host/host.ts';
import { limits } from '../base/limits.ts';
import type { ActiveLink } from './peer.ts';
import type { Pull, PullQueue } from './pull.ts';

export class AntiEntropy implements PullQueue {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #links: () => readonly ActiveLink[];
  readonly #queue: Pull[] = [];
  #current: Pull | null = null;
  #stall: Timer | null = null;
  #background: Timer | null = null;

  constructor(clock: Clock, random: Random, links: () => readonly ActiveLink[]) {
    this.#clock = clock;
    this.#random = random;
    this.#links = links;
  }

  run(): void {
    this.#background = this.#clock.after(limits.anti_entropy_ms * (0.5 + this.#random.float()), () => {
      const links = this.#links();
      const logs = links.map(({ session }) => session.hello!.log);
      const pulls = links.map(({ pull }) => pull).filter((pull) => pull.isDue(logs));
      pulls[Math.floor(this.#random.float() * pulls.length)]?.request();
      this.run();
    });
  }

  stop(): void {
    this.#background?.cancel();
    this.#stall?.cancel();
    this.#queue.length = 0;
  }

  enqueue(pull: Pull): void {
    this.#queue.push(pull);
    if (this.#current === null) this.#next();
  }

  finished(pull: Pull): void {
    const index = this.#queue.indexOf(pull);
    if (index >= 0) this.#queue.splice(index, 1);
    if (this.#current === pull) this.#next();
  }

  #next(): void {
    this.#stall?.cancel();
    this.#stall = null;
    const pull = this.#queue.shift() ?? null;
    this.#current = pull;
    if (pull === null) return;
    this.#watch(pull);
    pull.start();
  }

  #watch(pull: Pull): void {
    this.#stall = this.#clock.after(limits.pull_stall_ms, () => {
      if (this.#current !== pull) return;
      if (this.#clock.monotonicMs() - pull.progressMs >= limits.pull_stall_ms) this.#next();
      else this.#watch(pull);
    });
  }
}
