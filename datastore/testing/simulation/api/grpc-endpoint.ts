/** Sends the requests of simulated clients through the real API: HTTP/2, gRPC, codecs and services. */
import * as pb from '../../../api/generated/etcdserverpb/rpc.ts';
import type { MessageCodec } from '../../../api/services/rpc.ts';
import type { WatchOutput } from '../../../kv/watch/types.ts';
import type { ClientConnection } from './connection.ts';
import type { ClientEndpoint, EndpointWatch } from './endpoint.ts';
import * as messages from './messages.ts';

export function grpcEndpoint(connection: ClientConnection): ClientEndpoint {
  const method =
    <In, Out>(name: string, input: MessageCodec<In>, output: MessageCodec<Out>) =>
    (request: In): Promise<Out> =>
      new Promise((resolve, reject) => {
        let response: Out;
        const call = connection.open(name, {
          message: (bytes) => void (response = output.decode(bytes)),
          end: (error) => (error === null ? resolve(response) : reject(error)),
        });
        call.send(input.encode(request).finish(), true);
      });
  const range = method('KV/Range', pb.RangeRequest, pb.RangeResponse);
  const put = method('KV/Put', pb.PutRequest, pb.PutResponse);
  const deleteRange = method('KV/DeleteRange', pb.DeleteRangeRequest, pb.DeleteRangeResponse);
  const txn = method('KV/Txn', pb.TxnRequest, pb.TxnResponse);
  const compact = method('KV/Compact', pb.CompactionRequest, pb.CompactionResponse);
  const grant = method('Lease/LeaseGrant', pb.LeaseGrantRequest, pb.LeaseGrantResponse);
  const revoke = method('Lease/LeaseRevoke', pb.LeaseRevokeRequest, pb.LeaseRevokeResponse);
  const keepAlive = method('Lease/LeaseKeepAlive', pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse);
  const leaseOf = ({ ID, TTL }: { ID: bigint; TTL: bigint }) => ({ id: ID, ttl: Number(TTL) });
  return {
    kv: {
      read: (request) => range(messages.toRange(request)).then(messages.fromRange),
      put: (request) => put(messages.toPut(request)).then(messages.fromPut),
      deleteRange: (request) => deleteRange(messages.toDelete(request)).then(messages.fromDelete),
      txn: (request) => txn(messages.toTxn(request)).then(messages.fromTxn),
      compact: async (revision, physical) => ({
        revision: messages.revisionOf(await compact({ revision: BigInt(revision), physical })),
      }),
    },
    leases: {
      async grant(id, ttl) {
        const response = await grant({ ID: id, TTL: BigInt(ttl) });
        return { ...leaseOf(response), revision: messages.revisionOf(response) };
      },
      revoke: async (id) => messages.revisionOf(await revoke({ ID: id })),
      keepAlive: (id) => keepAlive({ ID: id }).then(leaseOf),
    },
    watch: (output) => openWatch(connection, output),
  };
}

function openWatch(connection: ClientConnection, output: WatchOutput): EndpointWatch {
  const call = connection.open('Watch/Watch', {
    message: (bytes) => output.send(messages.fromWatch(pb.WatchResponse.decode(bytes))),
    end: () => output.end(),
    whenReading: (fn) => (output.bufferedBytes > 0 ? output.onDrain(fn) : fn()),
  });
  const send = (request: pb.WatchRequest['request_union']): void =>
    call.send(pb.WatchRequest.encode({ request_union: request }).finish(), false);
  return {
    create: (request) => send({ $case: 'create_request', value: messages.toWatch(request) }),
    requestProgress: () => send({ $case: 'progress_request', value: {} }),
    close: () => call.cancel(),
  };
}
