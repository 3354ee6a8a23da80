/**
 * Serves the links of sites from the hub's store. It keeps nothing that the store does not have, so a hub may
 * have any number of gateways, and one that has failed is replaced by a new one.
 */
import type { Clock } from '../../host/host.ts';
import type { Kv, KvEvent } from '../kv.ts';
import { fleetLimits } from '../limits.ts';
import type { Channel } from '../protocol/messages.ts';
import { Catalog, hintOf } from './catalog.ts';
import { Pace } from './pace.ts';
import type { Pushed, SiteInfo } from './rounds.ts';
import { Session } from './session.ts';
import type { SessionParts } from './session.ts';

export interface GatewayOptions {
  readonly kv: Kv;
  readonly clock: Clock;
  /** Under which the hub's apiserver stores its objects, with the final slash. */
  readonly prefix: string;
  /** Further resources that do not cross, such as `secrets`. */
  readonly localResources: readonly string[];
  /** A lease at the hub that is kept alive while this gateway runs. It frees its links when it has died. */
  readonly lease: bigint;
  readonly onChange: (session: Session) => void;
  readonly onPushed: (session: Session, pushed: Pushed) => void;
  /** It has stopped, because it may have missed changes at the hub. */
  readonly onFailed: (error: Error) => void;
}

export class Gateway {
  readonly #catalog: Catalog;
  readonly #parts: SessionParts;
  readonly #sites = new Map<string, { readonly pace: Pace; readonly sessions: Set<Session> }>();
  /** The sessions that have their site's link. */
  readonly #linked = new Map<string, Session>();
  #stopWatch: (() => void) | null = null;

  static async start(options: GatewayOptions): Promise<Gateway> {
    const { kv, prefix } = options;
    const gateway = new Gateway(options);
    const revision = await gateway.#catalog.load(kv);
    const fail = (error: Error): void => {
      gateway.stop('the gateway has lost its store');
      options.onFailed(error);
    };
    gateway.#stopWatch = kv.watch(prefix, revision, (event) => gateway.#changed(event), fail);
    return gateway;
  }

  private constructor(options: GatewayOptions) {
    this.#catalog = new Catalog(options.prefix, options.localResources);
    this.#parts = {
      ...options,
      catalog: this.#catalog,
      onLinked: (session) => {
        this.#linked.get(session.site.name)?.close('the replica has connected again');
        this.#linked.set(session.site.name, session);
      },
      onChange: (session) => {
        if (session.endedBecause !== null) {
          this.#sites.get(session.site.name)!.sessions.delete(session);
          if (this.#linked.get(session.site.name) !== session) return;
          this.#linked.delete(session.site.name);
        }
        options.onChange(session);
      },
    };
  }

  /** By the name of the site. */
  get linked(): ReadonlyMap<string, Session> {
    return this.#linked;
  }

  /** @param site the one that the connection's certificate names */
  serve(site: SiteInfo, channel: Channel): void {
    const known = this.#sites.get(site.name) ?? { pace: new Pace(this.#parts.clock), sessions: new Set() };
    this.#sites.set(site.name, known);
    const open = [...known.sessions].filter(({ endedBecause }) => endedBecause === null);
    if (open.length >= fleetLimits.site_connections)
      open.find(({ replica }) => replica === '')?.close('the site has too many connections');
    const session = new Session(this.#parts, site, channel, known.pace);
    known.sessions.add(session);
    if (this.#stopWatch === null) session.close('the gateway is stopping');
  }

  /** For a site that was removed, or whose labels or limits have changed. */
  disconnect(site: string, reason: string): void {
    for (const session of this.#sites.get(site)?.sessions ?? []) session.close(reason);
  }

  stop(reason: string): void {
    this.#stopWatch?.();
    this.#stopWatch = null;
    this.#disconnectAll(reason);
  }

  #disconnectAll(reason: string): void {
    for (const site of this.#sites.keys()) this.disconnect(site, reason);
  }

  #changed(event: KvEvent): void {
    const catalog = this.#catalog;
    // Sites learn the resources when they connect.
    if (catalog.define(event)) this.#disconnectAll('the hub has other resources now');
    const owner = catalog.ownerOf(event.key);
    if (owner !== null) return this.#linked.get(owner.site)?.tell(hintOf(owner.key, event.entry));
    const hintFor = catalog.share(event);
    if (hintFor === null) return;
    for (const session of this.#linked.values()) {
      const hint = hintFor(session.site.labels);
      if (hint !== null) session.tell(hint);
    }
  }
}
