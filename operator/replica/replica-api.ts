/** Client for the admin API of a replica (docs/reference/admin-api.md). */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { ADMIN_PORT, CLIENT_PORT } from '../desired/names.ts';
import { FLUSH_WAIT_S } from '../limits.ts';

export interface PeerReport {
  readonly name: string;
  readonly connected: boolean;
  /** Age of the replica's oldest write that the peer has not reported as durable. */
  readonly lagSeconds: number;
}

export interface MemberReport {
  readonly id: string;
  readonly name: string;
  readonly slot: number;
  readonly log: string | null;
  readonly standing: 'voting' | 'added' | 'evicted';
}

export interface WitnessReport {
  readonly inReach: boolean;
  /** The names of the members that may go on alone. */
  readonly inSync: readonly string[];
  /** Why the next fault would stop the group; null if either voter may fail. */
  readonly problem: string | null;
}

/** A replica's view of its group. */
export interface GroupReport {
  readonly name: string;
  /** `primary` and `follower` have the history of the group; the other roles do not. */
  readonly role: string;
  readonly primary: string | null;
  /** Grows with every election. */
  readonly term: number;
  readonly members: readonly { readonly name: string; readonly inReach: boolean }[];
  readonly split: boolean;
  /** Missing up to 0.7.0, where every group merges. */
  readonly kind?: 'merging' | 'quorum';
  /** Names. Only in a quorum group, where `hasMajority` counts these. */
  readonly voters?: readonly string[];
  readonly hasMajority?: boolean;
  readonly witness?: WitnessReport;
}

/** What the clients of a replica have asked of it since it started. */
export interface LoadReport {
  readonly reads: number;
  readonly writes: number;
  readonly watchEvents: number;
  readonly sentBytes: number;
}

/** The connections whose clients have dialed certain addresses. */
export interface ConnectionsReport {
  readonly connections: number;
  /** Since the previous request. Older versions do not report it. */
  readonly readsPerSecond?: number;
}

/** `GET /admin/status`. */
export interface ReplicaReport {
  readonly name: string;
  readonly slot: number;
  readonly memberId: string;
  readonly log: string;
  readonly clusterId: string;
  readonly version: string;
  readonly revision: number;
  readonly serving: boolean;
  readonly why: string | null;
  /**
   * `leaving`: the replica has asked to be removed and never serves again. Older versions do not report it.
   * `lacking`: names of the peers that do not hold all its writes yet.
   * `obstacle`: what else the drain waits for.
   */
  readonly drain: {
    readonly state: 'serving' | 'draining' | 'drained';
    readonly leaving?: boolean;
    readonly lacking: readonly string[];
    readonly obstacle?: string;
  };
  readonly configuration: { readonly number: number; readonly members: readonly MemberReport[] };
  readonly peers: readonly PeerReport[];
  readonly alarms: readonly string[];
  /** What an administrator must do, in sentences. Older versions do not report it. */
  readonly problems?: readonly string[];
  /** Its link to the hub, if the store is in a fleet. */
  readonly fleet?: { readonly site: string; readonly state: string; readonly reason: string } | null;
  // Older versions report none of the following.
  readonly group?: GroupReport | null;
  readonly load?: LoadReport;
  /** For how long the replica has failed its readiness probe on request; null: it does not. */
  readonly withdrawnSeconds?: number | null;
  /** What a client must have to be served. */
  readonly clientAuth?: 'certificate' | 'user' | 'none';
}

/** Address of a replica, and the credentials to connect to it. */
export interface ReplicaAddress {
  readonly ip: string;
  /** DNS name, for which the certificate must be valid. */
  readonly host: string;
  /** null selects plain HTTP. */
  readonly tls: { readonly ca: string; readonly cert: string; readonly key: string } | null;
  /** Whether the pod has an admin port. */
  readonly adminPort: boolean;
  /** The token of the admin API; empty: none. */
  readonly token: string;
}

/** The replica responded with an error. */
export class ReplicaRejection extends Error {}

export interface ReplicaApi {
  /** @throws Error if the replica cannot be reached in time */
  status(address: ReplicaAddress): Promise<ReplicaReport>;
  /** Makes the pod not ready, while the replica goes on serving. `undrain` ends that. */
  withdraw(address: ReplicaAddress): Promise<void>;
  /** Starts the drain, and does not wait for it to finish. */
  drain(address: ReplicaAddress): Promise<void>;
  /** @throws ReplicaRejection if the replica has already asked to leave */
  undrain(address: ReplicaAddress): Promise<void>;
  /** @throws ReplicaRejection unless the replica is drained */
  leave(address: ReplicaAddress): Promise<void>;
  /** Removes members without the consent of a majority. @param members their IDs in hexadecimal */
  forceRemove(address: ReplicaAddress, members: readonly string[]): Promise<void>;
  /** The connections whose clients have dialed one of these HOST:PORT. */
  connections(address: ReplicaAddress, dialed: readonly string[]): Promise<ConnectionsReport>;
  /** Asks up to `count` of these clients to reconnect, and returns how many. */
  shed(address: ReplicaAddress, dialed: readonly string[], count: number): Promise<number>;
  /** Asks clients that together make at most so many reads to reconnect, and returns how many. */
  shedReads(address: ReplicaAddress, dialed: readonly string[], readsPerSecond: number): Promise<number>;
  /** Ends all calls, and closes the connections of all clients. Older versions cannot. */
  disconnectClients(address: ReplicaAddress): Promise<void>;
  /** Whether the member `to` gets all data of the replica within seconds. Older versions wait for all. */
  flush(address: ReplicaAddress, to: string): Promise<boolean>;
  /** Writes a key as a client does. @throws ReplicaRejection with the error of the replica */
  put(address: ReplicaAddress, key: string, value: string): Promise<void>;
  /** The keys that start with `prefix`, with their values, as this replica has them. */
  list(address: ReplicaAddress, prefix: string): Promise<ReadonlyMap<string, string>>;
}

const RESPONSE_BYTES_MAX = 1_048_576;

const toBase64 = (text: string): string => Buffer.from(text).toString('base64');
const fromBase64 = (text: string): string => Buffer.from(text, 'base64').toString();
const addressQuery = (dialed: readonly string[]): string =>
  dialed.map((address) => `address=${encodeURIComponent(address)}`).join('&');
/** The end of the range of all keys with a prefix. */
const endOf = (prefix: string): string =>
  prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);

/** @param onOutcome receives the outcome of each request, for metrics */
export function httpReplicaApi(
  timeoutMs: number,
  onOutcome: (outcome: 'ok' | 'refused' | 'unreachable') => void,
): ReplicaApi {
  const send = (
    { ip, host, tls, token }: ReplicaAddress,
    port: number,
    method: 'GET' | 'POST',
    path: string,
    body?: object,
  ): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const options = {
        method,
        path,
        host: ip,
        port,
        headers: {
          host,
          'content-type': 'application/json',
          ...(token === '' ? {} : { authorization: `Bearer ${token}` }),
        },
        agent: false as const,
        signal: AbortSignal.timeout(timeoutMs),
        ...(tls === null ? {} : { servername: host, ca: tls.ca, cert: tls.cert, key: tls.key }),
      };
      const pending = (tls === null ? httpRequest : httpsRequest)(options, (response) => {
        let text = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          text += chunk;
          if (text.length > RESPONSE_BYTES_MAX) pending.destroy(new Error('response too large'));
        });
        response.on('error', reject);
        response.on('end', () => {
          try {
            const result = JSON.parse(text) as { error?: string; message?: string };
            if (response.statusCode !== 200)
              return reject(
                new ReplicaRejection(result.error ?? result.message ?? `HTTP ${response.statusCode}`),
              );
            resolve(result);
          } catch {
            reject(new Error(`invalid response to ${path}: HTTP ${response.statusCode}, not JSON`));
          }
        });
      });
      pending.on('error', reject);
      pending.end(body === undefined ? undefined : JSON.stringify(body));
    });
  const request = async (address: ReplicaAddress, method: 'GET' | 'POST', path: string): Promise<unknown> => {
    try {
      const result = await send(address, address.adminPort ? ADMIN_PORT : CLIENT_PORT, method, path).catch(
        (error: unknown) => {
          // The image in spec.image may be older than the operator, and know no admin port. It serves the
          // admin API on the client port.
          if (!address.adminPort || (error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') throw error;
          return send(address, CLIENT_PORT, method, path);
        },
      );
      onOutcome('ok');
      return result;
    } catch (error) {
      onOutcome(error instanceof ReplicaRejection ? 'refused' : 'unreachable');
      throw error;
    }
  };
  /** A request of etcd's JSON gateway, where keys and values are in base64. */
  const gateway = async (address: ReplicaAddress, path: string, body: object): Promise<unknown> => {
    // The token is for the admin API only.
    const result = await send({ ...address, token: '' }, CLIENT_PORT, 'POST', path, body);
    onOutcome('ok');
    return result;
  };
  return {
    status: async (address) => (await request(address, 'GET', '/admin/status')) as ReplicaReport,
    withdraw: async (address) => void (await request(address, 'POST', '/admin/withdraw')),
    drain: async (address) => void (await request(address, 'POST', '/admin/drain')),
    undrain: async (address) => void (await request(address, 'POST', '/admin/undrain')),
    leave: async (address) => void (await request(address, 'POST', '/admin/leave')),
    forceRemove: async (address, members) =>
      void (await request(
        address,
        'POST',
        `/admin/members/force-remove?${members.map((id) => `id=${id}`).join('&')}`,
      )),
    async connections(address, dialed) {
      const path = `/admin/connections?${addressQuery(dialed)}`;
      return (await request(address, 'GET', path)) as ConnectionsReport;
    },
    async shed(address, dialed, count) {
      const path = `/admin/connections/shed?count=${count}&${addressQuery(dialed)}`;
      return ((await request(address, 'POST', path)) as { closed: number }).closed;
    },
    async shedReads(address, dialed, readsPerSecond) {
      const path = `/admin/connections/shed?reads=${readsPerSecond}&${addressQuery(dialed)}`;
      return ((await request(address, 'POST', path)) as { closed: number }).closed;
    },
    disconnectClients: async (address) => void (await request(address, 'POST', '/admin/connections/close')),
    async flush(address, to) {
      const path = `/admin/flush?wait=${FLUSH_WAIT_S}&to=${encodeURIComponent(to)}`;
      return ((await request(address, 'POST', path)) as { flushed: boolean }).flushed;
    },
    put: async (address, key, value) =>
      void (await gateway(address, '/v3/kv/put', { key: toBase64(key), value: toBase64(value) })),
    async list(address, prefix) {
      const { kvs = [] } = (await gateway(address, '/v3/kv/range', {
        key: toBase64(prefix),
        range_end: toBase64(endOf(prefix)),
        // Otherwise the replica would first ask the others.
        serializable: true,
      })) as { kvs?: readonly { readonly key: string; readonly value?: string }[] };
      return new Map(kvs.map(({ key, value = '' }) => [fromBase64(key), fromBase64(value)]));
    },
  };
}
