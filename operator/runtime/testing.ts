/** A fake apiserver: each test defines its responses. */
import type { WatchEventType, WatchRequest } from './apiserver-connection.ts';
import { ApiError, type ApiRequest, type KubeClient } from './client.ts';
import type { KubeObject } from './objects.ts';

export const notFound = (): ApiError => new ApiError(404, 'NotFound', 'not found');
export const conflict = (): ApiError => new ApiError(409, 'Conflict', 'the object has been modified');

/** A watch whose events the test provides. */
export interface FakeWatch {
  readonly query: WatchRequest['query'];
  send(type: WatchEventType, object: object): void;
  /** Ends the watch as the server does, or with an error as a broken connection does. */
  end(error?: Error): void;
}

export class FakeApiserver implements KubeClient {
  readonly calls: ApiRequest[] = [];
  readonly watches: FakeWatch[] = [];
  answer: (call: ApiRequest) => KubeObject = () => {
    throw notFound();
  };

  call(call: ApiRequest): Promise<KubeObject> {
    this.calls.push(call);
    // A real apiserver responds asynchronously, too.
    return Promise.resolve().then(() => this.answer(call));
  }

  watch({ query, signal, onEvent }: WatchRequest): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      this.watches.push({
        query,
        send(type, object) {
          try {
            onEvent(type, object as KubeObject);
          } catch (error) {
            reject(error as Error);
          }
        },
        end: (error) => (error === undefined ? resolve() : reject(error)),
      });
    });
  }
}
