/**
 * Node and its system libraries for any architecture, also another one than this machine's. Node is the npm
 * package in package-lock.json; the libraries are packages of this machine's Debian or Ubuntu.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { debianPackage, output, type Libraries } from '../image/runtime.ts';

export interface Architecture {
  /** As in Go, Debian and container images. */
  readonly name: 'amd64' | 'arm64';
  /** As in Node. */
  readonly node: 'x64' | 'arm64';
  /** The directory of libraries below /lib. */
  readonly triplet: string;
  readonly loader: string;
}

export const architectures: readonly Architecture[] = [
  { name: 'amd64', node: 'x64', triplet: 'x86_64-linux-gnu', loader: '/lib64/ld-linux-x86-64.so.2' },
  { name: 'arm64', node: 'arm64', triplet: 'aarch64-linux-gnu', loader: '/lib/ld-linux-aarch64.so.1' },
];

/** @param list names, separated by commas @throws Error if one is unknown */
export const architecturesOf = (list: string): Architecture[] =>
  [...new Set(list.split(','))].map((name) => {
    const found = architectures.find((one) => one.name === name);
    if (found === undefined) throw new Error(`unknown architecture "${name}": must be amd64 or arm64`);
    return found;
  });

const PACKAGES = ['libc6', 'libgcc-s1', 'libstdc++6'];
const LIBRARIES = [
  'libc.so.6',
  'libdl.so.2',
  'libgcc_s.so.1',
  'libm.so.6',
  'libpthread.so.0',
  'libstdc++.so.6',
];

interface Lock {
  readonly packages: Readonly<Record<string, { readonly version: string; readonly integrity: string }>>;
}

/**
 * The directory of an npm package. If npm has not installed it, because it is for another architecture, it is
 * downloaded to `parent`.
 */
function npmPackage(root: string, name: string, parent: string): string {
  const installed = join(root, 'node_modules', name);
  if (existsSync(installed)) return installed;
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as Lock;
  const entry = lock.packages[`node_modules/${name}`];
  if (entry === undefined) throw new Error(`package-lock.json has no ${name}`);
  const folder = join(parent, name);
  mkdirSync(folder, { recursive: true });
  const file = output('npm', ['pack', '--silent', '--pack-destination', folder, `${name}@${entry.version}`]);
  const archive = join(folder, file.trim());
  const integrity = `sha512-${createHash('sha512').update(readFileSync(archive)).digest('base64')}`;
  if (integrity !== entry.integrity)
    throw new Error(`${name}: the integrity is ${integrity}, not ${entry.integrity} as in package-lock.json`);
  output('tar', ['-xzf', archive, '-C', folder]);
  return join(folder, 'package');
}

export const nodePackage = (root: string, { node }: Architecture, folder: string): string =>
  npmPackage(root, `node-linux-${node}`, folder);

/** The binary with which a replica calls the C library. */
export const koffiPackage = (root: string, { node }: Architecture, folder: string): string =>
  npmPackage(root, `@koromix/koffi-linux-${node}`, folder);

/** Downloads the libraries of Node to `folder`, without installing them. */
export function debianLibraries({ name, triplet, loader }: Architecture, folder: string): Libraries {
  for (const part of ['lists/partial', 'archives/partial', 'root'])
    mkdirSync(join(folder, part), { recursive: true });
  // A state of its own, so that the packages of this machine do not matter and are not changed.
  writeFileSync(join(folder, 'status'), '');
  const options = [
    `APT::Architecture=${name}`,
    `APT::Architectures=${name}`,
    `Dir::State::lists=${folder}/lists`,
    `Dir::State::status=${folder}/status`,
    `Dir::Cache=${folder}`,
    'Acquire::Languages=none',
    'APT::Sandbox::User=root',
  ].flatMap((option) => ['-o', option]);
  const apt = (...command: readonly string[]): string =>
    output('sh', ['-ec', 'cd "$1"; shift; exec apt-get -qq "$@"', 'sh', folder, ...options, ...command]);
  apt('update');
  apt('download', ...PACKAGES);
  const list = (): string[] => readdirSync(folder).filter((file) => file.endsWith('.deb'));
  const control = (archive: string): string => output('dpkg-deb', ['-f', join(folder, archive)]);
  // It has no files but the license of the two libraries of GCC.
  const base = /gcc-\d+-base/.exec(list().map(control).join(''))?.[0];
  if (base !== undefined) apt('download', base);
  const archives = list().sort();
  const root = join(folder, 'root');
  for (const archive of archives) output('dpkg-deb', ['-x', join(folder, archive), root]);
  const files = LIBRARIES.map((library): [string, string] => {
    const path = [`/lib/${triplet}/${library}`, `/usr/lib/${triplet}/${library}`].find((candidate) =>
      existsSync(join(root, candidate)),
    );
    if (path === undefined) throw new Error(`${library} is not in ${PACKAGES.join(', ')}`);
    return [path, realpathSync(join(root, path))];
  });
  // Its absolute link does not lead into `root`.
  const program = join(root, 'lib', triplet, loader.split('/').at(-1) ?? '');
  const packages = archives.map((archive) => {
    const fields = control(archive);
    const packageName = /^Package: (.*)$/m.exec(fields)?.[1] ?? '';
    return debianPackage(packageName, fields, join(root, 'usr/share/doc', packageName, 'copyright'));
  });
  return { files: new Map([...files, [loader, program]]), packages };
}
