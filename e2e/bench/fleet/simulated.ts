/** Sites in this process: the real carrier, and real connections to the gateway, over a store in memory. */
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { RemoteKv } from '../../../datastore/admin/fleet/remote-kv.ts';
import { Link } from '../../../datastore/fleet/carrier/link.ts';
import { certifySite, readAuthority } from '../../../datastore/fleet/hub/authority.ts';
import { GROUP, NOT_JOINED, VERSION } from '../../../datastore/fleet/hub/edge-site.ts';
import { edgeSitesPrefix, newMetadata, storedJson } from '../../../datastore/fleet/hub/edge-site.ts';
import { putIdentity } from '../../../datastore/fleet/hub/identity.ts';
import { read } from '../../../datastore/fleet/kv.ts';
import type { Kv, KvWrite } from '../../../datastore/fleet/kv.ts';
import { dial } from '../../../datastore/fleet/transport/dial.ts';
import type { HubAccess } from '../../../datastore/fleet/transport/dial.ts';
import type { SocketChannel } from '../../../datastore/fleet/transport/socket-channel.ts';
import { hashOf } from '../../../datastore/fleet/transport/token.ts';
import { silent } from '../../../datastore/host/log.ts';
import { nodeClock as clock } from '../../../datastore/host/node-clock.ts';
import { nodeRandom as random } from '../../../datastore/host/node-random.ts';
import type { Hub } from '../../fleet/hub.ts';
import { pathOf } from '../../kubernetes/workloads/objects.ts';
import type { Item } from '../../kubernetes/workloads/objects.ts';
import type { EtcdLike } from '../../support/member.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { MemoryKv } from './memory-kv.ts';

export const PREFIX = '/registry/';

export const kvOf = ({ endpoint }: EtcdLike): RemoteKv =>
  new RemoteKv({ address: new URL(endpoint).host, tls: false }, { caFile: '', certFile: '', keyFile: '' });

export class SimulatedSite {
  readonly kv = new MemoryKv();
  readonly name: string;
  access: Required<HubAccess>;
  channel: SocketChannel | null = null;
  private link: Link | null = null;

  constructor(name: string, access: Required<HubAccess>) {
    this.name = name;
    this.access = access;
  }

  get isCarrying(): boolean {
    return this.link?.state.state === 'carrying';
  }

  connect(): void {
    const site = { kv: this.kv, prefix: PREFIX, replica: 'A', clock, random, log: silent };
    this.link = new Link(site, async () => (this.channel = await dial(this.access, clock)));
    this.link.run();
  }

  disconnect(): void {
    this.link?.stop();
    this.link = null;
  }
}

/** Makes sites with the label `simulated`. They share one key and skip the token, to save minutes. */
export async function enrolment(hub: Hub, kv: Kv): Promise<(name: string) => Promise<SimulatedSite>> {
  const authority = (await readAuthority(kv))!;
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
  return async (name) => {
    const metadata = { ...newMetadata(name, clock, random), labels: { simulated: 'true' } };
    const edgeSite = { apiVersion: `${GROUP}/${VERSION}`, kind: 'EdgeSite', metadata, status: NOT_JOINED };
    const identity = { uid: metadata.uid, keyHash: hashOf(spki), tokenHash: '', tokenExpiresMs: 0 };
    await kv.txn({
      writes: [
        { key: edgeSitesPrefix(PREFIX) + name, value: storedJson(edgeSite) },
        putIdentity(name, identity),
      ],
    });
    const cert = await certifySite(authority, name, spki);
    const url = `wss://${LOOPBACK}:${hub.port}`;
    return new SimulatedSite(name, { url, ca: authority.ca.certPem, cert, key });
  };
}

const TEMPLATE = 'object-00000';
const FIRST_VERSION = 'version-0';

/** The objects of a site, as an apiserver encodes them. @param version a digit for each edit */
export type Objects = (count: number, version: number) => KvWrite[];

/** A namespace, then a Pod for every three ConfigMaps, each of about 1 kB. Every site has the same uids. */
export async function objectsLike({ plane: { api } }: Hub, kv: Kv): Promise<Objects> {
  const metadata = { name: TEMPLATE, labels: { app: 'stock', version: FIRST_VERSION } };
  const containers = [{ name: 'stock', image: 'registry.example/stock:1' }];
  await api.create(pathOf('Namespace'), { metadata: { name: 'stock' } });
  await api.create(pathOf('ServiceAccount', 'stock'), { metadata: { name: 'default' } });
  const [pod, configMap] = (await Promise.all([
    api.create(pathOf('Pod', 'stock'), { metadata, spec: { containers } }),
    api.create(pathOf('ConfigMap', 'stock'), { metadata, data: { text: 'x'.repeat(700) } }),
  ])) as Item[];
  const stored = async (path: string): Promise<Buffer> => Buffer.from((await read(kv, PREFIX + path))!.value);
  const namespace = { key: `${PREFIX}namespaces/stock`, value: await stored('namespaces/stock') };
  const kinds = [
    { resource: 'pods', uid: pod!.metadata.uid, bytes: await stored(`pods/stock/${TEMPLATE}`) },
    {
      resource: 'configmaps',
      uid: configMap!.metadata.uid,
      bytes: await stored(`configmaps/stock/${TEMPLATE}`),
    },
  ];
  const uids: string[] = [];
  return (count, version) =>
    Array.from({ length: count }, (_, i) => {
      if (i === 0) return namespace;
      const { resource, uid, bytes } = kinds[i % 4 === 0 ? 0 : 1]!;
      const name = `object-${String(i).padStart(5, '0')}`;
      // Texts of the same length leave the protobuf valid.
      const text = bytes
        .toString('latin1')
        .replace(TEMPLATE, name)
        .replace(uid, (uids[i] ??= randomUUID()))
        .replace(FIRST_VERSION, `version-${version}`);
      return { key: `${PREFIX}${resource}/stock/${name}`, value: Buffer.from(text, 'latin1') };
    });
}
