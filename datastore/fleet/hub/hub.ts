/**
 * One life of a gateway: its port, the sites that it admits, and their EdgeSites. It ends when the store
 * fails it, and a new one starts afresh.
 */
import type { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { WitnessStore } from '../../base/witness-store.ts';
import type { KeyPair } from '../../host/certificates.ts';
import type { Logger } from '../../host/log.ts';
import { HubController } from '../controller/controller.ts';
import { Gateway } from '../gateway/gateway.ts';
import type { Pushed, SiteInfo } from '../gateway/rounds.ts';
import { FLEET_PREFIX } from '../kv.ts';
import { LINK_IS_HELD } from '../protocol/messages.ts';
import { holdOf } from '../sharing/hold.ts';
import { linkLimits } from '../transport/limits.ts';
import { listenForSites, Rejection, type Listener } from '../transport/listener.ts';
import { listenForLogs } from '../transport/log-socket.ts';
import type { SocketChannel } from '../transport/socket-channel.ts';
import { keyHashOf } from '../transport/token.ts';
import { ensureAuthority } from './authority.ts';
import { installDefinition } from './definition.ts';
import { siteInfoOf } from './edge-site.ts';
import { awaitsApproval } from './enrolment.ts';
import { joinSite } from './joining.ts';
import { LOG_REQUESTS, LogRelay } from './log-relay.ts';
import { installPolicies } from './policies.ts';
import { Roster } from './roster.ts';
import { setSiteProtection } from './site-protection.ts';
import type { HubStore } from './sites.ts';
import { SiteStatusWriter } from './status-writer.ts';
import { Witnesses } from './witnesses.ts';

/** A key here asks all gateways to test their connections of a site. */
const PROBES = `${FLEET_PREFIX}probe/`;
const NOT_ADMITTED = 'the site was removed from the fleet, or another one has joined in its place';

export interface HubOptions extends HubStore {
  readonly host: string;
  readonly port: number;
  readonly log: Logger;
  readonly localResources: readonly string[];
  /** Whether the hub gets the policies of site-protection.ts, or loses them. */
  readonly protectsSites?: boolean;
  /** Where the hub's apiserver asks for the logs of pods. */
  readonly logsSocket?: string | undefined;
  /** The same store as `kv`. */
  readonly witnessStore: WitnessStore;
  /** Must be kept alive. */
  readonly lease: bigint;
  readonly onPushed: (site: string, replica: string, pushed: Pushed) => void;
  readonly onRefused: (error: Error, address: string) => void;
  readonly onFailed: (error: Error) => void;
}

interface Admitted {
  readonly channel: SocketChannel;
  readonly info: SiteInfo;
  readonly keyHash: string;
}

export class HubServer {
  readonly roster = new Roster();
  readonly statuses: SiteStatusWriter;
  controller: HubController | null = null;
  readonly #options: HubOptions;
  readonly #connections = new Map<string, Set<Admitted>>();
  /** The sites for which this gateway has just asked for a test. */
  readonly #probed = new Set<string>();
  #gateway: Gateway | null = null;
  #listener: Listener | null = null;
  readonly #logs: LogRelay;
  readonly #witnesses: Witnesses;
  readonly #stops: (() => void)[] = [];

  constructor(options: HubOptions) {
    this.#options = options;
    this.statuses = new SiteStatusWriter(options, this.roster, options.lease);
    this.#logs = new LogRelay(options, options.lease);
    this.#witnesses = new Witnesses(options.kv, options.witnessStore, options.clock);
  }

  get links(): number {
    return this.#gateway?.linked.size ?? 0;
  }

  /** `stop` must follow, also if it fails. @returns the port */
  async run(): Promise<number> {
    const options = this.#options;
    const { kv, prefix, clock, random, log, onFailed } = options;
    const authority = await ensureAuthority(kv);
    this.#witnesses
      .readAll((key, error) => log.warn('cannot read the key of a witness', { key, error }))
      .catch(onFailed);
    await installDefinition(kv, prefix, clock, random);
    await installPolicies(options);
    if (await setSiteProtection(options, options.protectsSites === true))
      log.warn('the sites are no longer protected, because this gateway lacks --protect-sites');
    this.roster.onChange = (site) => this.#changed(site);
    await this.roster.load(kv, prefix, onFailed);
    const { revision } = await kv.txn({});
    this.#stops.push(
      kv.watch(
        PROBES,
        revision,
        ({ key, entry }) => entry && this.#probe(key.slice(PROBES.length)),
        onFailed,
      ),
    );
    this.#gateway = await Gateway.start({
      ...options,
      holdOf: (site) => holdOf(this.roster.sites.get(site)?.value.spec, clock.wallMs()),
      onChange: (session) => {
        this.statuses.report(session);
        if (session.endedBecause !== null) this.#logs.sessionEnded(session);
      },
      onLog: (session, piece) => this.#logs.received(session, piece),
      onPushed: ({ site, replica }, pushed) => options.onPushed(site.name, replica, pushed),
    });
    await this.#startController(this.#gateway);
    await this.#relayLogs(this.#gateway, authority.gateway, revision);
    this.#listener = await listenForSites({
      ...options,
      caPem: authority.ca.certPem,
      own: authority.gateway,
      admit: (certificate) => this.#admit(certificate),
      witness: (certificate, socket, body) =>
        this.#witnesses.answer(this.#identify(certificate).site, socket, body),
      join: async (body) => {
        const { site, certificate } = await joinSite(options, authority, this.roster, body);
        log.info('a site has joined the fleet', { site });
        return certificate;
      },
    });
    return this.#listener.port;
  }

  stop(reason: string): void {
    this.#listener?.close();
    this.#witnesses.stop();
    this.#gateway?.stop(reason);
    this.controller?.stop();
    for (const stop of this.#stops.splice(0)) stop();
    this.roster.stop();
    this.statuses.stop();
  }

  #startController({ state, publisher }: Gateway): Promise<void> {
    const { clock, log } = this.#options;
    const controller = (this.controller = new HubController({
      ...this.#options,
      state,
      sources: publisher.sources,
      sites: () => this.roster.fleetSites(clock.wallMs()),
    }));
    publisher.onSource = (hubPath) => controller.sourceChanged(hubPath);
    publisher.onError = (error) =>
      log.warn('cannot store the version of a shared object; trying again', { error });
    return controller.run();
  }

  async #relayLogs({ linked }: Gateway, own: KeyPair, revision: number): Promise<void> {
    const { kv, logsSocket, onFailed } = this.#options;
    this.#stops.push(
      kv.watch(LOG_REQUESTS, revision, (event) => this.#logs.requested(event, linked), onFailed),
    );
    if (logsSocket)
      this.#stops.push(await listenForLogs(logsSocket, own, (...asked) => this.#logs.ask(...asked)));
  }

  /** @returns null unless this is the key of the site */
  #infoOf(site: string, keyHash: string): SiteInfo | null {
    if (this.roster.identityOf(site)?.value.keyHash !== keyHash) return null;
    return siteInfoOf(this.roster.sites.get(site)!.value);
  }

  /** @throws Rejection */
  #identify(certificate: X509Certificate): { site: string; keyHash: string; info: SiteInfo } {
    const [site, keyHash] = [certificate.subject.replace(/^CN=/, ''), keyHashOf(certificate)];
    const info = this.#infoOf(site, keyHash);
    if (this.roster.identityOf(site)?.value.waitingKeyHash === keyHash)
      throw new Rejection('approval', awaitsApproval(site));
    if (info === null) throw new Rejection('certificate', `${site}: ${NOT_ADMITTED}`);
    return { site, keyHash, info };
  }

  #admit(certificate: X509Certificate): (channel: SocketChannel) => void {
    const { site, keyHash, info } = this.#identify(certificate);
    return (channel) => {
      const connections = this.#connections.get(site) ?? new Set();
      const admitted = { channel, info, keyHash };
      this.#connections.set(site, connections.add(admitted));
      channel.onClose((reason) => {
        connections.delete(admitted);
        if (connections.size === 0) this.#connections.delete(site);
        if (reason === LINK_IS_HELD) return this.#askForProbe(site);
        this.statuses.heard(site, channel.heardAtMs);
        this.#options.log.info('the link of a site has ended', { site, reason });
      });
      this.#gateway!.serve(info, channel);
    };
  }

  #changed(site: string): void {
    this.statuses.check(site);
    if (!this.roster.sites.has(site)) this.#witnesses.forget(site);
    this.controller?.sitesChanged();
    for (const { channel, info, keyHash } of this.#connections.get(site) ?? []) {
      const now = this.#infoOf(site, keyHash);
      if (now === null) channel.close(NOT_ADMITTED);
      else if (!isDeepStrictEqual(now, info)) channel.close('the labels or limits of the site have changed');
    }
    this.#gateway?.linked.get(site)?.shared?.delivery.resume();
  }

  /** Another replica asks for the link, so its holder, at whichever gateway, may have lost its power. */
  #askForProbe(site: string): void {
    const { kv, clock, lease } = this.#options;
    if (this.#probed.has(site)) return;
    this.#probed.add(site);
    clock.after(2 * linkLimits.contested_pong_ms, () => this.#probed.delete(site));
    // If it fails, the replica will ask again.
    kv.txn({ writes: [{ key: PROBES + site, value: new Uint8Array(), lease }] }).catch(() => {});
  }

  #probe(site: string): void {
    for (const { channel } of this.#connections.get(site) ?? []) channel.probe(linkLimits.contested_pong_ms);
  }
}
