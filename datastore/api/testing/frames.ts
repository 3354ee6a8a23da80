/** HTTP/2 frames as a client sends them. */
import { Flag, FrameType, defaultFrameBytes, frameHeaderBytes } from '../http2/constants.ts';
import { writeSettings } from '../http2/frame-payloads.ts';
import { encodeHeaders } from '../http2/hpack.ts';

export function frameBytes(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(frameHeaderBytes);
  header.writeUIntBE(payload.length, 0, 3);
  header[3] = type;
  header[4] = flags;
  header.writeUInt32BE(stream, 5);
  return Buffer.concat([header, payload]);
}

export const setting = (id: number, value: number): Buffer => writeSettings([[id, value]]);

/** The frames of a gRPC call. @param ends whether `body` is the whole request */
export function callBytes(stream: number, path: string, body: Buffer, ends: boolean): Buffer {
  const headers = encodeHeaders([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    ['content-type', 'application/grpc'],
  ]);
  const frames = [frameBytes(FrameType.HEADERS, Flag.END_HEADERS, stream, headers)];
  for (let at = 0; at < body.length; at += defaultFrameBytes) {
    const end = at + defaultFrameBytes;
    const flags = ends && end >= body.length ? Flag.END_STREAM : 0;
    frames.push(frameBytes(FrameType.DATA, flags, stream, body.subarray(at, end)));
  }
  return Buffer.concat(frames);
}
