/** The admin API over HTTP: who may use it, and what it reads from the URL and the headers. */
import { ConnectionShedder } from '../../../api/grpc/connection-shedder.ts';
import { router } from '../../../api/http/router.ts';
import type { HttpRequest, HttpResponse } from '../../../api/http/types.ts';
import { nodeClock } from '../../../host/node-clock.ts';
import { AdminAccess } from '../../../server/admin-access.ts';
import { adminRoutes } from '../../../server/admin-routes.ts';
import type { ReplicaParts } from '../../../server/replica-parts.ts';
import { Withdrawal } from '../../../server/withdrawal.ts';
import type { SimRandom } from '../../sim-random.ts';
import { ErrorLog } from '../error-log.ts';
import { mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

const TOKEN = 'the-token-of-the-admin-api';
const paths = ['drain', 'undrain', 'leave', 'flush', 'conflicts', 'members', 'members/evict']
  .concat(['members/force-remove', 'members/force-remove?id=7&id=e0e0', 'drain?wait=1', 'flush?wait=1e9'])
  .concat(['connections?address=a:2379', 'connections/shed?count=3&address=a:2379'])
  .map((path) => Buffer.from(`/admin/${path}`));
const values = [
  'application/json',
  `Bearer ${TOKEN}`,
  'Bearer x',
  'null',
  'none',
  'same-origin',
  'cross-site',
]
  .concat(['127.0.0.1:2379', 'localhost', '[::1]:2379', 'example.com', 'http://127.0.0.1', '192.0.2.7', ''])
  .map((value) => Buffer.from(value));
const names = [
  'content-type',
  'authorization',
  'origin',
  'sec-fetch-site',
  'host',
  ':authority',
  'forwarded',
].concat(['x-forwarded-for', 'x-real-ip']);

const changed = (random: SimRandom, all: readonly Buffer[]): string => {
  const text = random.pick(all);
  return (random.chance(0.7) ? text : mutate(random, text, all)).toString('latin1');
};

export const admin: Parser = {
  name: 'admin',
  description: 'requests of the admin API; none is obeyed without a proof',
  open() {
    let obeyed = 0;
    const obey = async (): Promise<never[]> => {
      obeyed++;
      return [];
    };
    const drain = { state: 'serving', leaving: false, laggingMembers: () => [], drain: obey, leave: obey };
    const log = new ErrorLog();
    const configuration = { number: 1, members: [], removed: [] };
    const parts = {
      log,
      host: { clock: nodeClock },
      drain: { ...drain, undrain: () => void obeyed++ },
      store: {
        self: { id: 1n },
        cluster: { evict: obey, forceRemove: obey, remove: obey },
        membership: { configuration },
        report: { attention: { findings: [] } },
        get conflicts() {
          obeyed++;
          return { dropped: 0, entries: [] };
        },
      },
      replication: { waitForReplication: obey },
    } as unknown as ReplicaParts;
    const access = new AdminAccess({ readToken: async () => TOKEN, clock: nodeClock, log });
    const connections = {
      shedder: new ConnectionShedder(nodeClock, () => 0),
      withdrawal: new Withdrawal(nodeClock),
      closeAll: () => Promise.resolve(),
    };
    const routers = (['client', 'admin', 'client-local'] as const).map((listener) =>
      router(
        { get: new Map(), admin: adminRoutes(parts, connections, access, listener), gateway: null },
        log,
      ),
    );
    return {
      async feed(random) {
        const headers: Record<string, string> = {};
        for (let count = random.below(5); count > 0; count--)
          headers[random.pick(names)] = changed(random, values);
        if (random.chance(0.7)) headers['content-type'] = 'application/json';
        const local = random.chance(0.2);
        const authorized = random.chance(0.1);
        const socket = {
          remoteAddress: local ? '127.0.0.1' : random.pick(['192.0.2.7', '127.0.0.6']),
          authorized,
        };
        const mayProve = local || authorized || headers['authorization']?.includes(TOKEN) === true;
        const url = changed(random, paths);
        const method = random.pick(['GET', 'POST', 'POST', 'PUT', 'OPTIONS']);
        let statusCode = 0;
        const before = obeyed;
        await new Promise<void>((resolve) => {
          const response = {
            statusCode: 200,
            setHeader() {},
            end() {
              statusCode = response.statusCode;
              resolve();
            },
          };
          const request = { method, url, headers, socket } as unknown as HttpRequest;
          random.pick(routers)(request, response as unknown as HttpResponse);
        });
        log.check();
        if (obeyed > before && !mayProve) throw new Error('a request without a proof was obeyed');
        return obeyed > before ? 'obeyed' : `status ${statusCode}`;
      },
    };
  },
};
