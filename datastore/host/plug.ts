/**
 * Lets `edgestore dev` disconnect a replica from its peers, which would otherwise need root. Only a parent
 * process with an IPC channel can do that, so no replica in production has a plug.
 */
import type { Link } from './host.ts';
import type { NodeNetwork } from './node-net.ts';

/** The parent sends it, and gets it back when it has taken effect. */
export interface PlugMessage {
  readonly isPlugged: boolean;
}

const GOING_AWAY = 1001;
const REASON = 'disconnected by edgestore dev';

export class Plug {
  readonly #links = new Set<WeakRef<Link>>();
  /** Resolves when the replica is connected again; null while it is connected. */
  #pulled: PromiseWithResolvers<void> | null = null;

  constructor(parent: NodeJS.Process) {
    parent.on('message', (message) => {
      this.#set((message as PlugMessage).isPlugged);
      parent.send?.(message);
    });
  }

  /** A dial waits instead of failing, so that no back-off delays the reconnection. */
  around(net: NodeNetwork): NodeNetwork {
    return {
      ...net,
      dial: async (...args) => {
        await this.#pulled?.promise;
        const link = await net.dial(...args);
        if (!this.#admits(link)) throw new Error(REASON);
        return link;
      },
      listen: (url, onLink) => net.listen(url, (link) => this.#admits(link) && onLink(link)),
    };
  }

  #admits(link: Link): boolean {
    if (this.#pulled === null) this.#links.add(new WeakRef(link));
    else link.close(GOING_AWAY, REASON);
    return this.#pulled === null;
  }

  #set(isPlugged: boolean): void {
    if (isPlugged) {
      this.#pulled?.resolve();
      this.#pulled = null;
      return;
    }
    this.#pulled ??= Promise.withResolvers();
    for (const link of this.#links) link.deref()?.close(GOING_AWAY, REASON);
    this.#links.clear();
  }
}
