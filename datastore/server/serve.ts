/** `edgestore serve`: runs one replica as a process, with its log and signals. */
import { existsSync } from 'node:fs';
import type { Service } from '../base/service.ts';
import { deprecationNotices } from '../config/compatibility.ts';
import type { StartConfiguration } from '../config/config.ts';
import type { Settings } from '../config/settings.ts';
import { EDGESTORE_VERSION, ETCD_API_LEVEL } from '../config/version.ts';
import { limitHeapGrowth } from '../host/heap.ts';
import type { Timer } from '../host/host.ts';
import { checkTlsVerification } from '../host/inspection/self-test.ts';
import type { Logger } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';
import { nodeDisk } from '../host/node-disk.ts';
import { jsonLog } from '../host/node-log.ts';
import { notifySystemd } from '../host/systemd-notify.ts';
import { setTlsPolicy } from '../host/trust/tls-policy.ts';
import { isZstdStreamUsable } from '../host/zstd-stream.ts';
import { BlockedPeers } from './lifecycle/blocked-peers.ts';
import { RemovedError, StaleDataError } from './lifecycle/errors.ts';
import { finishQuarantine, quarantineDataDir } from './lifecycle/salvage/quarantine.ts';
import { limits } from '../base/limits.ts';
import { ForgottenDeletionError, PeerUpdateError } from '../replication/update-errors.ts';
import { slotOf } from '../replication/types.ts';
import { TailError, type Discard } from '../store/tails.ts';
import { openLogSink } from './logging.ts';
import { startReplica, type RunSettings } from './server.ts';
import { startProblem } from './start-problem.ts';

/**
 * Runs a replica until a signal or a failure ends it. Returns the exit code. The first SIGTERM or SIGINT
 * shuts the replica down in order, the second one ends the process at once. SIGHUP reloads the certificates.
 * After an unexpected error the state of the process is unknown, so it exits.
 * @param exit ends the process at once
 * @param otherStores the clients of the stores that the settings name
 * @param client starts when the replica serves, and stops before it. If it fails, so does the replica
 */
export async function serveReplica(
  configuration: StartConfiguration,
  exit: (code: number) => void,
  otherStores: Pick<RunSettings, 'discoveryService' | 'openWitnessStore'> = {},
  client: Service | null = null,
): Promise<number> {
  const { settings } = configuration;
  const sink = openLogSink(settings.logOutputs, settings.logFormat);
  const log = jsonLog({ clock: nodeClock, level: settings.logLevel, ...sink });
  logConfiguration(log, configuration);
  if (settings.heapGrowthPercent !== null) limitHeapGrowth(settings.heapGrowthPercent);
  if (settings.peerCompression && !isZstdStreamUsable())
    log.warn('zstd does not work with this Node; links to peers need more bandwidth', {
      nodeVersion: process.version,
    });
  setTlsPolicy({
    verification: settings.tlsVerification,
    strictHostNames: settings.strictHostNames,
    onCommonName: (host) =>
      log.warn(
        'a certificate names its host only as its common name; ' +
          'add a subject alternative name, and set --strict-host-names',
        { host },
      ),
  });
  // As in etcd, the files need not even exist then.
  const clientTls = servesTls(settings) ? settings.clientTls : undefined;

  const onUnexpected = (error: unknown): void => {
    log.error('unexpected error; exiting', { error, stack: stackOf(error) });
    exit(1);
  };
  process.on('uncaughtException', onUnexpected);
  process.on('unhandledRejection', onUnexpected);
  const shutdown = shutdownRequest(log, exit);
  const stopping = new AbortController();
  let overdue: Timer | null = null;
  void shutdown.then(() => {
    stopping.abort();
    // Everything acknowledged is on the disk, so nothing is lost.
    overdue = nodeClock.after(settings.flushTimeoutMs + limits.shutdown_ms, () => {
      log.error('shutdown takes too long; exiting');
      exit(1);
    });
  });
  let reload = nothingToReload;
  process.on('SIGHUP', () => void reload());

  try {
    const usesTls = clientTls !== undefined || settings.peerTls !== undefined;
    if (usesTls && settings.tlsVerification === 'go') await checkTlsVerification();
    const quarantined = await finishQuarantine(nodeDisk, settings.dataDir);
    let joining = settings.joining || quarantined;
    const blockedPeers = new BlockedPeers(nodeClock);
    let discard: Discard | undefined;
    // A function of its own, so that no variable holds an error, and with it the store, during the next run.
    const runOnce = async (): Promise<'stopped' | 'again'> => {
      const error = await runReplica(
        { ...settings, ...otherStores, clientTls, joining, blockedPeers, discard },
        log,
        stopping.signal,
        (fn) => (reload = fn),
        client,
      );
      if (error === null) return 'stopped';
      discard = error instanceof TailError ? error.discard : undefined;
      if (error instanceof TailError) return 'again';
      if (error instanceof PeerUpdateError) {
        const slot = error.sender === null ? undefined : slotOf(error.sender);
        log.error('an update of a peer could not be applied; loading the data directory again', {
          slot,
          blockedMs: slot === undefined ? undefined : blockedPeers.block(slot),
          error,
          stack: error.stack,
        });
        return 'again';
      }
      const movedTo = await quarantineDataDir(nodeDisk, settings.dataDir, error.peerURLs);
      log.warn('quarantined the data directory; joining the cluster again with an empty one', {
        reason: error.message,
        movedTo,
      });
      joining = true;
      return 'again';
    };
    while ((await runOnce()) === 'again') continue;
    log.info('stopped');
    return 0;
  } catch (error) {
    const problem = startProblem(error);
    if (problem === undefined) log.error('the replica failed', { error, stack: stackOf(error) });
    else log.error('the replica cannot continue', { reason: problem });
    return 1;
  } finally {
    (overdue as Timer | null)?.cancel();
    sink.close();
  }
}

/**
 * Runs the replica until `shutdown` aborts. Returns null then, or the error if the data directory must be
 * quarantined or loaded again. Rejects with any other error that ends the replica.
 * @param onReload is given the function that reloads the certificates
 */
async function runReplica(
  settings: RunSettings,
  log: Logger,
  shutdown: AbortSignal,
  onReload: (fn: () => Promise<void>) => void,
  client: Service | null,
): Promise<StaleDataError | PeerUpdateError | TailError | null> {
  if (shutdown.aborted) return null;
  const { promise: end, resolve, reject } = Promise.withResolvers<null>();
  const onShutdown = (): void => resolve(null);
  shutdown.addEventListener('abort', onShutdown);
  end.catch(() => undefined);
  const starting = startReplica(settings, log, reject);
  try {
    const replica = await Promise.race([starting, end]);
    // Shut down before the cluster has admitted the replica: there is nothing to stop in order.
    if (replica === null) return null;
    onReload(() => replica.reload());
    replica.ready.then(
      (reason) => {
        log.info('ready to serve client requests', { reason });
        notifyReady(log);
        Promise.resolve(client?.run()).catch(reject);
      },
      () => undefined,
    );
    await end;
    await client?.stop();
    await replica.stop();
    return null;
  } catch (error) {
    // The call that has removed the replica may still wait for its answer.
    if (error instanceof RemovedError) await stopFailed(starting);
    const isReloaded = error instanceof PeerUpdateError || error instanceof TailError;
    if (!(error instanceof StaleDataError || isReloaded)) throw error;
    await stopFailed(starting);
    return error;
  } finally {
    // Both would keep the store in memory; the listener by way of the error's stack trace.
    shutdown.removeEventListener('abort', onShutdown);
    onReload(nothingToReload);
  }
}

/** Like etcd, tells systemd only when clients are served, so that the units after this one can connect. */
function notifyReady(log: Logger): void {
  const socketName = process.env['NOTIFY_SOCKET'] ?? '';
  if (socketName === '') return;
  try {
    notifySystemd(socketName, 'READY=1');
  } catch (error) {
    log.error('cannot tell systemd that the replica is ready; use Type=exec in the unit', { error });
  }
}

const servesTls = (settings: Settings): boolean =>
  [
    settings.listenClientUrls,
    settings.listenClientHttpUrls,
    settings.listenMetricsUrls,
    settings.listenAdminUrls,
  ]
    .flat()
    .some(({ tls }) => tls);

/** What is valid, and probably not what the user expects. */
function surprises({ settings, given }: StartConfiguration): string[] {
  const found: string[] = [];
  if (settings.clientTls !== undefined && !servesTls(settings))
    found.push('no client URL begins with https, so clients are served without TLS and without certificates');
  if (settings.tlsVerification === 'openssl')
    found.push('with --tls-verification=openssl, made-up certificates can stall the replica');
  const etcdDir = `${settings.name}.etcd`;
  if (!given.get('data-dir') && existsSync(etcdDir) && !existsSync(settings.dataDir))
    found.push(
      `the data of etcd in ${etcdDir} is not used: the default of --data-dir is ${settings.dataDir}. ` +
        'To convert it, see "edgestore snapshot --help"',
    );
  return found;
}

const nothingToReload = (): Promise<void> => Promise.resolve();

/** Stops a replica in order, started or still starting. Then its data directory can be moved or opened. */
async function stopFailed(starting: ReturnType<typeof startReplica>): Promise<void> {
  const replica = await starting.catch(() => null);
  await replica?.stop().catch((error: unknown) => {
    // The failure because of which it is stopped.
    if (!(error instanceof ForgottenDeletionError || error instanceof PeerUpdateError)) throw error;
  });
}

/** Resolves when the process is asked to shut down. A second signal ends it at once. */
export function shutdownRequest(log: Logger, exit: (code: number) => void): Promise<void> {
  let requested = false;
  return new Promise<void>((resolve) => {
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.on(signal, () => {
        if (requested) exit(1);
        requested = true;
        log.info('received signal; shutting down', { signal });
        resolve();
      });
    }
    // `edgestore dev` keeps a channel to each of its replicas, which must not outlive it.
    process.once('disconnect', () => {
      log.info('parent process exited; shutting down');
      resolve();
    });
    process.channel?.unref();
  });
}

function logConfiguration(log: Logger, configuration: StartConfiguration): void {
  const { settings, withoutEffect, warnings, configFile } = configuration;
  log.info('starting EdgeStore', {
    version: EDGESTORE_VERSION,
    etcdVersion: ETCD_API_LEVEL,
    nodeVersion: process.version,
    pid: process.pid,
    name: settings.name,
    slot: settings.slot,
    memberId: settings.memberId.toString(16),
    dataDir: settings.dataDir,
    initialCluster: settings.initialCluster.map(({ name, peerUrls }) => `${name}=${peerUrls.join(',')}`),
    clientUrls: settings.listenClientUrls.map(({ url }) => url),
    peerUrls: settings.listenPeerUrls.map(({ url }) => url),
  });
  if (configFile !== undefined)
    log.info('using the config file; flags and environment variables are ignored', { path: configFile });
  for (const warning of [...warnings, ...surprises(configuration)])
    log.warn('check the configuration', { warning });
  if (Object.keys(withoutEffect).length > 0)
    log.info('some options have no effect in EdgeStore', { options: withoutEffect });
  for (const [name, notice] of deprecationNotices)
    if (name in withoutEffect) log.warn('etcd has deprecated an option', { notice });
}

const stackOf = (error: unknown): string | undefined => (error instanceof Error ? error.stack : undefined);
