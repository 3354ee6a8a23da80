/**
 * Lets a group that uses this store as its witness ask whether the store may have lost writes. The question is a
 * field of Maintenance.Status that etcd's API does not have, and the response has the report in the same field, as
 * JSON. So one request tells three kinds of server apart: etcd ignores the field, and EdgeStore before 0.9.0
 * refuses it.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { HistoryReport } from '../backend.ts';
import { frameOf } from '../codec/grpc-frame.ts';
import type { ServiceContext } from '../context.ts';
import type { StatusResponse } from '../generated/etcdserverpb/rpc.ts';
import type { Method, RpcCall } from '../grpc/types.ts';

export const HISTORY_FIELD = 2_379;

const fieldWith = (text: string): Uint8Array =>
  new BinaryWriter().tag(HISTORY_FIELD, WireType.LengthDelimited).string(text).finish();

/** A StatusRequest. */
export const HISTORY_QUESTION = fieldWith('');

/** @returns null if the server has ignored the question */
export function historyReportIn({ _unknownFields: fields }: StatusResponse): HistoryReport | null {
  const [bytes] = fields?.[(HISTORY_FIELD << 3) | WireType.LengthDelimited] ?? [];
  return bytes === undefined ? null : (JSON.parse(new BinaryReader(bytes).string()) as HistoryReport);
}

/** Lets Status answer the question. Other methods stay as they are. */
export function withHistoryReport(method: Method, { reportHistory }: ServiceContext): Method {
  if (method.name !== 'Status' || method.type !== 'unary' || reportHistory === undefined) return method;
  return {
    ...method,
    handle: (request: Buffer, call: RpcCall) =>
      request.equals(HISTORY_QUESTION)
        ? reportHistory().then((report) => frameOf(fieldWith(JSON.stringify(report))))
        : method.handle(request, call),
  };
}
