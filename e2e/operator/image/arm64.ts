/** The install page's command for arm64 nodes. It downloads Node and its libraries for them. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';

/** `e_machine` in the header of an ELF file. */
const AARCH64 = 183;

interface Descriptor {
  readonly digest: string;
  readonly platform?: { readonly architecture: string };
}

async function shell(script: string): Promise<void> {
  const { code, stdout, stderr } = await run('bash', ['-ec', script], { cwd: ROOT, timeoutMs: 300_000 });
  assert.equal(code, 0, stdout + stderr);
}

await step('the image has both architectures, and each binary of arm64 is for arm64', async () => {
  await using dir = TempDir.create('arm64');
  const page = readFileSync(join(ROOT, 'docs/operations/install.md'), 'utf8');
  const [command] = /npm run image -- --arch \S+/.exec(page) ?? assert.fail('the page has no such command');
  await shell(`${command} --out '${dir.path}/image.tar' && tar -xf '${dir.path}/image.tar' -C '${dir.path}'`);
  const blob = ({ digest }: Descriptor): string => dir.join('blobs', digest.replace(':', '/'));
  const read = (path: string): Record<'manifests' | 'layers', Descriptor[]> =>
    JSON.parse(readFileSync(path, 'utf8')) as never;
  const { manifests } = read(blob(read(dir.join('index.json')).manifests[0]!));
  assert.deepEqual(
    manifests.map(({ platform }) => platform?.architecture),
    ['amd64', 'arm64'],
  );
  const root = dir.mkdir('root');
  for (const layer of read(blob(manifests[1]!)).layers) await shell(`tar -xf '${blob(layer)}' -C '${root}'`);
  const machines = readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => ({ name, bytes: readFileSync(join(parentPath, name)) }))
    .filter(({ bytes }) => bytes.toString('latin1', 0, 4) === '\x7fELF')
    .map(({ name, bytes }) => ({ name, machine: bytes.readUInt16LE(18) }));
  assert.ok(machines.some(({ name }) => name === 'node'));
  assert.deepEqual(
    machines.filter(({ machine }) => machine !== AARCH64),
    [],
  );
  return machines.map(({ name }) => name).join(', ');
});
