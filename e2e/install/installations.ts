/** The ways to install the npm package that docs/operations/install.md names. */
import { writeFileSync } from 'node:fs';
import { ROOT } from '../support/edgestore.ts';
import { output } from '../support/output.ts';
import type { TempDir } from '../support/temp.ts';

/** Resolves with the directory that has the commands. */
export type Install = (dir: TempDir) => Promise<string>;

const INSTALL = ['install', '--prefer-offline', '--no-audit', '--no-fund'];

async function pack(folder: string): Promise<string> {
  const name = await output('npm', ['pack', '--silent', '--pack-destination', folder]);
  return `${folder}/${name.trim()}`;
}

async function installGlobally(prefix: string, source: string, cwd = prefix): Promise<string> {
  await output('npm', [...INSTALL, '--global', '--prefix', prefix, source], cwd);
  return `${prefix}/bin`;
}

export const installations = {
  // The name of the directory has characters that are special in shells and URLs.
  'packed package': async (dir) => installGlobally(dir.mkdir('packed #1 é'), await pack(dir.mkdir('pack'))),

  async 'git URL'(dir) {
    // A repository of its own, so that changes that are not committed are tested, too.
    const repository = dir.join('edgestore.git');
    const git = [`--git-dir=${repository}`, `--work-tree=${ROOT}`];
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.test'];
    await output('git', ['init', '--bare', repository]);
    await output('git', [...git, 'add', '--all']);
    await output('git', [...git, ...author, 'commit', '--no-gpg-sign', '--message=test']);
    return installGlobally(dir.mkdir('git'), `git+file://${repository}`);
  },

  checkout: (dir) => installGlobally(dir.mkdir('link'), '.', ROOT),

  async dependency(dir) {
    const project = dir.mkdir('project');
    writeFileSync(`${project}/package.json`, '{}');
    await output('npm', [...INSTALL, '--prefix', project, await pack(project)], project);
    return `${project}/node_modules/.bin`;
  },
} as const satisfies Record<string, Install>;
