import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Program } from '../build/program.ts';
import { forKubeadm } from './kubeadm.ts';
import { buildImage, type ImageOptions } from './oci.ts';
import { programTree } from './program.ts';
import { tar } from './tar.ts';
import { Tree } from './tree.ts';

let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'edgestore-image-'));
});

afterEach(() => rmSync(dir, { recursive: true, force: true }));

function write(path: string, content: string, timeSeconds = 1): void {
  const full = join(dir, path);
  mkdirSync(dirname(full), { recursive: true });
  writeFileSync(full, content);
  utimesSync(full, timeSeconds, timeSeconds);
}

const program: Program = { files: new Map([['edgestore.js', 'main']]), packages: [] };

/** Writes a minimal checkout. The order in which files are written and their times must not matter. */
function checkout(order: readonly number[], timeSeconds: number): void {
  const files: [string, string][] = [
    ['package.json', '{"version":"1.2.3","bin":{"edgestore":"datastore/main.ts"}}'],
    ['LICENSE', 'free'],
  ];
  for (const i of order) if (files[i] !== undefined) write(files[i][0], files[i][1], timeSeconds);
}

const options = (architecture: string): ImageOptions => ({
  name: 'example/edgestore:1',
  architecture,
  version: '1',
  config: {},
  layers: [{ note: 'program', entries: programTree(dir, program).sorted() }],
});

test('two builds give the same bytes, whatever the order and times of the files', () => {
  checkout([0, 1], 1_000);
  const first = buildImage(options('amd64'));
  rmSync(dir, { recursive: true });
  checkout([1, 0], 2_000_000);
  const second = buildImage(options('amd64'));
  expect(second.digest).toBe(first.digest);
  expect(second.archive.equals(first.archive)).toBe(true);
  write('LICENSE', 'other');
  expect(buildImage(options('amd64')).digest).not.toBe(first.digest);
});

test('the layer of EdgeStore has the programs, and an executable for each', () => {
  checkout([0, 1], 1);
  const files = programTree(dir, program)
    .sorted()
    .filter((entry) => entry.kind === 'file');
  expect(files.map((entry) => entry.path)).toEqual([
    'app/edgestore.js',
    'usr/local/bin/edgestore',
    'usr/share/doc/edgestore/LICENSE',
  ]);
  const bin = files.find((entry) => entry.path === 'usr/local/bin/edgestore');
  expect(bin?.mode).toBe(0o755);
  expect(Buffer.from(bin?.data ?? []).toString()).toBe(
    "#!/usr/local/bin/node --max-semi-space-size=8\nimport '/app/edgestore.js';\n",
  );
});

test('the image for kubeadm runs as root, and has the command etcd', () => {
  checkout([0, 1], 1);
  const { name, config, layers } = forKubeadm({ ...options('amd64'), config: { User: '1:1' } }, 'x/etcd:1');
  expect([name, config['User'], layers.length]).toEqual(['x/etcd:1', '0:0', 2]);
  expect(layers[1]?.entries.at(-1)).toMatchObject({ path: 'usr/local/bin/etcd', target: 'edgestore' });
});

test('an image for two architectures is one index, and they share the layer of EdgeStore', () => {
  checkout([0, 1], 1);
  const { archive, digest } = buildImage(options('amd64'), options('arm64'));
  write('image.tar', '');
  writeFileSync(join(dir, 'image.tar'), archive);
  const read = (path: string): unknown =>
    JSON.parse(spawnSync('tar', ['-xOf', join(dir, 'image.tar'), path], { encoding: 'utf8' }).stdout);
  const blob = (of: string): unknown => read(`blobs/${of.replace(':', '/')}`);
  type Index = { manifests: { digest: string; platform?: { architecture: string } }[] };
  expect((read('index.json') as Index).manifests.map((one) => one.digest)).toEqual([digest]);
  const { manifests } = blob(digest) as Index;
  expect(manifests.map(({ platform }) => platform?.architecture)).toEqual(['amd64', 'arm64']);
  const layers = manifests.map((one) => (blob(one.digest) as { layers: unknown }).layers);
  expect(layers[0]).toEqual(layers[1]);
});

test('tar can read the archive, including links, owners, modes and long names', () => {
  const long = `${'deep/'.repeat(30)}näme.txt`;
  const tree = new Tree();
  tree.file(long, 'found');
  tree.file('empty', '');
  tree.file('run', '#!', 0o755);
  tree.link('to', long);
  tree.directory('tmp', 0o1777);
  tree.directory('home', 0o755, 65532);
  write('a.tar', '');
  writeFileSync(join(dir, 'a.tar'), tar(tree.sorted()));
  const list = spawnSync('tar', ['-tvf', join(dir, 'a.tar'), '--numeric-owner', '--quoting-style=literal'], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C.UTF-8' },
  });
  expect(list.stderr).toBe('');
  const lines = list.stdout.split('\n');
  const line = (end: string): string => lines.find((candidate) => candidate.endsWith(end)) ?? '';
  expect(line(` ${long}`)).toMatch(/^-rw-r--r-- 0\/0 +5 1970/);
  expect(line(' tmp/')).toMatch(/^drwxrwxrwt 0\/0/);
  expect(line(' home/')).toMatch(/^drwxr-xr-x 65532\/65532/);
  expect(line(' run')).toMatch(/^-rwxr-xr-x/);
  expect(line(` to -> ${long}`)).toMatch(/^l/);
  expect(lines.filter((candidate) => candidate.endsWith('deep/')).length).toBe(30);
});

test('symbolic links are not copied, because they could lead outside', () => {
  write('from/file', 'x');
  symlinkSync('/etc/hostname', join(dir, 'from/link'));
  const tree = new Tree();
  tree.copyDirectory('to', join(dir, 'from'), () => true);
  expect(tree.sorted().map((entry) => entry.path)).toEqual(['to', 'to/file']);
});
