/** What all services share. */
import type { Backend } from './backend.ts';
import { HeaderWriter } from './codec/response-header.ts';

/** The versions that clients are told. */
export interface Versions {
  /**
   * The etcd version whose API is implemented: `3.7.3`. From 3.5.13 on, kube-apiserver uses progress
   * requests.
   */
  readonly etcd: string;
  /** The cluster version: `3.7.0`. */
  readonly cluster: string;
  /** The version of EdgeStore. */
  readonly edgestore: string;
}

export interface ServiceContext extends Backend {
  readonly versions: Versions;
  /** etcd: --max-request-bytes. */
  readonly requestBytesMax: number;
  /**
   * Largest gRPC message of a request. Watch responses above this size are split if the client asked for it.
   */
  readonly messageBytesMax: number;
  readonly header: HeaderWriter;
}

/** How much larger than --max-request-bytes a gRPC message may be (etcd: grpcOverheadBytes). */
const grpcOverheadBytes = 512 * 1_024;

/** There are no terms outside a group. 2 is the term of a new etcd cluster after its first election. */
export const termOf = ({ group }: Pick<Backend, 'group'>): number => group?.term ?? 2;

export function serviceContext(
  backend: Backend,
  versions: Versions,
  requestBytesMax: number,
): ServiceContext {
  return {
    ...backend,
    versions,
    requestBytesMax,
    messageBytesMax: requestBytesMax + grpcOverheadBytes,
    header: new HeaderWriter(backend.cluster.clusterId, backend.cluster.memberId, () => termOf(backend)),
  };
}

/** A ResponseHeader for the generated codecs. Revision 0 is omitted. */
export function headerOf(backend: Pick<Backend, 'cluster' | 'group'>, revision: number) {
  const { cluster } = backend;
  return {
    cluster_id: cluster.clusterId,
    member_id: cluster.memberId,
    revision: BigInt(revision),
    raft_term: BigInt(termOf(backend)),
  };
}
