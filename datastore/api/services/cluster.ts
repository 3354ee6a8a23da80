/** The Cluster service. As in etcd, its response headers have no revision. */
import { errMemberBadURLs, errTooLong } from '../../base/errors.ts';
import { limits } from '../../base/limits.ts';
import { type ServiceContext, headerOf } from '../context.ts';
import * as pb from '../generated/etcdserverpb/rpc.ts';
import type { Method, RpcCall } from '../grpc/types.ts';
import type { ListedMember } from '../../store/members.ts';
import { unary } from './rpc.ts';

const service = 'etcdserverpb.Cluster';

export function clusterService(context: ServiceContext): Method[] {
  const { cluster } = context;
  const list = (members: readonly ListedMember[]) => ({
    header: headerOf(context, 0),
    members: members.map(memberMessage),
  });
  return [
    unary(
      service,
      'MemberAdd',
      pb.MemberAddRequest,
      pb.MemberAddResponse,
      async ({ peerURLs, isLearner }) => {
        checkUrls(peerURLs);
        const { member, members } = await cluster.add(peerURLs, isLearner);
        return { ...list(members), member: memberMessage(member) };
      },
    ),
    unary(service, 'MemberRemove', pb.MemberRemoveRequest, pb.MemberRemoveResponse, async ({ ID }) =>
      list(await cluster.remove(ID)),
    ),
    unary(
      service,
      'MemberUpdate',
      pb.MemberUpdateRequest,
      pb.MemberUpdateResponse,
      async ({ ID, peerURLs }) => {
        checkUrls(peerURLs);
        return list(await cluster.update(ID, peerURLs));
      },
    ),
    unary(service, 'MemberList', pb.MemberListRequest, pb.MemberListResponse, async (request, call) => {
      const members = await cluster.members(request.linearizable);
      return list(isGrpc(call) ? members : members.map(forGateway));
    }),
    unary(service, 'MemberPromote', pb.MemberPromoteRequest, pb.MemberPromoteResponse, async ({ ID }) =>
      list(await cluster.promote(ID)),
    ),
  ];
}

const isGrpc = ({ metadata }: RpcCall): boolean => metadata['content-type'] !== undefined;

/** Clients of the gateway, such as Patroni, use every client URL in the list, even that of a learner. */
const forGateway = (member: ListedMember): ListedMember =>
  member.isLearner ? { ...member, clientURLs: [], isLearner: false } : member;

function memberMessage(member: ListedMember) {
  return {
    ID: member.id,
    name: member.name,
    peerURLs: [...member.peerURLs],
    clientURLs: [...member.clientURLs],
    isLearner: member.isLearner,
  };
}

/**
 * As etcd (NewURLs in client/pkg/types): at least one URL, each http(s) or unix(s), with an address and no
 * path. etcd does not limit their size.
 */
function checkUrls(urls: readonly string[]): void {
  if (Buffer.byteLength(urls.join()) > limits.peer_urls_bytes)
    throw errTooLong('list of peer URLs', `${limits.peer_urls_bytes} bytes`);
  const valid = (url: string) => /^unixs?:\/\/.+$/.test(url) || /^https?:\/\/[^/\s]+:\d+$/.test(url.trim());
  if (urls.length === 0 || !urls.every(valid)) throw errMemberBadURLs();
}
