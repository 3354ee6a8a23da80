/**
 * Sends invalid requests, frames and bytes to a replica, and starts replicas with invalid flags and damaged
 * data directories. Each case must end with a clear error. No acknowledged write may be lost, and no process
 * may crash.
 *
 *   node e2e/robustness/bad-input/main.ts
 */
import { chmodSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { edgestoreCluster, edgestoreMain } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { freePort } from '../../support/ports.ts';
import { run } from '../../support/process.ts';
import { Skipped, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { Rpc } from '../shared/rpc.ts';

/** Runs a step in its own directory. */
const inDirectory = (name: string, body: (dir: TempDir) => Promise<void>): Promise<boolean> =>
  step(name, async () => {
    await using dir = TempDir.create('bad-input');
    await body(dir);
  });

function expectText(text: string, ...parts: (string | RegExp)[]): void {
  for (const part of parts) {
    if (!(typeof part === 'string' ? text.includes(part) : part.test(text)))
      throw new Error(`expected "${String(part)}" in: ${text.slice(-400)}`);
  }
}

/** The status and the text of the response. */
async function probe(endpoint: string, name: 'livez' | 'readyz'): Promise<string> {
  const response = await fetch(`${endpoint}/${name}?verbose`);
  return `${response.status} ${await response.text()}`;
}

async function expectRefused(call: Promise<unknown>, text: string): Promise<void> {
  const error = await call.then(
    () => undefined,
    (reason: unknown) => reason as Error,
  );
  if (error === undefined) throw new Error(`expected the error "${text}", but the request succeeded`);
  expectText(error.message, text);
}

/** Starts a replica that must exit with code 1 and print the reason. */
async function expectStartRefused(args: readonly string[], ...parts: (string | RegExp)[]): Promise<void> {
  const { code, stdout, stderr } = await run(process.execPath, [edgestoreMain(), 'serve', ...args], {
    timeoutMs: 20_000,
  });
  if (code !== 1) throw new Error(`exit code is ${code}; expected: 1. Output: ${stderr.slice(-300)}`);
  expectText(stdout + stderr, ...parts);
  if (/\n\s+at .*\.ts:\d+/.test(stderr))
    throw new Error(`expected a reason, but the output has a stack trace: ${stderr.slice(0, 300)}`);
}

/** Sends bytes to a port, and waits a moment for the connection to be closed. */
async function sendBytes(port: number, bytes: Buffer): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.resume();
  socket.write(bytes);
  await Promise.race([new Promise((resolve) => socket.once('close', resolve)), sleep(300)]);
  socket.destroy();
}

/** The flags of a replica with free ports. */
async function flagsFor(dataDir: string): Promise<string[]> {
  const client = `http://127.0.0.1:${await freePort()}`;
  const peer = `http://127.0.0.1:${await freePort()}`;
  return [
    '--data-dir',
    dataDir,
    '--listen-client-urls',
    client,
    '--advertise-client-urls',
    client,
    '--listen-peer-urls',
    peer,
    '--initial-advertise-peer-urls',
    peer,
    '--initial-cluster',
    `default=${peer}`,
  ];
}

await inDirectory('a replica refuses invalid requests and bytes, and keeps running', async (dir) => {
  await using cluster = await edgestoreCluster({ dir });
  await cluster.start();
  const member = cluster.members[0]!;
  const rpc = new Rpc(member.endpoint);
  const { pid } = member;
  try {
    await rpc.put('kept', 'value');
    await expectRefused(rpc.put('large', 'x'.repeat(1_600_000)), 'etcdserver: request is too large');
    await expectRefused(rpc.put('larger', 'x'.repeat(20_000_000)), 'RESOURCE_EXHAUSTED');
    await expectRefused(rpc.put('leased', 'value', 4_711n), 'etcdserver: requested lease not found');
    await expectRefused(rpc.put('', 'value'), 'etcdserver: key is not provided');
    await expectRefused(rpc.range('', ''), 'etcdserver: key is not provided');
    await expectRefused(
      rpc.range('kept', '', 1_000_000),
      'etcdserver: mvcc: required revision is a future revision',
    );
    await expectRefused(rpc.compact(1_000_000), 'etcdserver: mvcc: required revision is a future revision');
    if ((await rpc.range('z', 'a')).kvs.length > 0) throw new Error('a read of an empty range returned keys');
    const ports = [Number(new URL(member.endpoint).port), peerPort(readFileSync(member.logFile, 'utf8'))];
    if (ports.some((port) => !(port > 0))) throw new Error('cannot find the peer port in the log');
    const garbage = [
      Buffer.from('GARBAGE\r\n\r\n'),
      Buffer.from('GET / HTTP/9.9\r\n\r\n'),
      Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nnonsense nonsense'),
      Buffer.alloc(100_000, 0xff),
      Buffer.alloc(100_000),
      Buffer.from(`GET /${'x'.repeat(100_000)} HTTP/1.1\r\nhost: x\r\n\r\n`),
      Buffer.from('POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: 3\r\n\r\n{{{'),
      Buffer.from('GET // HTTP/1.1\r\nhost: x\r\n\r\n'),
      Buffer.from('POST /v3/kv/range HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\nZZ\r\n'),
      Buffer.from(
        'GET / HTTP/1.1\r\nhost: x\r\nupgrade: websocket\r\nconnection: ' +
          'upgrade\r\nsec-websocket-version: 13\r\n' +
          'sec-websocket-key: MTIzNDU2Nzg5MDEyMzQ1Ng==\r\n\r\n\xff\xff\xff\xff',
        'latin1',
      ),
    ];
    await Promise.all(ports.flatMap((port) => garbage.map((bytes) => sendBytes(port, bytes))));
    if (String((await rpc.range('kept', '')).kvs[0]?.value) !== 'value')
      throw new Error('an acknowledged key is missing');
    if (member.pid !== pid) throw new Error('the process was restarted');
    await expectStartRefused(
      await flagsFor(member.dataDir),
      'is held by',
      'two processes must not use the same data directory',
    );
    const flags = await flagsFor(dir.join('other'));
    flags[flags.indexOf('--listen-client-urls') + 1] = member.endpoint;
    await expectStartRefused(flags, 'address already in use');
    const folders = await flagsFor('/proc/edgestore');
    await expectStartRefused(folders, '/proc/edgestore');
  } finally {
    rpc.close();
  }
});

function peerPort(log: string): number {
  // The first line of the log has the peer URLs of all members.
  return Number(/"initialCluster":\["n0=http:\/\/127\.0\.0\.1:(\d+)"/.exec(log)?.[1] ?? 0);
}

await inDirectory('invalid flags are refused by name', async (dir) => {
  await expectStartRefused(['--no-such-flag'], 'no-such-flag');
  await expectStartRefused(['--data-dir', dir.join('d'), '--max-request-bytes', 'many'], 'max-request-bytes');
  await expectStartRefused(['--data-dir', dir.join('d'), '--slot', '9999'], '--slot');
  await expectStartRefused(
    ['--data-dir', dir.join('d'), '--listen-client-urls', 'nonsense'],
    'listen-client-urls',
  );
  const policy = dir.join('policy.yaml');
  const withPolicy = ['--data-dir', dir.join('d'), '--merge-policy', policy];
  await expectStartRefused(withPolicy, policy, 'ENOENT');
  for (const [text, why] of [
    ['kinds: [', 'neither JSON nor YAML'],
    [
      'kinds:\n- kinds: [Pod]\n  merge: field\n  fields: { spec.nodeName: newest }',
      /row 1 of kinds.*the rule of spec\.nodeName must be one of/,
    ],
    [
      'kinds:\n- kinds: [Pod]\n  merge: field\n  check: [pod-template]',
      /row 1 of kinds: unknown field .*check/,
    ],
  ] as const) {
    writeFileSync(policy, text);
    await expectStartRefused(withPolicy, policy, why);
  }
});

/**
 * Writes some records, lets `change` modify the newest journal file, and returns flags to start the replica
 * again.
 */
async function withChangedJournal(
  dir: TempDir,
  change: (file: Buffer, records: number[]) => Buffer,
): Promise<string[]> {
  const cluster = await edgestoreCluster({ dir });
  await cluster.start();
  const member = cluster.members[0]!;
  const rpc = new Rpc(member.endpoint);
  for (let i = 0; i < 20; i++) await rpc.put(`key${i}`, 'value'.repeat(20));
  rpc.close();
  await member.kill();
  await cluster.stop();
  const name = readdirSync(member.dataDir)
    .filter((file) => file.endsWith('.journal'))
    .sort()
    .at(-1)!;
  const path = `${member.dataDir}/${name}`;
  const bytes = readFileSync(path);
  const records: number[] = [];
  for (
    let at = 64;
    at + 32 <= bytes.length && bytes.readUInt32LE(at + 4) > 0;
    at += 32 + Math.ceil(bytes.readUInt32LE(at + 4) / 8) * 8
  )
    records.push(at);
  writeFileSync(path, change(bytes, records));
  return flagsFor(member.dataDir);
}

await inDirectory('a journal with a newer format is refused', async (dir) => {
  const flags = await withChangedJournal(dir, (file) => {
    file.writeUInt32LE(99, 8);
    file.writeUInt32LE(crc32(file.subarray(0, 60)), 60);
    return file;
  });
  await expectStartRefused(flags, '.journal', 'newer version of EdgeStore', 'format 99');
});

await inDirectory('a journal that is damaged in the middle is refused', async (dir) => {
  let offset = 0;
  const flags = await withChangedJournal(dir, (file, records) => {
    offset = records[Math.floor(records.length / 2)]!;
    file[offset + 40]! ^= 0xff;
    return file;
  });
  await expectStartRefused(flags, `.journal is damaged at offset ${offset}`);
});

await inDirectory('an incomplete write at the end of the journal is dropped', async (dir) => {
  let offset = 0;
  await withChangedJournal(dir, (file, records) => {
    const last = records.at(-1)!;
    offset = last + 32 + Math.ceil(file.readUInt32LE(last + 4) / 8) * 8;
    file.fill(0xab, offset, offset + 20);
    return file;
  });
  await using cluster = await edgestoreCluster({ dir });
  await cluster.start();
  const member = cluster.members[0]!;
  const rpc = new Rpc(member.endpoint);
  try {
    if ((await rpc.range('key', 'kez')).kvs.length !== 20) throw new Error('acknowledged keys are missing');
    expectText(
      readFileSync(member.logFile, 'utf8'),
      'dropped an unfinished write at the end of the journal',
      `"offset":${offset}`,
    );
  } finally {
    rpc.close();
  }
});

await inDirectory(
  'with a full disk writes are refused and reads continue; with free space writes succeed again',
  async (dir) => {
    if (process.getuid?.() !== 0) throw new Skipped('needs root to mount a small file system');
    const mount = dir.mkdir('edgestore-n0.data');
    const mounted = await run('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', mount]);
    if (mounted.code !== 0) {
      throw new Skipped(`cannot mount a small file system: ${mounted.stderr.trim()}`);
    }
    try {
      await using cluster = await edgestoreCluster({ dir });
      await cluster.start();
      const member = cluster.members[0]!;
      const rpc = new Rpc(member.endpoint);
      const value = 'x'.repeat(1_000_000);
      const held: string[] = [];
      let more = 0;
      // After the first refusal, a checkpoint may free space that was allocated ahead.
      await until('the disk stays full', 60, async () => {
        let error: Error | undefined;
        while (error === undefined && held.length < 64) {
          const key = `k${held.length}`;
          await rpc.put(key, value).then(
            () => held.push(key),
            (reason: unknown) => void (error = reason as Error),
          );
        }
        expectText(error?.message ?? 'no error', 'etcdserver: mvcc: database space exceeded');
        expectText(await probe(member.endpoint, 'readyz'), /^503 /, '[-]disk_space failed: disk is full');
        return true;
      });
      // A restart would not help.
      expectText(await probe(member.endpoint, 'livez'), /^200 /);
      for (const key of held)
        if ((await rpc.range(key, '')).kvs.length !== 1) throw new Error(`${key} is missing`);
      const deleted = held.splice(0, Math.ceil(held.length / 2));
      for (const key of deleted) await rpc.delete(key);
      await rpc.compact(Number((await rpc.range(held[0]!, 'l', 0, 1)).header!.revision));
      await until('the replica frees space by itself', 30, () => rpc.put('freed', value));
      await until('the disk is full again', 30, () =>
        rpc.put(`more${more++}`, value).then(
          () => false,
          () => true,
        ),
      );
      await run('mount', ['-o', 'remount,size=192m', mount]);
      await until('writes are accepted again', 15, () => rpc.put('again', 'value'));
      await until('the replica is ready again', 60, async () => {
        expectText(await probe(member.endpoint, 'readyz'), /^200 /, '[+]disk_space ok');
        return true;
      });
      await member.kill();
      await member.start();
      const after = new Rpc(member.endpoint);
      for (const key of held)
        if ((await after.range(key, '')).kvs[0]?.value.length !== value.length)
          throw new Error(`${key} is missing or truncated after a restart`);
      rpc.close();
      after.close();
    } finally {
      await run('umount', ['-l', mount]);
    }
  },
);

await inDirectory('a data directory without write permission is refused', async (dir) => {
  if (process.getuid?.() === 0)
    throw new Skipped('root may write to any directory; another case uses a directory in /proc');
  chmodSync(dir.mkdir('read-only'), 0o500);
  await expectStartRefused(await flagsFor(dir.join('read-only', 'data')), 'permission denied');
});
