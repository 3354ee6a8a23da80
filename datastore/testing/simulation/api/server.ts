/** The API server of a simulated process. */
import { ApiServer } from '../../../api/server.ts';
import { memoryAuth } from '../../../kv/auth/testing/memory-auth.ts';
import { limits } from '../../../base/limits.ts';
import { silent } from '../../../host/log.ts';
import { backendOf } from '../../../server/client-api.ts';
import type { ReplicaParts } from '../../../server/replica-parts.ts';

/** @param onError called if a request fails with an error that is not meant for clients */
export function createApiServer(
  parts: Pick<ReplicaParts, 'settings' | 'host' | 'store' | 'replication' | 'serving'>,
  onError: (error: unknown) => void,
): ApiServer {
  const { clock, random } = parts.host;
  return new ApiServer({
    backend: backendOf({ ...parts, auth: memoryAuth({ clock, random }).auth }),
    clock,
    log: { ...silent, error: (message, fields) => onError(fields?.['error'] ?? new Error(message)) },
    versions: { etcd: '3.7.3', cluster: '3.7.0', edgestore: '0' },
    gateway: false,
    // The checks of the simulated clients assume that a request is handled when it is sent.
    framesPerTurn: Infinity,
    requestBytesMax: limits.request_bytes,
    concurrentStreamsMax: 10_000,
    keepaliveIntervalMs: 0,
    keepaliveTimeoutMs: 0,
    removeFile: () => Promise.resolve(),
  });
}
