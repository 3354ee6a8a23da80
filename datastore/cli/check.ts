/** `edgestore check`: writes at each replica and waits until all replicas have the value. */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from '../api/generated/etcdserverpb/rpc.ts';
import { ConfigError } from '../config/errors.ts';
import { callMethod, type ClientCredentials, type Endpoint } from './client.ts';
import { helpFlag, helpOf, usage } from './flags.ts';
import { textTable } from './table.ts';
import { credentialsFrom, endpointsFlags, endpointsFrom, parseSeconds } from './target.ts';

const flags = {
  ...endpointsFlags,
  wait: {
    type: 'string',
    value: 'SECONDS',
    default: '10',
    help: 'Maximum time for the whole check, including the time until the replicas respond.',
  },
  prefix: {
    type: 'string',
    value: 'KEY',
    default: 'edgestore-check/',
    help: 'Prefix of the keys that are written. A random name follows.',
  },
  ...helpFlag,
} as const;

export const checkUsage = usage(
  'edgestore check [flags]',
  [
    `
      Tests whether replicas serve and replicate. For each replica, puts a key there, waits until all
      replicas return it, and deletes it again. Prints how long each replica took.`,
    'The exit code is 1 if a replica does not respond or does not get the value.',
  ],
  flags,
);

const REQUEST_TIMEOUT_MS = 5_000;
const RETRY_MS = 20;

interface ClusterClient {
  readonly endpoints: readonly Endpoint[];
  readonly credentials: ClientCredentials;
  readonly deadline: number;
}

/** Repeats `attempt` until it returns true. @throws ConfigError after the deadline, with the last error */
async function retry(deadline: number, failure: string, attempt: () => Promise<boolean>): Promise<void> {
  let reason = 'timed out';
  for (;;) {
    try {
      if (await attempt()) return;
    } catch (error) {
      reason = error instanceof Error ? error.message : String(error);
    }
    if (Date.now() > deadline) throw new ConfigError(`${failure}: ${reason}`);
    await sleep(RETRY_MS);
  }
}

async function put(
  { credentials }: ClusterClient,
  endpoint: Endpoint,
  key: Buffer,
  value: Buffer,
): Promise<true> {
  const request = PutRequest.fromPartial({ key, value });
  const path = '/etcdserverpb.KV/Put';
  await callMethod(endpoint, credentials, path, PutRequest, PutResponse, request, REQUEST_TIMEOUT_MS);
  return true;
}

/** @returns null if the key does not exist */
async function get({ credentials }: ClusterClient, endpoint: Endpoint, key: Buffer): Promise<Buffer | null> {
  const request = RangeRequest.fromPartial({ key });
  const path = '/etcdserverpb.KV/Range';
  const { kvs } = await callMethod(
    endpoint,
    credentials,
    path,
    RangeRequest,
    RangeResponse,
    request,
    REQUEST_TIMEOUT_MS,
  );
  return kvs[0] === undefined ? null : Buffer.from(kvs[0].value);
}

async function remove({ credentials }: ClusterClient, endpoint: Endpoint, key: Buffer): Promise<true> {
  const request = DeleteRangeRequest.fromPartial({ key });
  const path = '/etcdserverpb.KV/DeleteRange';
  await callMethod(
    endpoint,
    credentials,
    path,
    DeleteRangeRequest,
    DeleteRangeResponse,
    request,
    REQUEST_TIMEOUT_MS,
  );
  return true;
}

/** Puts and deletes a key at one replica. @returns a table row for each replica that got the value */
async function checkWriter(cluster: ClusterClient, writer: Endpoint, key: Buffer): Promise<string[][]> {
  const { endpoints, deadline } = cluster;
  const value = Buffer.from(`written at ${writer.address}`);
  await retry(deadline, `${writer.address}: put failed`, () => put(cluster, writer, key, value));
  const writtenAt = Date.now();
  const rows = await Promise.all(
    endpoints.map(async (reader) => {
      await retry(
        deadline,
        `${reader.address} did not get the value written at ${writer.address}`,
        async () => (await get(cluster, reader, key))?.equals(value) === true,
      );
      return [writer.address, reader.address, ((Date.now() - writtenAt) / 1_000).toFixed(3)];
    }),
  );
  await retry(deadline, `${writer.address}: delete failed`, () => remove(cluster, writer, key));
  await Promise.all(
    endpoints.map((reader) =>
      retry(
        deadline,
        `${reader.address} did not get the deletion made at ${writer.address}`,
        async () => (await get(cluster, reader, key)) === null,
      ),
    ),
  );
  return rows;
}

/** @returns the exit code @throws ConfigError on a bad command line, and if the check fails */
export async function check(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) {
    print(helpOf(checkUsage));
    return 0;
  }
  const deadline = Date.now() + parseSeconds('wait', values.wait);
  const credentials = credentialsFrom(values, environment);
  const endpoints = endpointsFrom(values, environment, credentials);
  const rows: string[][] = [];
  for (const writer of endpoints) {
    const name = `${process.pid}-${Date.now()}-${Math.random().toString(36).slice(2)}`;
    const key = Buffer.from(`${values.prefix}${name}`);
    rows.push(...(await checkWriter({ endpoints, credentials, deadline }, writer, key)));
  }
  print(textTable(['PUT AT', 'READ AT', 'AFTER S'], rows));
  return 0;
}
