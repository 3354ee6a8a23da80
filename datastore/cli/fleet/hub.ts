/** `edgestore fleet hub`: a gateway as a process, by default with a replica as its store. */
import { configure, type StartConfiguration } from '../../config/config.ts';
import { ConfigError } from '../../config/errors.ts';
import { nearest } from '../../config/suggest.ts';
import { builtinResources } from '../../fleet/objects/scope.ts';
import { Rejection, rejectionCauses } from '../../fleet/transport/listener.ts';
import { defaultHost } from '../../host/default-host.ts';
import { IdleMemory } from '../../host/idle-memory.ts';
import { listen } from '../../host/listen.ts';
import type { Logger } from '../../host/log.ts';
import { nodeClock } from '../../host/node-clock.ts';
import { jsonLog } from '../../host/node-log.ts';
import { nodeRandom } from '../../host/node-random.ts';
import { readTextFile } from '../../host/text-file.ts';
import { openLogSink } from '../../server/logging.ts';
import { serveReplica, shutdownRequest } from '../../server/serve.ts';
import { parseEndpoint, type Endpoint } from '../client.ts';
import { credentialsFrom, endpointsFrom } from '../target.ts';
import { prefixFrom, type Invocation } from './flags.ts';
import { gatewayMetrics, metricsServer, type GatewayCounts } from './gateway-metrics.ts';
import { GatewayService } from './gateway-service.ts';

/** Strangers can cause any number of refusals, so at most one is logged in this time. */
const REFUSAL_LOG_MS = 1_000;

/** @throws ConfigError */
function parseAddress(flag: string, text: string): { host: string; port: number } {
  const [, host, port] = /^\[?([^/\s]*?)\]?:(\d{1,5})$/.exec(text) ?? [];
  if (host === undefined || Number(port) > 65_535)
    throw new ConfigError(`--${flag} must be HOST:PORT, not ${text}`);
  return { host: host || '0.0.0.0', port: Number(port) };
}

/** A mistyped name would let the objects cross. @throws ConfigError */
function parseResources(text: string): string[] {
  const builtin = builtinResources.map(({ name }) => name);
  const names = text.split(',').filter((name) => name !== '');
  const unknown = names.find((name) => !builtin.includes(name) && !/^[\w-]+(\.[\w-]+)+\/[\w-]+$/.test(name));
  if (unknown === undefined) return names;
  const suggestion = nearest(unknown, builtin);
  const hint = suggestion === undefined ? '' : ` (did you mean ${suggestion}?)`;
  throw new ConfigError(
    `--local-resources: ${unknown} is unknown${hint}. ` +
      `Use GROUP/PLURAL for a custom resource, or: ${builtin.join(', ')}`,
  );
}

/** @throws ConfigError */
function ownReplica(words: readonly string[], { environment }: Invocation): [StartConfiguration, Endpoint] {
  const command = configure(words, environment, readTextFile, defaultHost);
  if (command.type !== 'serve') throw new ConfigError('"edgestore help" describes the flags of the replica');
  const url = command.settings.listenClientUrls.find((one) => one.url.startsWith('http'))?.url;
  if (url === undefined) throw new ConfigError('the replica of a hub needs a client URL with http or https');
  return [command, parseEndpoint(url.replace(/\/\/(0\.0\.0\.0|\[::\]):/, '//127.0.0.1:'), false)];
}

/** @throws ConfigError */
function openAuditLog(output: string): Logger | null {
  if (output === 'off') return null;
  try {
    return jsonLog({ clock: nodeClock, ...openLogSink([output], 'json') });
  } catch (error) {
    throw new ConfigError(`--audit-log: ${(error as Error).message}`);
  }
}

/** Runs until a signal. @returns the exit code @throws ConfigError */
export async function runHub(invocation: Invocation): Promise<number> {
  const { values, environment } = invocation;
  const words = [...invocation.words];
  if (values['data-dir'] !== undefined) words.unshift(`--data-dir=${values['data-dir']}`);
  if (values.etcd !== undefined && words.length > 0)
    throw new ConfigError('with --etcd the hub has no replica, so neither --data-dir nor flags after --');
  const credentials = credentialsFrom(values, environment);
  const [replica, ownEndpoint] = values.etcd === undefined ? ownReplica(words, invocation) : [];
  const log = jsonLog({ clock: nodeClock });
  const audit = openAuditLog(values['audit-log']);
  const counts: GatewayCounts = {
    pushes: { create: 0, update: 0, delete: 0 },
    rejections: Object.fromEntries(rejectionCauses.map((cause) => [cause, 0])),
  };
  let refusalLoggedMs = -Infinity;
  const service = new GatewayService({
    ...parseAddress('listen', values.listen),
    endpoints: ownEndpoint ? [ownEndpoint] : endpointsFrom({ endpoints: values.etcd }, {}, credentials),
    credentials,
    logsSocket: values['logs-socket'],
    prefix: prefixFrom(values),
    localResources: parseResources(values['local-resources']),
    protectsSites: values['protect-sites'],
    clock: nodeClock,
    random: nodeRandom,
    log,
    onPushed(site, carrier, { hubKey: key, verb, revision }) {
      counts.pushes[verb]!++;
      audit?.info('a site has changed an object', { site, replica: carrier, verb, key, revision });
    },
    onRefused(error, address) {
      if (error instanceof Rejection) counts.rejections[error.about]!++;
      if (nodeClock.monotonicMs() - refusalLoggedMs < REFUSAL_LOG_MS) return;
      refusalLoggedMs = nodeClock.monotonicMs();
      log.warn('the gateway has refused a request', { address, error });
    },
  });
  if (values['listen-metrics'] !== '') {
    const server = metricsServer(service, gatewayMetrics(service, counts).withProcess());
    await listen(server, parseAddress('listen-metrics', values['listen-metrics'])).catch((error: Error) => {
      throw new ConfigError(`--listen-metrics: ${error.message}`);
    });
  }
  const exit = (code: number): void => process.exit(code);
  if (replica !== undefined) return serveReplica(replica, exit, {}, service);
  // A replica has its own. A thousand handshakes at once leave much behind.
  const idleMemory = new IdleMemory(nodeClock);
  await Promise.race([service.run(), shutdownRequest(log, exit).then(() => service.stop())]);
  idleMemory.stop();
  return 0;
}
