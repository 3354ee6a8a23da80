/** The Watch service. The watchers themselves are in kv/watch/. */
import { errClientMemory, errCompacted, errStopped, errTooManyWatchers } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import type { WatchCreate, WatchMessage, WatchOutput } from '../../kv/watch/types.ts';
import { WatchAccess } from '../authorization/watch-access.ts';
import { encodeWatchEvents } from '../codec/watch.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import {
  type WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  WatchRequest,
  WatchResponse,
} from '../generated/etcdserverpb/rpc.ts';
import type { Method, Receiver, StreamCall } from '../grpc/types.ts';
import { bidiStream, encodeFrame, toSafeInteger } from './rpc.ts';

/** The memory of a watcher without its keys. */
const WATCHER_BYTES = 512;

export function watchService(context: ServiceContext): Method[] {
  return [bidiStream('etcdserverpb.Watch', 'Watch', WatchRequest, (call) => open(context, call))];
}

function open(context: ServiceContext, call: StreamCall): Receiver<WatchRequest> {
  const { watch, maintenance, header, messageBytesMax } = context;
  let watchers = 0;
  const output: WatchOutput = {
    send(message) {
      if (call.ended) return;
      if (message.type !== 'events') call.send(encodeFrame(WatchResponse, responseOf(context, message)));
      else for (const frame of encodeWatchEvents(header, message, messageBytesMax)) call.send(frame);
    },
    get bufferedBytes() {
      return call.bufferedBytes;
    },
    onDrain: (fn) => call.onDrain(fn),
    holdRange(bytes) {
      watchers += Math.sign(bytes);
      call.hold(bytes + Math.sign(bytes) * WATCHER_BYTES);
    },
    end: () => call.end(errStopped()),
  };
  const stream = watch.open(output);
  const access = new WatchAccess(context.auth, call, stream);
  call.onEnded(() => stream.close());

  function create(request: WatchCreate): void {
    // As in etcd, these are refused before the watch exists, and the stream goes on (v3rpc/watch.go).
    const reason =
      (request.startRevision < 0 ? errCompacted().message : access.refusal(request.range)) ??
      (call.memory.isRefused ? errClientMemory().message : null) ??
      (watchers >= limits.stream_watchers ? errTooManyWatchers().message : null);
    if (reason === null) stream.create(request);
    else output.send({ type: 'refused', reason, revision: maintenance.revision(), watchId: request.watchId });
  }

  return {
    message({ request_union: request }) {
      if (request?.$case === 'create_request') create(watchOf(request.value));
      else if (request?.$case === 'cancel_request') stream.cancel(request.value.watch_id);
      else if (request?.$case === 'progress_request') stream.requestProgress();
    },
    // As in etcd, watches continue after the client has sent its last request.
    end() {},
    prepareMove: () => stream.prepareMove(),
  };
}

export function watchOf(request: WatchCreateRequest): WatchCreate {
  const [start, end] = [request.key.toString('latin1'), request.range_end.toString('latin1')];
  return {
    // An empty key stands for the smallest one, "\0" (etcd: v3rpc/watch.go).
    range: { start: start === '' ? '\0' : start, end: end === '' ? undefined : end },
    startRevision: toSafeInteger(request.start_revision),
    progressNotify: request.progress_notify,
    noPut: request.filters.includes(Filter.NOPUT),
    noDelete: request.filters.includes(Filter.NODELETE),
    prevKv: request.prev_kv,
    watchId: request.watch_id,
    fragment: request.fragment,
  };
}

/** For messages without events. */
export function responseOf(context: Pick<ServiceContext, 'cluster'>, message: WatchMessage): WatchResponse {
  const { type } = message;
  return WatchResponse.fromPartial({
    header: headerOf(context, message.revision),
    watch_id: type === 'refused' ? -1n : message.watchId,
    created: type === 'created' || type === 'refused',
    canceled: type === 'canceled' || type === 'refused',
    compact_revision: type === 'canceled' ? message.compactRevision : 0,
    cancel_reason: 'reason' in message ? message.reason : '',
  });
}
