/** The page of `edgestore ui`, for suites without a browser. */
import assert from 'node:assert/strict';
import type { Overview } from '../../datastore/cli/ui/overview.ts';
import { fetch } from '../support/fetch.ts';
import type { Program } from '../support/process.ts';

/** The address that a command prints. */
export const pageAddress = async (program: Program): Promise<string> =>
  (await program.waitForLine(/^ {2}http:\/\/127\.0\.0\.1:\d+\/#\w+$/, 180_000)).trim();

export async function fetchOverview(address: string): Promise<Overview> {
  const headers = { authorization: `Bearer ${new URL(address).hash.slice(1)}` };
  const response = await fetch(new URL('/api/overview', address), { headers });
  assert.equal(response.status, 200);
  return (await response.json()) as Overview;
}

/** An installation must bring each kind of file. */
export async function checkPageFiles(address: string): Promise<void> {
  for (const path of ['/', '/style.css', '/main.ts', '/preact.js']) {
    const response = await fetch(new URL(path, address));
    assert.equal(response.status, 200, `${path}: ${await response.text()}`);
  }
  assert.equal((await fetchOverview(address)).replicas[0]?.state, 'ready');
}
