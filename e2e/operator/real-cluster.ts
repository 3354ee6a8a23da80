/** A real cluster for one suite, made by hack/cluster, with the image of this checkout. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { adminToken, kubeconfigPath } from '../../hack/cluster/kubeconfig.ts';
import { down, load, up } from '../../hack/cluster/lifecycle.ts';
import { apiserverUrl, type Settings } from '../../hack/cluster/settings.ts';
import { defaultName, edgestoreImage, versionOf } from '../../hack/image/main.ts';
import { KubeApi } from '../kubernetes/kube-api.ts';
import { run } from '../support/process.ts';
import { tool } from '../tools/tools.ts';

export const ROOT = join(import.meta.dirname, '../..');

export class RealCluster implements AsyncDisposable {
  readonly settings: Settings;
  readonly api: KubeApi;
  private readonly keep: boolean;

  private constructor(settings: Settings, keep: boolean) {
    this.settings = settings;
    this.keep = keep;
    this.api = new KubeApi(apiserverUrl(settings), adminToken(settings));
  }

  /**
   * Starts the cluster.
   * @param keep use it if it is running already, and leave it running, to repeat single steps by hand
   */
  static async start(name: string, keep = false): Promise<RealCluster> {
    if (!keep) await down(name);
    return new RealCluster(await up(name, 'full', 'etcd', console.log), keep);
  }

  get folder(): string {
    return this.settings.folder;
  }

  /** Builds an image of the checkout at `root` and imports it on the node. */
  loadImage(
    tag = versionOf(ROOT),
    change?: string,
    root = ROOT,
  ): {
    readonly name: string;
    readonly digest: string;
    readonly archiveBytes: number;
    readonly unpackedBytes: number;
  } {
    const name = defaultName(tag);
    const image = edgestoreImage(root, name, change ?? tag);
    const file = join(
      this.folder,
      `image-${createHash('sha256').update(name).digest('hex').slice(0, 8)}.tar`,
    );
    mkdirSync(this.folder, { recursive: true });
    writeFileSync(file, image.archive);
    load(this.settings, file);
    return {
      name,
      digest: image.digest,
      archiveBytes: image.archive.length,
      unpackedBytes: image.unpackedBytes,
    };
  }

  /** Runs kubectl and returns its output. Throws with its output if it fails. */
  kubectl(args: readonly string[], input?: string): Promise<string> {
    return this.program('kubectl', args, input);
  }

  helm(args: readonly string[]): Promise<string> {
    return this.program('helm', args);
  }

  private async program(name: string, args: readonly string[], input?: string): Promise<string> {
    const result = await run(tool(name), args, {
      timeoutMs: 300_000,
      cwd: ROOT,
      ...(input === undefined ? {} : { input }),
      env: {
        KUBECONFIG: kubeconfigPath(this.settings),
        HELM_CACHE_HOME: join(this.folder, 'helm/cache'),
        HELM_CONFIG_HOME: join(this.folder, 'helm/config'),
        HELM_DATA_HOME: join(this.folder, 'helm/data'),
      },
    });
    if (result.code !== 0)
      throw new Error(
        `${name} ${args.join(' ')}: exit code ${result.code}\n${result.stderr}${result.stdout}`,
      );
    return result.stdout;
  }

  /** Applies objects on the server side. */
  async apply(...objects: object[]): Promise<void> {
    await this.kubectl(
      ['apply', '--server-side', '--force-conflicts', '--field-manager=e2e', '-f', '-'],
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }),
    );
  }

  /** Prints what helps to find out why something does not work. */
  async diagnose(namespace: string): Promise<void> {
    const commands = [
      ['get', 'edgestores,statefulsets,pods,pvc,hpa', '-n', namespace, '-o', 'wide'],
      [
        'get',
        'edgestores',
        '-n',
        namespace,
        '-o',
        'jsonpath={range .items[*]}{.metadata.name}{": "}{.status}{"\\n"}{end}',
      ],
      [
        'get',
        'events',
        '-n',
        namespace,
        '--sort-by=.metadata.creationTimestamp',
        '-o',
        'custom-columns=T:.metadata.creationTimestamp,O:.involvedObject.name,R:.reason,M:.message',
      ],
      [
        'logs',
        '-n',
        'edgestore-system',
        '-l',
        'app.kubernetes.io/component=operator',
        '--tail=40',
        '--prefix',
      ],
    ];
    for (const command of commands) {
      const output = await this.kubectl(command).catch((error: unknown) => String(error));
      console.log(`$ kubectl ${command.join(' ')}\n${output.split('\n').slice(-45).join('\n')}`);
    }
  }

  /** The requests of service accounts in the audit log of kube-apiserver. */
  audit(): {
    readonly user: { readonly username: string };
    readonly verb: string;
    readonly requestURI: string;
    readonly objectRef?: {
      readonly resource?: string;
      readonly subresource?: string;
      readonly apiGroup?: string;
      readonly name?: string;
      readonly namespace?: string;
    };
  }[] {
    return readFileSync(join(this.folder, 'log/audit.log'), 'utf8')
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as ReturnType<RealCluster['audit']>[number]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.api.close();
    if (!this.keep && process.env['EDGESTORE_E2E_KEEP'] !== '1') await down(this.settings.name);
  }
}
