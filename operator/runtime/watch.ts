/** One watch, sent and read by `Watch` of the Kubernetes client. */
import { Watch, type KubeConfig, type RequestContext } from '@kubernetes/client-node';
import type { CredentialHeaders, WatchEventType, WatchRequest } from './apiserver-connection.ts';
import { ApiError, REQUEST_TIMEOUT_MS } from './client.ts';
import type { KubeObject } from './objects.ts';

type Dispatcher = NonNullable<ReturnType<RequestContext['getDispatcher']>>;

function explained(error: Error & { statusCode?: number }, silenceMs: number): Error {
  // The library drops the body of the response, which has the apiserver's message.
  const { statusCode, message } = error;
  if (statusCode !== undefined)
    return new ApiError(statusCode, '', `the apiserver refused the watch: ${statusCode} ${message}`);
  return error.name === 'TimeoutError' ? new Error(`no data on the watch for ${silenceMs / 1_000} s`) : error;
}

/** Adds the headers below `fetch`, which would join the groups of an impersonated user into one name. */
const withHeaders = (dispatcher: Dispatcher, headers: CredentialHeaders): Dispatcher =>
  dispatcher.compose(
    (dispatch) => (request, handler) =>
      dispatch(
        {
          ...request,
          headers: { ...(request.headers as CredentialHeaders), ...headers },
          headersTimeout: REQUEST_TIMEOUT_MS,
        },
        handler,
      ),
  );

/**
 * See `ApiserverConnection.watch`.
 * @param config must give each request a dispatcher of its own, which is destroyed at the end
 * @param headers with names in lower case
 */
export async function watchWith(
  config: KubeConfig,
  { path, query, silenceMs, signal, onEvent }: WatchRequest,
  headers: CredentialHeaders,
  onOpen: () => void,
): Promise<void> {
  signal.throwIfAborted();
  let dispatcher: Dispatcher | undefined;
  let isOver = false;
  const credentials: Pick<KubeConfig, 'getCurrentCluster' | 'applySecurityAuthentication'> = {
    getCurrentCluster: () => config.getCurrentCluster(),
    async applySecurityAuthentication(request) {
      await config.applySecurityAuthentication(request);
      signal.throwIfAborted();
      dispatcher = request.getDispatcher()!;
      request.setDispatcher(withHeaders(dispatcher, headers));
    },
  };
  const watch = new Watch(credentials as KubeConfig);
  // The library has no option for it. Its 30 s would end each quiet watch before the first bookmark.
  Object.assign(watch, { requestTimeoutMs: silenceMs });
  let end: (error: Error | null) => void = () => {};
  const abort = (): void => end(signal.reason as Error);
  signal.addEventListener('abort', abort);
  try {
    await new Promise<void>((resolve, reject) => {
      end = (error) => {
        isOver = true;
        if (error) reject(explained(error, silenceMs));
        else resolve();
      };
      const deliver = (type: string, object: KubeObject): void => {
        try {
          if (!isOver) onEvent(type as WatchEventType, object);
        } catch (error) {
          // The library would ignore the error, and the event would be lost.
          end(error as Error);
        }
      };
      watch.watch(path, query, deliver, end).then(() => isOver || onOpen(), end);
    });
  } finally {
    signal.removeEventListener('abort', abort);
    await dispatcher?.destroy();
  }
}
