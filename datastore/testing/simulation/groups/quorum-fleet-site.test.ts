/** A quorum group as the site of a fleet. Only the TLS connection to the gateway is simulated. */
import { expect, jest, test } from '@jest/globals';
import { Gateway } from '../../../fleet/gateway/gateway.ts';
import * as transport from '../../../fleet/transport/dial.ts';
import { CREDENTIALS_KEY } from '../../../fleet/link/keys.ts';
import type { Channel } from '../../../fleet/protocol/messages.ts';
import { storeKv } from '../../../fleet/store-kv.ts';
import { pack } from '../../../fleet/protocol/shapes.ts';
import type { Clock } from '../../../host/host.ts';
import { silent } from '../../../host/log.ts';
import { openStore } from '../../../store/open-store.ts';
import { MemoryDisk } from '../../memory-disk.ts';
import { MemoryNames } from '../../memory-names.ts';
import { plainMembers, plainStoreOptions } from '../../store-options.ts';
import { inGroup, TIMEOUT_MS, type Scene } from './scene.ts';

const DELAY_MS = 10;
let connect: (clock: Clock) => Channel;

jest.unstable_mockModule('../../../fleet/transport/dial.ts', () => ({
  ...transport,
  dial: (_access: unknown, clock: Clock) => Promise.resolve(connect(clock)),
}));
// The replicas load these when they need them, and simulated time would not wait for that.
await import('../../../fleet/link/replica-link.ts');
await import('../../../fleet/link/apiserver-access.ts');

/** Starts a hub, and makes the group its site. @returns whether the hub has a Deployment of the site */
async function joinHub({ world, client }: Scene): Promise<(name: string) => boolean> {
  const { clock, random } = world;
  const members = plainMembers(1);
  const host = {
    clock,
    random,
    disk: new MemoryDisk({ random }),
    net: world.net.machine('hub'),
    names: new MemoryNames(),
  };
  const options = { dataDir: 'data', clusterId: 2n, self: members[0]!, members, sequentialRevisions: true };
  const hub = await openStore(
    host,
    { ...options, ...plainStoreOptions, onFatal: (error) => world.fail(error) },
    silent,
  );
  await hub.becomeReady(false);
  const ignore = (): void => {};
  const gateway = await Gateway.start({
    ...{ kv: storeKv(hub), clock, prefix: '/registry/', localResources: [], holdOf: () => '', lease: 0n },
    ...{ onChange: ignore, onPushed: ignore, onFailed: (error: unknown) => world.fail(error) },
  });
  connect = (siteClock) => {
    const ends: { onMessage(message: Uint8Array): void; onClose(reason: string): void }[] = [];
    // A machine that has lost its power hears nothing more, and the gateway is not told.
    const clocks = [siteClock, clock];
    let isClosed = false;
    const [atSite, atHub] = [0, 1].map((end): Channel => ({
      listen: (onMessage, onClose) => void (ends[end] = { onMessage, onClose }),
      send: (message) =>
        void (isClosed || clocks[1 - end]!.after(DELAY_MS, () => ends[1 - end]!.onMessage(message))),
      close(reason) {
        if (!isClosed) clocks.forEach((one, at) => one.after(DELAY_MS, () => ends[at]?.onClose(reason)));
        isClosed = true;
      },
    }));
    const limits = { objects: 1_000, bytes: 1e8, roundsPerMinute: 1_000 };
    gateway.serve({ name: 'berlin', labels: new Map(), limits }, atHub!);
    return atSite!;
  };
  const credentials = { site: 'berlin', url: 'https://hub', ca: '', cert: '', key: '' };
  await client.insist('put', { key: Buffer.from(CREDENTIALS_KEY), value: Buffer.from(pack(credentials)) });
  return (name) => hub.keyspace.get(`/registry/deployments/berlin--shop/${name}`) !== null;
}

test(
  'the link sends only settled writes, goes on after a failover, and holds up no stop without a quorum',
  inGroup({ quorum: 'at once' }, async (scene) => {
    const { world } = scene;
    const isAtHub = await joinHub(scene);
    const create = (name: string, at = world.primary()!) => {
      const metadata = { name, namespace: 'shop', uid: name };
      const object = { kind: 'Deployment', apiVersion: 'apps/v1', metadata, spec: { replicas: 1 } };
      return scene.put(at, `/registry/deployments/shop/${name}`, JSON.stringify(object));
    };
    await create('first');
    await scene.until(() => isAtHub('first'));

    // The cut leaves the primary its uplink.
    scene.cutOff(scene.primary);
    expect(await create('unconfirmed', scene.primary)).toBeNull();
    expect(
      scene.primary.process!.store!.keyspace.state.keys.get('/registry/deployments/shop/unconfirmed'),
    ).toBeDefined();
    await scene.wait(3 * TIMEOUT_MS);
    await create('second', scene.followers[0]);
    await scene.until(() => isAtHub('second'), 5_000);
    scene.heal();
    await scene.wait(15_000);
    await scene.expectOneHistory();

    // The hub has opened a round, and the primary dies before it hears of that.
    const carrier = world.primary()!;
    await create('in-flight');
    while (!isAtHub('in-flight')) await scene.wait(1);
    scene.kill(carrier, 'power');
    await scene.until(() => world.primary() !== undefined);
    await create('third');
    await scene.until(() => isAtHub('third'), 5_000);

    // The other voter is still heard, so the primary does not resign. But nothing settles any more.
    const last = world.primary()!;
    for (const { disk } of world.machines.filter((machine) => machine !== last))
      disk.files.options.delay = () => new Promise(() => {});
    expect(await create('unconfirmed', last)).toBeNull();
    last.terminate();
    await scene.until(() => last.process === null, 15_000);
    expect(isAtHub('unconfirmed')).toBe(false);
  }),
);
