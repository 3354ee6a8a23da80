/** EdgeStores through the API of one apiserver. */
import type { KubeApi, KubeObject } from '../../kubernetes/kube-api.ts';
import { until } from '../../support/until.ts';

interface EdgeStoreObject extends KubeObject {
  readonly status?: {
    readonly phase?: string;
    readonly replicas?: number;
    readonly readyReplicas?: number;
    readonly clusterId?: string;
    readonly conditions?: {
      readonly type: string;
      readonly status: string;
      readonly message: string;
    }[];
  };
}

/** The EdgeStores of one namespace. */
export class EdgeStores {
  readonly api: KubeApi;
  readonly namespace: string;
  /** The path of the collection. */
  readonly path: string;

  constructor(api: KubeApi, namespace: string) {
    this.api = api;
    this.namespace = namespace;
    this.path = `/apis/edgestore.dev/v1alpha1/namespaces/${namespace}/edgestores`;
  }

  createNamespace(): Promise<unknown> {
    return this.api.create('/api/v1/namespaces', { metadata: { name: this.namespace } });
  }

  /** Clients use plain HTTP unless `spec` has `tls.client`: the simulated replicas have no certificates. */
  create(name: string, spec: object, metadata: object = {}): Promise<unknown> {
    return this.api.create(this.path, {
      apiVersion: 'edgestore.dev/v1alpha1',
      kind: 'EdgeStore',
      metadata: { name, ...metadata },
      spec: Array.isArray(spec)
        ? spec
        : { ...spec, tls: { client: { source: 'None' }, ...(spec as { tls?: object }).tls } },
    });
  }

  async get(name: string): Promise<EdgeStoreObject> {
    return (await this.api.get(`${this.path}/${name}`)) as EdgeStoreObject;
  }

  patch(name: string, patch: object): Promise<unknown> {
    return this.api.patch(`${this.path}/${name}`, patch);
  }

  async remove(name: string): Promise<void> {
    await this.api.remove(`${this.path}/${name}`);
  }

  /** Waits until the phase is Ready, with exactly this number of replicas. */
  async ready(name: string, replicas: number): Promise<void> {
    await until(`${name} is Ready with ${replicas} replicas`, 120, async () => {
      const { status } = await this.get(name);
      return status?.phase === 'Ready' && status.readyReplicas === replicas && status.replicas === replicas;
    }).catch(async (error: unknown) => {
      const { status } = await this.get(name);
      throw new Error(`${String(error)}; status: ${JSON.stringify(status)}`);
    });
  }

  /** Waits until the condition Degraded is True with a message that contains `text`. */
  async degraded(name: string, text: string): Promise<void> {
    await until(`${name} is Degraded: ${text}`, 60, async () =>
      (await this.get(name)).status?.conditions?.some(
        ({ type, status, message }) => type === 'Degraded' && status === 'True' && message.includes(text),
      ),
    );
  }
}
