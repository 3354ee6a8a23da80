/**
 * Builds the container image without Docker and without a base image.
 *
 *   npm run image -- [--arch amd64,arm64] [--kubeadm] [--name REGISTRY/REPOSITORY:TAG] [--out FILE]
 *
 * Writes an OCI archive and prints its digest. Without --arch, the image is for this machine, which must run
 * Linux with glibc: Node comes from node_modules, and its C and C++ libraries from the machine. With --arch,
 * they are downloaded, which needs Debian or Ubuntu.
 */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { installedKoffiFiles, koffiFiles } from '../build/koffi.ts';
import { buildProgram } from '../build/program.ts';
import { architecturesOf, debianLibraries, koffiPackage, nodePackage } from '../release/runtime.ts';
import { NO_DEBUGGER } from './executables.ts';
import { forKubeadm, kubeadmName } from './kubeadm.ts';
import { buildImage, type Image, type ImageOptions } from './oci.ts';
import { programTree } from './program.ts';
import { NONROOT, architectureOf, machineLibraries, runtimeTree } from './runtime.ts';
import type { Tree } from './tree.ts';

const ROOT = join(import.meta.dirname, '../..');

/** What the image of one architecture consists of. */
export const imageOptions = (
  name: string,
  version: string,
  architecture: string,
  runtime: Tree,
  program: Tree,
): ImageOptions => ({
  name,
  version,
  architecture,
  config: {
    User: `${NONROOT}:${NONROOT}`,
    Env: [
      'PATH=/usr/local/bin',
      'NODE_ENV=production',
      `NODE_OPTIONS=${NO_DEBUGGER}`,
      'SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt',
    ],
    Entrypoint: ['/usr/local/bin/edgestore'],
    WorkingDir: '/var/lib/edgestore',
    ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
    Labels: {
      'org.opencontainers.image.title': 'EdgeStore',
      'org.opencontainers.image.version': version,
      'org.opencontainers.image.licenses': 'Apache-2.0',
    },
  },
  layers: [
    { note: 'Node and the system libraries it needs', entries: runtime.sorted() },
    { note: 'EdgeStore', entries: program.sorted() },
  ],
});

/**
 * Builds the image of the checkout at `root` for the architecture of this machine. Throws if the npm package
 * of Node is not installed.
 */
export function edgestoreImage(root: string, name: string, version: string, kubeadm = false): Image {
  const node = join(root, `node_modules/node-linux-${process.arch}`);
  if (!existsSync(node)) throw new Error(`${node} does not exist. Run npm ci on Linux (x64 or arm64) first`);
  const program = programTree(root, buildProgram(root));
  const runtime = runtimeTree(node, installedKoffiFiles(root), machineLibraries(join(node, 'bin/node')));
  const options = imageOptions(name, version, architectureOf(node), runtime, program);
  return buildImage(kubeadm ? forKubeadm(options, name) : options);
}

/** The same for any architectures. @param list their names, separated by commas */
function imageFor(list: string, root: string, name: string, version: string, kubeadm: boolean): Image {
  const wanted = architecturesOf(list);
  const program = programTree(root, buildProgram(root));
  const temporary = mkdtempSync(join(tmpdir(), 'edgestore-image-'));
  try {
    const [first, ...others] = wanted.map((architecture) => {
      const folder = join(temporary, architecture.name);
      const runtime = runtimeTree(
        nodePackage(root, architecture, folder),
        koffiFiles(koffiPackage(root, architecture, folder)),
        debianLibraries(architecture, folder),
      );
      const options = imageOptions(name, version, architecture.name, runtime, program);
      return kubeadm ? forKubeadm(options, name) : options;
    });
    return buildImage(first!, ...others);
  } finally {
    rmSync(temporary, { recursive: true });
  }
}

/** The name of the image in the chart. */
export const defaultName = (version: string): string => `edgestore.dev/edgestore:${version}`;

export const versionOf = (root: string): string =>
  (JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }).version;

if (import.meta.main) {
  const version = versionOf(ROOT);
  const { values } = parseArgs({
    options: {
      arch: { type: 'string' },
      kubeadm: { type: 'boolean', default: false },
      name: { type: 'string' },
      out: { type: 'string' },
    },
  });
  const name = values.name ?? (values.kubeadm ? kubeadmName(version) : defaultName(version));
  const image =
    values.arch === undefined
      ? edgestoreImage(ROOT, name, version, values.kubeadm)
      : imageFor(values.arch, ROOT, name, version, values.kubeadm);
  const out = resolve(values.out ?? `dist/edgestore-${values.kubeadm ? 'kubeadm-' : ''}image.tar`);
  mkdirSync(dirname(out), { recursive: true });
  writeFileSync(out, image.archive);
  const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
  console.log(
    `${name}\n${image.digest}\n` +
      `${out}: ${mib(image.archive.length)}, unpacked ${mib(image.unpackedBytes)}`,
  );
}
