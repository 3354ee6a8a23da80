/** What really runs, whatever an apiserver says. The kubelets keep this record, and the checks read it. */
import { EventEmitter } from 'node:events';
import { siteOfNode, type Item, type SiteName } from './objects.ts';

/** `stopped`: the kubelet was told to. `lost`: the node has died. */
export type Ending = 'completed' | 'stopped' | 'lost';

export interface Container {
  /** As it was at the start. */
  readonly pod: Item;
  readonly node: string;
  readonly site: SiteName;
  ending?: Ending;
  endedMs?: number;
}

export class Containers extends EventEmitter<{ start: [Container]; end: [Container] }> {
  private readonly all: Container[] = [];

  constructor() {
    super();
    this.setMaxListeners(0);
  }

  start(pod: Item): Container {
    const node = pod.spec!.nodeName!;
    const container = { pod, node, site: siteOfNode(node)! };
    this.all.push(container);
    this.emit('start', container);
    return container;
  }

  /** Does nothing if it has ended already. */
  end(container: Container, ending: Ending): void {
    if (container.ending !== undefined) return;
    container.ending = ending;
    container.endedMs = performance.now();
    this.emit('end', container);
  }

  /** All that ever ran in a namespace, or only those with this label `app`. */
  ever(namespace: string, app?: string): Container[] {
    return this.all.filter(
      ({ pod: { metadata } }) =>
        metadata.namespace === namespace && (app === undefined || metadata.labels?.['app'] === app),
    );
  }

  running(namespace: string, app?: string): Container[] {
    return this.ever(namespace, app).filter(({ ending }) => ending === undefined);
  }
}
