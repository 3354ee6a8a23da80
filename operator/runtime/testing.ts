/** A fake apiserver: each test defines its responses. */
import { ApiError, type ApiRequest, type KubeClient } from './client.ts';
import type { KubeObject } from './objects.ts';

export const notFound = (): ApiError => new ApiError(404, 'NotFound', 'not found');
export const conflict = (): ApiError => new ApiError(409, 'Conflict', 'the object has been modified');

/** A watch whose events the test provides. */
export class FakeWatch {
  readonly query: Readonly<Record<string, unknown>>;
  #waiting: (() => void) | null = null;
  readonly #queue: (unknown | Error | null)[] = [];

  constructor(query: Readonly<Record<string, unknown>>) {
    this.query = query;
  }

  /** @param event an event; null ends the watch; an Error breaks the connection */
  push(event: unknown | Error | null): void {
    this.#queue.push(event);
    this.#waiting?.();
  }

  async *events(signal: AbortSignal): AsyncGenerator<unknown> {
    for (;;) {
      while (this.#queue.length === 0) {
        if (signal.aborted) throw new Error('aborted');
        await new Promise<void>((resolve) => {
          this.#waiting = resolve;
          signal.addEventListener('abort', () => resolve(), { once: true });
        });
      }
      const event = this.#queue.shift();
      if (event === null) return;
      if (event instanceof Error) throw event;
      yield event;
    }
  }
}

export class FakeApiserver implements KubeClient {
  readonly calls: ApiRequest[] = [];
  readonly streams: FakeWatch[] = [];
  answer: (call: ApiRequest) => KubeObject = () => {
    throw notFound();
  };

  call(call: ApiRequest): Promise<KubeObject> {
    this.calls.push(call);
    // A real apiserver responds asynchronously, too.
    return Promise.resolve().then(() => this.answer(call));
  }

  stream(
    _path: string,
    query: Readonly<Record<string, unknown>>,
    _silence_ms: number,
    signal: AbortSignal,
  ): AsyncIterable<unknown> {
    const stream = new FakeWatch(query);
    this.streams.push(stream);
    return stream.events(signal);
  }
}
