/**
 * Builds hack/image/Dockerfile without Docker, and checks that the image is complete and works. The base
 * images themselves are not tested. Needs root and npm.
 *
 *   node e2e/operator/image/main.ts
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from '../../../hack/build/program.ts';
import { programTree } from '../../../hack/image/program.ts';
import { ROOT } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { freePort } from '../../support/ports.ts';
import { Program } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { parse } from './dockerfile.ts';
import { DockerfileBuilder } from './builder.ts';

await using dir = TempDir.create('dockerfile');
const builder = new DockerfileBuilder(
  dir.path,
  ROOT,
  join(ROOT, `node_modules/node-linux-${process.arch}/bin/node`),
);
const stages = parse(readFileSync(join(ROOT, 'hack/image/Dockerfile'), 'utf8'));
const final = stages.at(-1);
if (final === undefined) throw new Error('the Dockerfile has no stage');

await step('every instruction of the Dockerfile succeeds', async () => {
  for (const [i, stage] of stages.entries()) await builder.build(stage, stages.slice(0, i));
});

await step('the image has the same programs as that of npm run image', async () => {
  const root = builder.root(final);
  const wrong = programTree(ROOT, buildProgram(ROOT))
    .sorted()
    .filter(
      (entry) =>
        entry.kind === 'file' &&
        !(
          existsSync(join(root, entry.path)) &&
          readFileSync(join(root, entry.path)).equals(Buffer.from(entry.data ?? ''))
        ),
    )
    .map(({ path }) => path);
  assert.equal(
    wrong.length,
    0,
    `${wrong.length} files are missing or different: ${wrong.slice(0, 10).join(', ')}`,
  );
});

await step('the programs start as the user of the image, with only libraries around them', async () => {
  for (const [program, expected] of [
    ['edgestore --version', /^EdgeStore Version: /m],
    ['edgestore-operator --help', /--leader-elect/],
    ['kubectl-edgestore --help', /status/],
  ] as const) {
    const { stdout, stderr } = await builder.run(final, 'libraries', `/usr/local/bin/${program}`);
    assert.ok(expected.test(stdout + stderr), `${program}: ${stdout}${stderr}`);
  }
});

await step('the entry point starts a replica that stores data', async () => {
  const [client, peer] = [await freePort(), await freePort()];
  const url = `http://127.0.0.1:${client}`;
  const flags = [
    'serve',
    '--data-dir=/var/lib/edgestore/data',
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${peer}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
  ];
  const program = new Program({
    name: 'the image',
    command: 'unshare',
    logFile: dir.join('serve.log'),
    env: builder.env(final, 'libraries'),
    args: builder.args(final, 'libraries', [...final.entrypoint, ...flags].join(' ')),
  });
  program.start();
  try {
    const post = async (path: string, body: object): Promise<unknown> =>
      (await fetch(`${url}${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
    const base64 = (text: string): string => Buffer.from(text).toString('base64');
    await until('the replica is ready', 60, async () => (await fetch(`${url}/readyz`)).ok);
    await post('/v3/kv/put', { key: base64('a'), value: base64('b') });
    const { kvs } = (await post('/v3/kv/range', { key: base64('a') })) as { kvs: { value: string }[] };
    assert.equal(kvs[0]?.value, base64('b'), JSON.stringify(kvs));
  } finally {
    await program.stop(10_000);
  }
});
