/** The status of a call. The only place where errors are mapped to gRPC. */
import { Code, EtcdError, errDamaged } from '../../base/errors.ts';
import { DamagedError } from '../../disk/journal/errors.ts';

export interface GrpcStatus {
  readonly code: Code;
  readonly message: string;
}

export const okStatus: GrpcStatus = { code: Code.OK, message: '' };
/** The client cancelled the call or its connection was lost. */
export const cancelledStatus: GrpcStatus = { code: Code.CANCELLED, message: 'context canceled' };
export const deadlineStatus: GrpcStatus = {
  code: Code.DEADLINE_EXCEEDED,
  message: 'context deadline exceeded',
};

/** An `EtcdError` is returned as it is. Any other error is a bug and becomes UNKNOWN, as in etcd. */
export function statusOf(error: unknown): GrpcStatus {
  if (error instanceof EtcdError) return error;
  if (error instanceof DamagedError) return errDamaged();
  return { code: Code.UNKNOWN, message: error instanceof Error ? error.message : String(error) };
}

const plain = /^[\x20-\x24\x26-\x7e]*$/;

/** Percent-encodes `grpc-message`: all bytes except printable ASCII, and `%`. */
export function encodeMessage(message: string): string {
  if (plain.test(message)) return message;
  let encoded = '';
  for (const byte of Buffer.from(message)) {
    const literal = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += literal ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}

const units: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** Parses `grpc-timeout`; null if it is malformed. */
export function parseTimeoutMs(value: string): number | null {
  const match = /^(\d{1,8})([HMSmun])$/.exec(value);
  return match === null ? null : Number(match[1]) * units[match[2]!]!;
}
