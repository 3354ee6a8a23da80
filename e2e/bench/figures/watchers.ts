/** How long a server takes to send an event to very many watchers. */
import { Rpc } from '../../robustness/shared/rpc.ts';
import { until } from '../../support/until.ts';
import { watch } from '../calls.ts';

/** Their requests fit into the first flow control window of a stream. */
const WATCHERS_PER_STREAM = 1_000;
const TIMEOUT_S = 60;

/**
 * Creates watchers of one prefix.
 * @returns a function that puts a key, and gives the milliseconds until the last watcher has the event
 */
export async function startWatchers(
  stack: AsyncDisposableStack,
  endpoint: string,
  count: number,
): Promise<() => Promise<number>> {
  const rpc = stack.adopt(new Rpc(endpoint), (client) => client.close());
  let [messages, events, puts, lastMs] = [0, 0, 0, 0];
  let value = Buffer.from('no put yet');
  const onMessage = (message: Buffer): void => {
    messages++;
    if (message.includes(value) && ++events === count) lastMs = performance.now();
  };
  for (let left = count; left > 0; left -= WATCHERS_PER_STREAM) {
    const more = Math.min(WATCHERS_PER_STREAM, left);
    stack.adopt(await watch(endpoint, 'w/', 'w0', onMessage, more), (stream) => stream.close());
  }
  await until('all watchers are created', TIMEOUT_S, () => messages >= count);
  return async () => {
    [value, events] = [Buffer.from(`value ${++puts} `), 0];
    const sentMs = performance.now();
    await rpc.put('w/key', value.toString().padEnd(256));
    await until('all watchers have the event', TIMEOUT_S, () => events >= count);
    if (messages !== (puts + 1) * count) throw new Error(`${messages - count} events came for ${puts} puts`);
    return lastMs - sentMs;
  };
}
