import { RemoteKv } from '../fleet/remote-kv.ts';
import type { AdminTarget } from '../target.ts';

/**
 * Opens a connection for one use, because a `RemoteKv` refuses everything once its store was restored. Rejects
 * after the target's timeout, so that a frozen replica does not freeze the page.
 */
export async function withKv<T>(target: AdminTarget, use: (kv: RemoteKv) => Promise<T>): Promise<T> {
  const { endpoint, credentials, timeoutMs } = target;
  const kv = new RemoteKv(endpoint, credentials);
  const { promise: late, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => reject(new Error(`${endpoint.address}: no response within ${timeoutMs} ms`)),
    timeoutMs,
  );
  try {
    return await Promise.race([use(kv), late]);
  } finally {
    clearTimeout(timer);
    kv.close();
  }
}
