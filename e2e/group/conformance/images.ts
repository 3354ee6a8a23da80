/** The images that Kubernetes' tests run, built here because the test cluster reaches no registry. */
import { pauseImage } from '../../../hack/cluster/pause.ts';
import { buildImage } from '../../../hack/image/oci.ts';
import { Tree } from '../../../hack/image/tree.ts';
import { output } from '../../support/output.ts';
import { tool } from '../../tools/tools.ts';

const BUSYBOX = '/bin/busybox';

/** Each under the name that the tests expect. All versions of agnhost have the same program. */
export async function testImages(): Promise<Buffer[]> {
  const names = (await output(tool('kubernetes-e2e.test'), ['--list-images'])).split('\n');
  const named = (part: string): string[] =>
    names.filter((name) => name.startsWith(`registry.k8s.io/${part}:`));

  const shell = new Tree();
  for (const applet of (await output(BUSYBOX, ['--list'])).trim().split('\n'))
    shell.link(`bin/${applet}`, 'busybox');
  shell.copy('bin/busybox', BUSYBOX);
  shell.directory('tmp', 0o1777);
  const agnhost = new Tree();
  agnhost.copy('agnhost', tool('agnhost'));
  // The tests of StatefulSets probe this file, and move it away to make a pod unready.
  agnhost.file('localhost.crt', '');

  const image = (name: string, trees: readonly Tree[], config: object): Buffer =>
    buildImage({
      name,
      version: '1',
      architecture: process.arch === 'arm64' ? 'arm64' : 'amd64',
      config: { Env: ['PATH=/bin'], ...config },
      layers: trees.map((tree) => ({ note: name, entries: tree.sorted() })),
    }).archive;
  return [
    // The tests of replication controllers and the garbage collector only need their nginx to keep running.
    ...[...named('pause'), ...named('e2e-test-images/nginx')].map((name) => pauseImage(name)),
    ...named('e2e-test-images/busybox').map((name) => image(name, [shell], { Cmd: ['sh'] })),
    ...named('e2e-test-images/agnhost').map((name) =>
      image(name, [shell, agnhost], { Entrypoint: ['/agnhost'], Cmd: ['pause'] }),
    ),
  ];
}
