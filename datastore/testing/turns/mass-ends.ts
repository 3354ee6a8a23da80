/** Connections that all end at the same moment: one for every 10 of `--keys`. The clients are elsewhere. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CertificateReloader } from '../../api/grpc/certificate-reloader.ts';
import { ApiServer } from '../../api/server.ts';
import { tlsFiles } from '../../api/testing/certificates.ts';
import { openingBytes } from '../../api/testing/frames.ts';
import { testOptions } from '../../api/testing/options.ts';
import { parseAddresses } from '../../config/urls.ts';
import { silent } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { member } from '../certificates.ts';
import type { Case } from './cases.ts';
import type { Lab } from './lab.ts';
import type { Command } from './many-clients.ts';
import { soon } from './turn-meter.ts';

type Protocol = 'h2' | 'http/1.1';

/** How long clients may take to begin HTTP/2, or to send their headers. */
const START_MS = 5_000;
const greetings = {
  h2: openingBytes().toString('latin1'),
  'http/1.1': 'GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n',
};

/** Takes no processor time, and events pile up meanwhile. */
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const openSockets = (): number =>
  process.getActiveResourcesInfo().filter((type) => type === 'TCPSocketWrap').length;

async function connectClients(lab: Lab, count: number, alpn: Protocol | null, greeting: string) {
  const server = new ApiServer({ ...testOptions(lab.backend, silent), startMs: START_MS });
  const read = (path: string) => Promise.resolve(Buffer.from(member[path as 'cert' | 'key']));
  const files = tlsFiles({ trustedCaFile: '', clientCertAuth: false });
  const certificates = await CertificateReloader.open(files, read, nodeClock, silent);
  const client = parseAddresses(`${alpn === null ? 'http' : 'https'}://127.0.0.1:0`);
  const [port] = await server.open({ client, http: [], metrics: [], certificates });
  const child = fork(join(import.meta.dirname, 'many-clients.ts'));
  const send = (command: Command): boolean => child.send(command);
  send({ do: 'connect', port: port!, count, alpn, greeting });
  await once(child, 'message');
  await new Promise<void>((resolve) => nodeClock.after(1_000, resolve));
  return {
    /** This process notices nothing until all clients have done it. */
    together(command: { do: 'close' | 'reset' } | { do: 'send'; text: string }): void {
      const folder = mkdtempSync(join(tmpdir(), 'turns-'));
      const doneFile = join(folder, 'done');
      send({ ...command, doneFile });
      while (!existsSync(doneFile)) block(50);
      rmSync(folder, { recursive: true });
    },
    async stop(): Promise<void> {
      child.disconnect();
      certificates.stop();
      await server.stop();
    },
  };
}

async function allClosed(): Promise<string> {
  const startMs = nodeClock.monotonicMs();
  // Counting takes milliseconds, so it gets a turn of its own, and not often.
  do await new Promise<void>((resolve) => nodeClock.after(250, resolve));
  while (openSockets() > 0);
  return `all closed after ${((nodeClock.monotonicMs() - startMs) / 1_000).toFixed(1)} s`;
}

const ended = (protocol: Protocol, secure: boolean, how: 'close' | 'reset'): Case => ({
  name: `connections end together: ${secure ? 'TLS' : 'plaintext'} ${protocol} ${how}`,
  async run(lab, measure, keys) {
    const clients = await connectClients(lab, keys / 10, secure ? protocol : null, greetings[protocol]);
    await measure(() => (clients.together({ do: how }), allClosed()));
    await clients.stop();
  },
});

const timedOut = (protocol: Protocol): Case => ({
  name: `connections end together: plaintext ${protocol} timeout`,
  async run(lab, measure, keys) {
    const clients = await connectClients(lab, keys / 10, null, '');
    await measure(async () => {
      clients.together({ do: 'send', text: greetings[protocol].slice(0, 10) });
      for (let turn = 0; turn < keys / 100; turn++) await soon();
    }, 'their first bytes');
    await measure(() => (block(START_MS), allClosed()));
    await clients.stop();
  },
});

export const massEnds: readonly Case[] = (['h2', 'http/1.1'] as const).flatMap((protocol) => [
  ...[false, true].flatMap((secure) => [ended(protocol, secure, 'close'), ended(protocol, secure, 'reset')]),
  timedOut(protocol),
]);
