/**
 * `GET /admin/snapshot`: the same file as Maintenance.Snapshot. It lets the operator back up a store with
 * users, whose passwords it does not know.
 */
import { createHash } from 'node:crypto';
import { sendJson, type HttpHandler, type HttpResponse } from '../api/http/types.ts';
import { EtcdError } from '../base/errors.ts';
import type { ReplicaParts } from './replica-parts.ts';

const HASH_BYTES = 32;

export const snapshotHandler =
  (parts: ReplicaParts): HttpHandler =>
  (request, response) => {
    // The client has left while its token was checked. No event would release the backup.
    if (request.socket.destroyed) return;
    // A replica that is catching up has only a part of the data, or none.
    const { reason } = parts.serving;
    if (reason !== null) return sendJson(response, 409, { error: `the replica does not serve: ${reason}` });
    const abort = (): void => void request.socket.destroy();
    send(parts, response, abort).catch((error: unknown) => {
      if (!(error instanceof EtcdError)) {
        parts.log.error('admin request failed', { error });
        abort();
        return;
      }
      sendJson(response, 409, { error: error.message });
    });
  };

async function send({ store }: ReplicaParts, response: HttpResponse, abort: () => void): Promise<void> {
  let isClosed = false;
  let wake = (): void => {};
  const close = (): void => {
    isClosed = true;
    wake();
  };
  response.once('close', close);
  const { sizeBytes, chunks, release } = await store.maintenance.snapshot(() => {
    abort();
    close();
  });
  try {
    response.setHeader('content-type', 'application/octet-stream');
    response.setHeader('content-length', String(sizeBytes + HASH_BYTES));
    const hash = createHash('sha256');
    for await (const chunk of chunks) {
      if (isClosed) return;
      hash.update(chunk);
      if (!response.write(chunk))
        await new Promise<void>((resolve) => response.once('drain', (wake = resolve)));
    }
    response.end(hash.digest());
  } finally {
    release();
  }
}
