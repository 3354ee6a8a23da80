/** Leases of Kubernetes as kube-apiserver stores them. */
import { concatBytes, Writer } from '../base/bytes.ts';

const integer = (field: number, value: number): Uint8Array =>
  new Writer()
    .u8(field * 8)
    .varuint(value)
    .take();

const nested = (field: number, ...parts: readonly (Uint8Array | string)[]): Uint8Array =>
  new Writer()
    .u8(field * 8 + 2)
    .bytes(concatBytes(parts.map((part) => Buffer.from(part))))
    .take();

const time = (field: number, ms: number): Uint8Array =>
  nested(field, integer(1, Math.floor(ms / 1_000)), integer(2, Math.floor((ms % 1_000) * 1_000) * 1_000));

export interface LeaseFields {
  readonly name: string;
  readonly durationS: number;
  readonly renewedMs: number;
  /** Only the Leases of leaders have it. */
  readonly acquiredMs?: number;
  readonly annotation?: string;
}

export function leaseObject({ name, durationS, renewedMs, acquiredMs, annotation }: LeaseFields): Uint8Array {
  const annotations = annotation === undefined ? '' : nested(12, nested(1, 'note'), nested(2, annotation));
  const metadata = nested(
    1,
    nested(1, name),
    nested(3, 'kube-node-lease'),
    nested(5, `uid of ${name}`),
    annotations,
  );
  const acquired = acquiredMs === undefined ? '' : time(3, acquiredMs);
  const spec = nested(2, nested(1, name), integer(2, durationS), acquired, time(4, renewedMs));
  const type = nested(1, nested(1, 'coordination.k8s.io/v1'), nested(2, 'Lease'));
  return concatBytes([Buffer.from('k8s\0'), type, nested(2, metadata, spec)]);
}
