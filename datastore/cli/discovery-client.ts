/** The connection to etcd's discovery service. `edgestore serve` loads it only if the service is used. */
import { PutRequest, PutResponse, RangeRequest, RangeResponse } from '../api/generated/etcdserverpb/rpc.ts';
import type { Settings } from '../config/settings.ts';
import type { DiscoveryService } from '../server/lifecycle/discovery-service.ts';
import { parseEndpoint, type ClientCredentials } from './client.ts';
import { StoreClient, StoreError } from './mirror/store-client.ts';

/** Connects with the first request, and to the next endpoint after each failure. @throws ConfigError */
export function discoveryClient(settings: Settings): DiscoveryService {
  const credentials = credentialsOf(settings);
  const { caFile, certFile, skipVerify } = credentials;
  const tls = !settings.discoveryInsecureTransport || skipVerify === true || caFile + certFile !== '';
  const endpoints = settings.discoveryEndpoints.map((text) => parseEndpoint(text, tls));
  const timeoutMs = settings.discoveryDialMs + settings.discoveryRequestMs;
  let next = 0;
  let client: StoreClient | null = null;
  const close = (): void => {
    client?.close();
    client = null;
  };
  const use = async <T>(request: (connected: StoreClient) => Promise<T>): Promise<T> => {
    try {
      return await request((client ??= new StoreClient(endpoints[next++ % endpoints.length]!, credentials)));
    } catch (error) {
      const address = client?.endpoint.address;
      close();
      // gRPC's text has the elapsed time in it, so each attempt would be logged as a new problem.
      if (error instanceof StoreError && error.reason.startsWith('Deadline exceeded'))
        throw new Error(`${address}: no response within ${timeoutMs} ms`, { cause: error });
      throw error;
    }
  };
  return {
    async range(start, end) {
      const request = RangeRequest.fromPartial({ key: Buffer.from(start), range_end: Buffer.from(end) });
      const { kvs } = await use((c) => c.call('KV/Range', RangeRequest, RangeResponse, request, timeoutMs));
      return kvs.map((kv) => ({
        key: kv.key.toString(),
        value: kv.value.toString(),
        createRevision: kv.create_revision,
      }));
    },
    async put(key, value) {
      const request = PutRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(value) });
      await use((c) => c.call('KV/Put', PutRequest, PutResponse, request, timeoutMs));
    },
    close,
  };
}

function credentialsOf(settings: Settings): ClientCredentials {
  const { discoveryUser: given, discoveryPassword: password } = settings;
  const colon = password === '' ? given.indexOf(':') : -1;
  const user =
    colon < 0 ? { name: given, password } : { name: given.slice(0, colon), password: given.slice(colon + 1) };
  return {
    caFile: settings.discoveryCaFile,
    certFile: settings.discoveryCertFile,
    keyFile: settings.discoveryKeyFile,
    skipVerify: settings.discoverySkipVerify,
    ...(given === '' ? {} : { user }),
  };
}
