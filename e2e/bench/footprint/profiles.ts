/**
 * The most memory that a replica takes with each --memory-profile, when clients demand more than a small
 * device has: `node e2e/bench/footprint/profiles.ts`.
 */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { EtcdLike } from '../../support/member.ts';
import { TempDir } from '../../support/temp.ts';
import { releaseLauncher } from '../release-launcher.ts';
import { peakMiB } from './memory.ts';
import { put, withServer } from './server.ts';

const HALF = Buffer.from('{"value":"'.padEnd(2 ** 20, 'A'));

function sendHalfRequest({ endpoint }: EtcdLike): Socket {
  const { hostname, port } = new URL(endpoint);
  const socket = connect(Number(port), hostname).on('error', () => {});
  socket.write(`POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${2 * HALF.length}\r\n\r\n`);
  socket.write(HALF);
  return socket;
}

await using dir = TempDir.create('footprint-program');
const release = releaseLauncher(dir);
for (const profile of ['default', 'small'])
  await withServer({ ...release, args: [...release.args, `--memory-profile=${profile}`] }, async (member) => {
    await member.start();
    const writing = await peakMiB(member.pid!, () => put(member, 120_000, 120_000, 1_024));
    const sockets = Array.from({ length: 1_000 }, () => sendHalfRequest(member));
    const holding = await peakMiB(member.pid!, () => Promise.resolve());
    for (const socket of sockets) socket.destroy();
    console.log(
      `${profile}: ${writing.toFixed(0)} MiB while 120,000 objects of 1 KiB are sent, ` +
        `then ${holding.toFixed(0)} MiB while 1,000 clients send half a request of 2 MiB`,
    );
  });
