/**
 * Runs the link to a fleet's hub while the site has joined one and this replica serves. The fleet's code is
 * loaded only then.
 */
import { readFile } from 'node:fs/promises';
import type { Service } from '../base/service.ts';
import { CREDENTIALS_KEY } from '../fleet/link/keys.ts';
import type { ReplicaLink, ReplicaLinkStatus } from '../fleet/link/replica-link.ts';
import { logName } from '../replication/types.ts';
import type { Store } from '../store/store.ts';
import type { ReplicaParts } from './replica-parts.ts';

type LinkParts = Pick<ReplicaParts, 'settings' | 'host' | 'log' | 'store' | 'replication' | 'serving'>;

/**
 * A carrier waits for the open round of any other, so the name must stand for one history that loses no write.
 * That is a disk with its log, or a generation of a quorum group, whose next primary then goes on at once.
 */
function carrierName({ self, replica, history, entries }: Store): string {
  const [name, suffix] = entries.isUsed
    ? [history.state!.name, `g${history.state!.generation!.toString(16)}`]
    : [self.name, logName(replica.log)];
  return `${name.replace(/[^\w-]/g, '-').slice(0, 40)}-${suffix}`;
}

export class FleetLink implements Service {
  readonly #parts: LinkParts;
  readonly #stops: (() => void)[] = [];
  #link: ReplicaLink | null = null;
  /** The revision of the credentials that the link is for; 0 while it is to join; null: no link. */
  #wanted: number | null = null;
  #changing: Promise<void> = Promise.resolve();

  constructor(parts: LinkParts) {
    this.#parts = parts;
  }

  get status(): ReplicaLinkStatus | null {
    return this.#link?.status ?? null;
  }

  run(): void {
    const { settings, store, serving } = this.#parts;
    const withoutCredentials = settings.fleetHub === '' ? null : 0;
    const look = (): void => {
      if (serving.reason !== null || store.mode.isFollowing) return this.#want(null);
      this.#want(store.keyspace.get(CREDENTIALS_KEY)?.modRevision ?? withoutCredentials);
    };
    this.#stops.push(store.keyspace.onVisible(look), serving.onChange(look), store.mode.onChange(look));
    look();
  }

  drain(): Promise<void> {
    return this.stop();
  }

  stop(): Promise<void> {
    for (const stop of this.#stops.splice(0)) stop();
    this.#want(null);
    return this.#changing;
  }

  #want(wanted: number | null): void {
    if (wanted === this.#wanted) return;
    this.#wanted = wanted;
    this.#changing = this.#changing.then(async () => {
      await this.#link?.stop();
      this.#link = wanted === null ? null : await this.#newLink();
      this.#link?.run();
    });
  }

  async #newLink(): Promise<ReplicaLink> {
    const { settings, host, log, store, replication } = this.#parts;
    const { ReplicaLink } = await import('../fleet/link/replica-link.ts');
    const { storeKv } = await import('../fleet/store-kv.ts');
    const { fleetHub: url, fleetTokenFile: tokenFile } = settings;
    const site = {
      kv: storeKv(store),
      prefix: settings.mergePrefix,
      replica: carrierName(store),
      clock: host.clock,
      random: host.random,
      log,
    };
    const {
      fleetKubeconfig: kubeconfig,
      fleetSendEncrypted: sendsEncrypted,
      fleetLogs: sendsLogs,
    } = settings;
    const { ApiserverAccess } = await import('../fleet/link/apiserver-access.ts');
    const apiserver =
      kubeconfig === '' ? null : new ApiserverAccess(site, { kubeconfig, sendsEncrypted, sendsLogs });
    return new ReplicaLink({
      ...(apiserver?.site ?? site),
      apiserver,
      reachesOthers: () =>
        store.membership.configuration.members.some(
          ({ slot }) => slot !== store.self.slot && replication.reachable(slot),
        ),
      slot: store.self.slot,
      // Of a group, only the primary carries.
      isReachable: (slot) => replication.reachable(slot) && !store.history.isInGroup(slot),
      url,
      siteName: settings.fleetSite,
      pingMs: settings.fleetPingIntervalMs,
      readToken: tokenFile === '' ? null : () => readFile(tokenFile, 'utf8'),
    });
  }
}
