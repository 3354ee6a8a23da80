/**
 * Schedules anti-entropy: comparing vectors with a peer and fetching what is missing, of any log. It runs on
 * each new link, after a gap, and now and then in the background. So a replica gets the writes of members
 * that it has no link to.
 *
 * One pull runs at a time. Otherwise a replica that was away would fetch the same gigabyte from every peer;
 * when the second peer's turn comes, nothing is missing any more. If a peer makes no progress, the next pull
 * starts; its response still counts when it comes. A pull over a metered link may take hours, so pulls over
 * other links do not wait for it.
 *
 * A response repeats the pushed frames that are still on their way. With one request after another, a queue
 * would never shrink again on a link that is more than half used. So after a slow response, the replica waits
 * for such frames instead of requesting them. While frames stream in, it also asks less often, because
 * writers wait for each response that has any. It still asks, since a request also compares the digests.
 */
import type { Clock, Random, Timer } from '../../host/host.ts';
import { limits } from '../../base/limits.ts';
import { afterAbout } from '../../host/timer-grid.ts';
import type { ActiveLink } from './peer.ts';
import type { Pull, PullQueue } from './pull.ts';

export class AntiEntropy implements PullQueue {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #links: () => readonly ActiveLink[];
  readonly #queue: Pull[] = [];
  /** The pulls that others wait for, each with the timer that checks its progress. */
  readonly #running = new Map<Pull, Timer>();
  #background: Timer | null = null;
  /** How many frames the peers had pushed at the last turn in the background. */
  #framesSeen = 0;

  constructor(clock: Clock, random: Random, links: () => readonly ActiveLink[]) {
    this.#clock = clock;
    this.#random = random;
    this.#links = links;
  }

  run(): void {
    this.#background = afterAbout(this.#clock, limits.anti_entropy_ms * (0.5 + this.#random.float()), () => {
      const links = this.#links();
      const logs = links.map(({ session }) => session.hello!.log);
      const due = links.filter(({ pull, deferred }) => pull.isDue(logs, deferred.occupied));
      const pull = due[Math.floor(this.#random.float() * due.length)]?.pull;
      if (pull !== undefined && !(this.#isCostly(pull, links) && this.wouldRepeat(pull))) pull.request();
      this.run();
    });
  }

  #isCostly(pull: Pull, links: readonly ActiveLink[]): boolean {
    const frames = links.reduce((sum, { session }) => sum + session.stats!.framesReceived, 0);
    const isStreaming = frames - this.#framesSeen >= limits.streaming_frames;
    this.#framesSeen = frames;
    const isRecent = this.#clock.monotonicMs() - pull.startedMs < limits.anti_entropy_streaming_ms;
    // It is enough that one link is resting: all of them may share one slow line.
    return (isStreaming && isRecent) || links.some((link) => link.pull.isResting);
  }

  /**
   * Whether a response would, as far as is known, contain only frames that are being pushed.
   * @param isUrgent a client waits for `--write-acks`, and would time out while a dead link counts as busy
   */
  wouldRepeat(pull: Pull, isUrgent = false): boolean {
    const sinceMs = this.#clock.monotonicMs() - (isUrgent ? limits.link_busy_urgent_ms : limits.link_busy_ms);
    const busy = this.#links().filter(
      ({ session, deferred }) => deferred.occupied || session.dataMs > sinceMs,
    );
    // If the frames of all these links are stuck, they need something that none of the links brings.
    if (busy.every(({ deferred }) => deferred.isStuck)) return false;
    return !pull.hasMoreThan(busy.map(({ session }) => session.hello!.log));
  }

  stop(): void {
    this.#background?.cancel();
    for (const timer of this.#running.values()) timer.cancel();
    this.#queue.length = 0;
  }

  enqueue(pull: Pull): void {
    this.#queue.push(pull);
    this.#next();
  }

  /** Starts a pull that waits for its turn, beside those that are running. */
  startNow(pull: Pull): void {
    const index = this.#queue.indexOf(pull);
    if (index < 0) return;
    this.#queue.splice(index, 1);
    this.#watch(pull);
    pull.start();
  }

  finished(pull: Pull): void {
    const index = this.#queue.indexOf(pull);
    if (index >= 0) this.#queue.splice(index, 1);
    this.#running.get(pull)?.cancel();
    this.#running.delete(pull);
    this.#next();
  }

  #next(): void {
    const running = [...this.#running.keys()];
    if (running.some(({ isMetered }) => !isMetered)) return;
    const index = this.#queue.findIndex(({ mayBeMetered }) => running.length === 0 || !mayBeMetered);
    if (index < 0) return;
    const pull = this.#queue.splice(index, 1)[0]!;
    this.#watch(pull);
    pull.start();
    this.#next();
  }

  #watch(pull: Pull): void {
    const timer = this.#clock.after(limits.pull_stall_ms, () => {
      if (pull.isStalled) this.#running.delete(pull);
      else this.#watch(pull);
      // Meanwhile it may also have become known which links are metered.
      this.#next();
    });
    this.#running.set(pull, timer);
  }
}
