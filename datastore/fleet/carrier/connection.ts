/** The carrier's end of a connection: requests with their answers, and a wait for work. */
import type { Clock, Timer } from '../../host/host.ts';
import { fleetLimits } from '../limits.ts';
import {
  decodeHubMessage,
  encodeMessage,
  type Channel,
  type HubMessage,
  type LinkMessage,
  type SiteMessage,
} from '../protocol/messages.ts';

/** 8 kbit/s. The sender cannot see how far its request has come, so it allows for this rate. */
const SLOWEST_BYTES_PER_MS = 1;
/** Pings and news bring less than this in the time for an answer. */
const ARRIVING_BYTES = 16_384;

const UNASKED: readonly HubMessage['type'][] = ['news', 'resources', 'reset', 'readLog', 'endLog'];

export class LinkEndedError extends Error {}

export class Connection {
  /** Gets each message at once, before a request that waits for it goes on. */
  onMessage: (message: HubMessage) => void = () => {};
  readonly #channel: Channel;
  readonly #clock: Clock;
  #ended: LinkEndedError | null = null;
  #deadline: Timer | null = null;
  /** Since the last request. They may still be on their way, ahead of the next one. */
  #sentBytes = 0;
  #isWoken = false;
  #awaited: { readonly types: readonly string[]; answer: HubMessage | null } | null = null;
  #resume: () => void = () => {};

  constructor(channel: Channel, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
    channel.listen(
      (message) => this.#receive(message),
      (reason) => this.end(reason),
    );
  }

  send(message: SiteMessage): void {
    const bytes = encodeMessage(message);
    this.#sentBytes += bytes.length;
    this.#channel.send(bytes);
  }

  /** @throws LinkEndedError */
  async ask<T extends HubMessage['type']>(request: SiteMessage, ...types: T[]): Promise<LinkMessage<T>> {
    const awaited = (this.#awaited = { types, answer: null as HubMessage | null });
    try {
      this.send(request);
      const aheadBytes = Math.min(this.#sentBytes, fleetLimits.site_message_bytes);
      this.#sentBytes = 0;
      this.#awaitAnswer(fleetLimits.answer_ms + aheadBytes / SLOWEST_BYTES_PER_MS);
      await this.#until(() => awaited.answer !== null);
      return awaited.answer as LinkMessage<T>;
    } finally {
      this.#deadline?.cancel();
    }
  }

  /** The time starts again as long as a long answer keeps arriving. */
  #awaitAnswer(withinMs: number): void {
    const received = (): number => this.#channel.receivedBytes ?? 0;
    const before = received();
    this.#deadline = this.#clock.after(withinMs, () => {
      if (received() - before < ARRIVING_BYTES) this.end('the hub does not answer');
      else this.#awaitAnswer(fleetLimits.answer_ms);
    });
  }

  wake(): void {
    this.#isWoken = true;
    this.#resume();
  }

  /** Resolves if `wake` was called since the last time. @throws LinkEndedError */
  async work(): Promise<void> {
    await this.#until(() => this.#isWoken);
    this.#isWoken = false;
  }

  end(reason: string): void {
    this.#ended ??= new LinkEndedError(reason);
    this.#channel.close(reason);
    this.#resume();
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (this.#ended === null && !isDone()) await new Promise<void>((resolve) => (this.#resume = resolve));
    if (this.#ended !== null) throw this.#ended;
  }

  #receive(bytes: Uint8Array): void {
    let message: HubMessage;
    try {
      message = decodeHubMessage(bytes);
    } catch (error) {
      return this.end((error as Error).message);
    }
    // At once, also the answer to the digest: later news must not be overwritten by it.
    this.onMessage(message);
    if (this.#awaited?.types.includes(message.type) === true) {
      this.#awaited.answer = message;
      this.#awaited = null;
      this.#resume();
    } else if (!UNASKED.includes(message.type)) this.end(`the hub has sent an unexpected ${message.type}`);
  }
}
