/** JSON over HTTP: bodies that are hard to read, and admin requests without a proof. */
import { request } from 'node:http';
import { RawConnection } from './raw-connection.ts';
import { pause, storm, timeIsLeft, type Attack, type Target } from './target.ts';

const RESPONSE_MS = 2_000;

const post = async ({ client }: Target, path: string, body: string): Promise<void> => {
  // Watches do not end by themselves.
  const signal = AbortSignal.timeout(RESPONSE_MS);
  const response = await fetch(`${client}/v3/${path}`, { method: 'POST', body, signal });
  await response.arrayBuffer();
};

const bodies: readonly (() => [path: string, body: string])[] = [
  () => ['kv/txn', '{"success":[{"request_txn":'.repeat(20_000)],
  () => ['kv/txn', `${'{"success":[{"request_txn":'.repeat(5_000)}{}${'}]}'.repeat(5_000)}`],
  () => ['kv/range', '['.repeat(1_000_000)],
  () => ['kv/txn', `{"success":[${'{},'.repeat(300_000)}{}]}`],
  () => ['kv/range', `{"key":"${'A'.repeat(3_000_000)}"}`],
  () => ['kv/range', `{"key":"${'\\u0041'.repeat(500_000)}"}`],
  () => ['kv/range', `{"limit":${'9'.repeat(1_000_000)}}`],
  () => ['kv/range', `{"unknown":[1111111111111111111,${'1,'.repeat(1_900_000)}1]}`],
  () => ['watch', '{}'.repeat(500_000)],
  () => ['watch', '{"create_request":{"key":"YQ=="}}'.repeat(20_000)],
];

export const jsonBombs: Attack = async (target) => {
  // A body that arrives byte by byte.
  const head = 'POST /v3/kv/range HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n';
  const large = 'A'.repeat(2_700_000);
  const first = `${head}${(large.length + 8).toString(16)}\r\n{"key":"${large}\r\n`;
  const dripping = await Promise.all([0, 1].map(() => RawConnection.open(target.client, Buffer.from(first))));
  const drip = async (): Promise<void> => {
    while (timeIsLeft(target)) {
      for (const connection of dripping) await connection.write([Buffer.from('1\r\nA\r\n'.repeat(2_000))]);
      await pause(target, 20);
    }
  };
  const [result] = await Promise.all([
    storm(target, 3, (number) => {
      const [path, body] = bodies[number % bodies.length]!();
      return post(target, path, body);
    }),
    drip(),
  ]);
  for (const connection of dripping) connection.close();
  return `large, deep and endless bodies: ${result}`;
};

/** Requests as they come from web pages, and through proxies from elsewhere. */
const withoutProof: readonly Readonly<Record<string, string>>[] = [
  { 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.7' },
  { 'content-type': 'application/json', forwarded: 'for=192.0.2.7' },
  { 'content-type': 'application/json', origin: 'http://example.com' },
  { 'content-type': 'application/json', 'sec-fetch-site': 'cross-site' },
  { 'content-type': 'application/json', host: 'example.com' },
  { 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.7', authorization: 'Bearer guess' },
  { 'content-type': 'text/plain' },
  {},
];
const commands = ['drain', 'leave', 'undrain', 'flush', 'members/evict?id=1', 'members/force-remove?id=1'];

const statusOf = (url: string, headers: Readonly<Record<string, string>>): Promise<number> =>
  new Promise((resolve, reject) => {
    const call = request(url, { method: 'POST', headers, agent: false }, (response) => {
      response.resume();
      response.on('end', () => resolve(response.statusCode ?? 0));
    });
    call.on('error', reject);
    call.end();
  });

export const adminRequests: Attack = async (target) => {
  const obeyed = new Set<string>();
  const result = await storm(target, 10, async (number) => {
    const command = commands[number % commands.length]!;
    const headers = withoutProof[Math.floor(number / commands.length) % withoutProof.length]!;
    const status = await statusOf(`${target.client}/admin/${command}`, headers);
    if (status < 400) obeyed.add(`${command} ${JSON.stringify(headers)}`);
  });
  if (obeyed.size > 0) throw new Error(`obeyed without a proof: ${[...obeyed].join(', ')}`);
  return `admin requests without a proof: ${result}`;
};
