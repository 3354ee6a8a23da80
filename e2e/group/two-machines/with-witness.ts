/** The group that `edgestore site` sets up. Its witness is a far etcd, with TLS and a user for this shop. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { DAY_MS } from '../../../datastore/cli/site/keys.ts';
import type { GroupStatus } from '../../../datastore/group/status.ts';
import { createCa, createCertificate } from '../../../datastore/host/certificates.ts';
import { addressOf, type Shop } from '../../guides/shop.ts';
import { joinSite } from '../../guides/site.ts';
import { READY_LINE } from '../../support/member.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { Program, run } from '../../support/process.ts';
import { TcpProxy } from '../../support/proxy.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { PAIR, otherOf, type Side } from './history.ts';
import { askStore, type ShopStore } from './store.ts';

const ROUND_TRIP_MS = 100;
/** Free, because the suite has a network namespace of its own. */
const PORT = 2379;

/** @returns the flags of `site init` */
async function startWitness(dir: TempDir): Promise<string> {
  const validity = { fromMs: 0, untilMs: Date.now() + 7 * DAY_MS };
  const ca = await createCa('witness-ca', validity);
  const own = await createCertificate(
    ca,
    { name: 'witness', hosts: [addressOf('uplink'), LOOPBACK] },
    validity,
  );
  const [caFile, pem, passwordFile] = [dir.join('ca.crt'), dir.join('witness.pem'), dir.join('password')];
  const password = randomUUID();
  writeFileSync(caFile, ca.certPem);
  writeFileSync(pem, own.certPem + own.keyPem);
  writeFileSync(passwordFile, `${password}\n`);
  const url = `https://${LOOPBACK}:${PORT}`;
  const etcd = new Program({
    name: 'witness',
    command: tool('etcd'),
    args: [
      `--data-dir=${dir.join('witness')}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--cert-file=${pem}`,
      `--key-file=${pem}`,
    ],
    logFile: `${dir.mkdir('logs')}/witness.log`,
  });
  etcd.start();
  await etcd.waitForLine(READY_LINE);
  for (const command of [
    'role add shop',
    'role grant-permission shop readwrite /edgestore/witness/shop/ --prefix',
    `user add shop:${password}`,
    'user grant-role shop shop',
    'user add root --no-password',
    'auth enable',
  ]) {
    const { code, stderr } = await run(tool('etcdctl'), [
      `--endpoints=${url}`,
      `--cacert=${caFile}`,
      ...command.split(' '),
    ]);
    assert.equal(code, 0, stderr);
  }
  const { port } = await TcpProxy.start(PORT, { host: addressOf('uplink'), delayMs: ROUND_TRIP_MS / 2 });
  return (
    `--witness https://${addressOf('uplink')}:${port} --witness-cacert '${caFile}' ` +
    `--witness-user shop --witness-password-file '${passwordFile}'`
  );
}

export function withWitness(shop: Shop, dir: TempDir): ShopStore {
  return {
    tieBreaker: 'witness',
    async setUp() {
      for (const side of PAIR) await shop.unpack(side);
      await joinSite(shop.at('a'), `init --group shop ${await startWitness(dir)}`, shop.at('b'));
    },
    async leader() {
      const primaries = [];
      for (const side of PAIR) {
        const { group } = await askStore<{ group: GroupStatus }>(shop.at(side), 'GET', '/admin/status');
        assert.ok(
          group.primary !== null && group.witness?.problem === null,
          `${side}: ${JSON.stringify(group)}`,
        );
        primaries.push(group.primary);
      }
      assert.equal(primaries[0], primaries[1]);
      return primaries[0] as Side;
    },
    async replace(side) {
      await joinSite(shop.at(otherOf(side)), 'invite', shop.at(side));
      return false;
    },
  };
}
