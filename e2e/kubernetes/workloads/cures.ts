/** Acts as the person whom `edgestore conflicts` asks for: runs the commands that it prints. */
import { shellWord } from '../../../datastore/base/printable.ts';
import { edgestoreMain } from '../../support/edgestore.ts';
import { output } from '../../support/output.ts';
import { tool } from '../../tools/tools.ts';
import { SITES, type SiteName } from './objects.ts';
import type { Scene } from './scene.ts';

export interface Finding {
  readonly id: string;
  readonly key: string;
  readonly cure: readonly string[];
}

async function findingAt(scene: Scene, site: SiteName, keyEnd: string): Promise<Finding | undefined> {
  const [page] = JSON.parse(await scene.edgestore(site, 'conflicts', '-o', 'json')) as [
    { needsPerson?: Finding[] },
  ];
  return page.needsPerson?.find(({ key }) => key.endsWith(keyEnd));
}

/** Waits until both sites say that the object with this end of a key needs a person. */
export async function alarmFor(scene: Scene, keyEnd: string): Promise<Finding> {
  let finding: Finding | undefined;
  for (const site of SITES) {
    const isListed = async (): Promise<boolean> => Boolean((finding = await findingAt(scene, site, keyEnd)));
    await scene.until(`${keyEnd} needs a person at ${site}`, isListed);
    const status = await scene.edgestore(site, 'status');
    scene.expect(/alarm needsPerson[^]*edgestore conflicts/.test(status), keyEnd, `an alarm at ${site}`);
  }
  return finding!;
}

export async function alarmEnds(scene: Scene, { key }: Finding): Promise<void> {
  for (const site of SITES)
    await scene.until(`${key} needs nobody at ${site}`, async () => !(await findingAt(scene, site, key)));
}

/** Runs a line in a shell whose programs talk to one site. Throws if it fails. */
export function shell(scene: Scene, site: SiteName, line: string): Promise<string> {
  const kubeconfig = `--kubeconfig=${scene.sites.kubeconfig(site)}`;
  const endpoints = `--endpoints=${new URL(scene.sites.cells[site].store.endpoint).host}`;
  const programs = {
    kubectl: [tool('kubectl'), kubeconfig, `--cache-dir=${scene.sites.dir.join(site, 'kubectl')}`],
    ...(/\bhelm /.test(line) ? { helm: [tool('helm'), kubeconfig] } : {}),
  };
  const functions = [
    ...Object.entries(programs).map(
      ([name, words]) => `${name}() { ${words.map(shellWord).join(' ')} "$@"; }`,
    ),
    `edgestore() { ${shellWord(process.execPath)} ${shellWord(edgestoreMain())} "$@" ${endpoints}; }`,
  ];
  return output('bash', ['-o', 'pipefail', '-c', [...functions, line].join('\n')]);
}

/** Runs the commands of a cure at b, except for those that are an alternative or only show something. */
export async function cure(scene: Scene, finding: Finding, skipped = /^$/): Promise<void> {
  for (const line of finding.cure)
    if (line.startsWith('$ ') && !skipped.test(line)) await shell(scene, 'b', line.slice(2));
}
