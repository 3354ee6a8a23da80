/**
 * RangeStream (etcd 3.7): sends a range in chunks, all at the same revision. Only the last chunk has header,
 * more and count. The next chunk is encoded after the client has received the previous one, so a slow client
 * costs the memory of one chunk, and of the list of keys.
 *
 * If the range is sorted by something other than the key, etcd sorts each chunk separately and continues
 * after its last key, so from the second chunk on it omits keys or repeats them. Here the whole range is
 * sorted, as by Range. The first chunk is the same as etcd's, unless it would exceed 4 MiB.
 */
import { limits } from '../../base/limits.ts';
import type { KeyValue } from '../../keyspace/types.ts';
import type { RangeRequest, Recheck } from '../../txn/types.ts';
import type { ServiceContext } from '../context.ts';
import { valueLengthOf } from '../../keyspace/version.ts';
import { encodeRangeChunk } from '../codec/kv-responses.ts';
import { keyOverheadBytes } from '../codec/large-responses.ts';
import type { StreamCall } from '../grpc/types.ts';
import { onRoom } from './backpressure.ts';
import { countingKeys, readRevision } from './held-memory.ts';

/** etcd: initialStreamChunkLimit. */
const firstChunkKeys = 10;

/** Adapts the number of keys so that chunks approach --max-request-bytes. etcd: adjustChunkLimit. */
function nextChunkKeys(chunkKeys: number, bytes: number, requestBytesMax: number): number {
  if (bytes < requestBytesMax / 2) return chunkKeys * 2;
  return bytes > requestBytesMax * 2 ? Math.max(1, Math.floor(chunkKeys / 2)) : chunkKeys;
}

/** After many small values, the next chunk would have as many large ones. */
function withinLimits(kvs: readonly KeyValue[], keysOnly: boolean): readonly KeyValue[] {
  let bytes = 0;
  const end = kvs.findIndex(
    (kv) => (bytes += kv.key.length + (keysOnly ? 0 : valueLengthOf(kv))) > limits.range_chunk_bytes,
  );
  return end < 0 ? kvs : kvs.slice(0, Math.max(1, end));
}

export async function streamRange(
  { kv, header, requestBytesMax, slices }: ServiceContext,
  request: RangeRequest,
  call: StreamCall,
  recheck: Recheck,
): Promise<void> {
  // `keysOnly` comes from the result: it can differ from the request, because sorting by value needs the
  // values.
  const { revision, more, count, kvs, keysOnly } = await countingKeys(call, (collected) =>
    kv.read(request, recheck, collected),
  );
  const heldBytes = keyOverheadBytes * kvs.length;
  call.memory.add(heldBytes);
  call.onEnded(() => call.memory.add(-heldBytes));
  call.onEnded(kv.holdResult(kvs, (bytes) => call.memory.add(bytes), readRevision(request, revision)));
  let sent = 0;
  let chunkKeys = firstChunkKeys;
  const later = (): false => {
    onRoom(call, () => slices.add(next));
    return false;
  };
  const next = (): boolean => {
    if (call.ended) return false;
    if (call.memory.congested) return later();
    const chunk = withinLimits(kvs.slice(sent, sent + chunkKeys), keysOnly);
    sent += chunk.length;
    const last = sent < kvs.length ? null : { revision, more, count };
    const frame = encodeRangeChunk(header, chunk, keysOnly, last);
    call.send(frame);
    if (last !== null) {
      call.end();
      return false;
    }
    chunkKeys = Math.min(nextChunkKeys(chunkKeys, frame.length, requestBytesMax), limits.range_chunk_keys);
    return later();
  };
  next();
}
