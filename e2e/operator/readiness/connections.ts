/** A client that opens a new connection for every read, as short-lived programs do. */
import assert from 'node:assert/strict';
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 25;
const TIMEOUT_MS = 10_000;

/** @returns why the read has failed; null if it has not */
const readOnce = (url: string): Promise<string | null> =>
  new Promise((resolve) => {
    const options = { method: 'POST', agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) };
    request(`${url}/v3/kv/range`, options, (response) => {
      response.on('error', ({ message }) => resolve(message));
      response.on('end', () => resolve(response.statusCode === 200 ? null : `HTTP ${response.statusCode}`));
      response.resume();
    })
      .on('error', ({ message }) => resolve(message))
      .end(JSON.stringify({ key: 'YQ==', serializable: true }));
  });

/** Runs `work`, and throws if a connection to `url` has failed meanwhile. @returns a remark */
export async function withoutFailedConnections(url: string, work: () => Promise<unknown>): Promise<string> {
  const results: (string | null)[] = [];
  const stop = new AbortController();
  const reading = (async () => {
    while (!stop.signal.aborted) {
      results.push(await readOnce(url));
      await sleep(PAUSE_MS);
    }
  })();
  await work().finally(() => stop.abort());
  await reading;
  const failures = results.filter((result) => result !== null);
  assert.equal(
    failures.length,
    0,
    `${failures.length} of ${results.length} connections have failed: ${[...new Set(failures)].join(', ')}`,
  );
  assert.ok(results.length >= 10, `only ${results.length} connections were made`);
  return `${results.length} connections`;
}
