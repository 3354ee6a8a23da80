/**
 * Builds everything that a release consists of: `npm run release -- [--out dist] [--arch amd64,arm64]`.
 *
 * Needs Debian or Ubuntu, and Helm (`npm run e2e:setup -- helm`). docs/operations/install.md describes the
 * files.
 */
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { tool } from '../../e2e/tools/tools.ts';
import { koffiFiles } from '../build/koffi.ts';
import { readPackages } from '../build/packages.ts';
import { buildProgram } from '../build/program.ts';
import { forKubeadm, kubeadmName } from '../image/kubeadm.ts';
import { defaultName, imageOptions, versionOf } from '../image/main.ts';
import { buildImage, type ImageOptions } from '../image/oci.ts';
import { programTree } from '../image/program.ts';
import { output, runtimeTree } from '../image/runtime.ts';
import { tar } from '../image/tar.ts';
import { Tree } from '../image/tree.ts';
import { archiveTree } from './archive.ts';
import {
  billOfMaterials,
  debianComponent,
  npmComponent,
  provenance,
  type BuildSource,
  type Component,
} from './documents.ts';
import { architectures, architecturesOf, debianLibraries, koffiPackage, nodePackage } from './runtime.ts';

const ROOT = join(import.meta.dirname, '../..');
const NAMESPACE = 'edgestore';

/** Everything that the chart creates, for clusters without Helm. */
function installManifest(): string {
  const rendered = output(tool('helm'), [
    'template',
    'edgestore',
    join(ROOT, 'charts/edgestore'),
    '--namespace',
    NAMESPACE,
    '--no-hooks',
  ]);
  return `apiVersion: v1\nkind: Namespace\nmetadata:\n  name: ${NAMESPACE}\n${rendered}`;
}

/** The same file as `helm package` writes, but with fixed times. */
function chartPackage(name: string): Buffer {
  const tree = new Tree();
  tree.copyDirectory(name, join(ROOT, 'charts', name), () => true);
  return gzipSync(tar(tree.sorted().filter(({ kind }) => kind === 'file')));
}

/** `debian/bookworm`, for package URLs. */
function distribution(): string {
  const release = readFileSync('/etc/os-release', 'utf8');
  const id = /^ID=(.*)$/m.exec(release)?.[1] ?? 'debian';
  return id.replaceAll('"', '');
}

function source(): BuildSource {
  const git = (...args: readonly string[]): string =>
    spawnSync('git', args, { cwd: ROOT, encoding: 'utf8' }).stdout.trim();
  return {
    repository: git('remote', 'get-url', 'origin'),
    commit: git('rev-parse', 'HEAD'),
    modified: git('status', '--porcelain') !== '',
  };
}

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: 'dist' },
    arch: { type: 'string', default: architectures.map(({ name }) => name).join(',') },
  },
});
const version = versionOf(ROOT);
const name = defaultName(version);
const files = new Map<string, Uint8Array>();
const components: Component[] = [];
const images: ImageOptions[] = [];

console.log('building the programs');
const program = buildProgram(ROOT);
components.push(...program.packages.map(npmComponent));
const temporary = mkdtempSync(join(tmpdir(), 'edgestore-release-'));
try {
  for (const architecture of architecturesOf(values.arch)) {
    const arch = architecture.name;
    console.log(`${arch}: fetching Node and its libraries`);
    const folder = join(temporary, arch);
    mkdirSync(folder);
    const node = nodePackage(ROOT, architecture, folder);
    const koffi = koffiPackage(ROOT, architecture, folder);
    components.push(...readPackages(koffi, ['.']).map(npmComponent));
    const libraries = debianLibraries(architecture, folder);
    components.push(...libraries.packages.map((one) => debianComponent(one, distribution(), arch)));
    images.push(
      imageOptions(
        name,
        version,
        arch,
        runtimeTree(node, koffiFiles(koffi), libraries),
        programTree(ROOT, program),
      ),
    );
    console.log(`${arch}: compressing the archive`);
    const top = `edgestore-${version}-linux-${arch}`;
    files.set(
      `${top}.tar.gz`,
      gzipSync(tar(archiveTree(ROOT, version, top, { node, koffi }, program).sorted())),
    );
  }
  const [first, ...others] = images;
  if (first === undefined) throw new Error('specify at least one architecture');
  console.log('building the image');
  const image = buildImage(first, ...others);
  files.set('edgestore-image.tar', image.archive);
  console.log(`${name}@${image.digest}`);
  const variant = (one: ImageOptions): ImageOptions => forKubeadm(one, kubeadmName(version));
  files.set('edgestore-kubeadm-image.tar', buildImage(variant(first), ...others.map(variant)).archive);
} finally {
  rmSync(temporary, { recursive: true });
}
components.push({
  name: 'node',
  version: process.versions.node,
  purl: `pkg:generic/node@${process.versions.node}`,
});

const text = (content: string): Buffer => Buffer.from(content);
for (const name of ['edgestore', 'edgestore-hub']) files.set(`${name}-${version}.tgz`, chartPackage(name));
files.set('install.yaml', text(installManifest()));
files.set('minimal.yaml', readFileSync(join(ROOT, 'crds/samples/minimal.yaml')));
files.set('CHANGELOG.md', readFileSync(join(ROOT, 'CHANGELOG.md')));
files.set('sbom.cdx.json', text(billOfMaterials(version, components)));

const sha256 = (data: Uint8Array): string => createHash('sha256').update(data).digest('hex');
const digests = new Map([...files].map(([file, data]) => [file, sha256(data)]));
const statement = text(provenance(digests, source(), process.versions.node));
files.set('provenance.intoto.json', statement);
digests.set('provenance.intoto.json', sha256(statement));
files.set('SHA256SUMS', text([...digests].map(([file, digest]) => `${digest}  ${file}\n`).join('')));

const out = resolve(values.out);
mkdirSync(out, { recursive: true });
for (const [file, data] of files) {
  writeFileSync(join(out, file), data);
  console.log(`${(data.length / 2 ** 20).toFixed(1).padStart(7)} MiB  ${join(out, file)}`);
}
