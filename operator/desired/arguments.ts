/**
 * The command line of the replicas. It is the same for all pods of a StatefulSet; differences come from
 * environment variables such as the pod's name. Flags that the first versions of EdgeStore do not know are
 * set in `environment` of stateful-set.ts.
 */
import { quantityBytes } from '../../datastore/base/quantity.ts';
import { FLUSH_SHARE } from '../limits.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import {
  CLIENT_PORT,
  METRICS_PORT,
  PEER_PORT,
  clientScheme,
  peerScheme,
  peerUrl,
  podHost,
  podName,
} from './names.ts';
import { withoutQuorumOf, type LiveGroup } from './quorum.ts';
import { witnessParts } from './witness.ts';

const POD = '$(POD_NAME)';

function tlsArgs({ spec: { tls } }: EdgeStore): string[] {
  const pair = (port: 'client' | 'peer', prefix: string): string[] => [
    `--${prefix}cert-file=/etc/edgestore/${port}/tls.crt`,
    `--${prefix}key-file=/etc/edgestore/${port}/tls.key`,
  ];
  return [
    ...(tls.client.source === 'None' ? [] : pair('client', '')),
    // Only with clientCertAuth: as in etcd, --trusted-ca-file alone already makes client certificates
    // mandatory.
    ...(tls.client.clientCertAuth
      ? ['--trusted-ca-file=/etc/edgestore/client/ca.crt', '--client-cert-auth']
      : []),
    ...(tls.peer.source === 'None'
      ? []
      : [
          ...pair('peer', 'peer-'),
          '--peer-trusted-ca-file=/etc/edgestore/peer/ca.crt',
          '--peer-client-cert-auth',
        ]),
  ];
}

/** The largest default quota. */
const QUOTA_BYTES_MAX = 2 ** 31;
/** The files of a replica take up to this many times the size of its state. */
const FILES_PER_STATE = 3;

/** The quota, by default as much as the volume can hold. */
export const quotaBytes = ({ spec: { quota, storage } }: EdgeStore): number =>
  quota === undefined
    ? Math.min(QUOTA_BYTES_MAX, Math.floor(quantityBytes(storage.size) / FILES_PER_STATE))
    : quantityBytes(quota);

/**
 * @param keepsQuota whether replicas without `spec.quota` keep the default of `edgestore serve`
 * @param host the address to listen on
 * @param liveGroup see `withoutQuorumOf`
 */
export function replicaArguments(
  store: EdgeStore,
  domain: string,
  home: string,
  token: string,
  keepsQuota = false,
  host = '0.0.0.0',
  liveGroup?: LiveGroup,
): string[] {
  const {
    spec,
    metadata: { name },
  } = store;
  const client = clientScheme(store);
  const url = peerUrl(store, POD, domain);
  const createsCluster = spec.federation === undefined || spec.federation.founder;
  const countsByOne = withoutQuorumOf(store, liveGroup) === 'stop' && spec.federation === undefined;
  return [
    `--name=${POD}`,
    `--data-dir=${home}/data`,
    `--listen-client-urls=${client}://${host}:${CLIENT_PORT}`,
    `--advertise-client-urls=${client}://${podHost(store, POD, domain)}:${CLIENT_PORT}`,
    `--listen-peer-urls=${peerScheme(store)}://${host}:${PEER_PORT}`,
    `--initial-advertise-peer-urls=${url}`,
    `--listen-metrics-urls=http://${host}:${METRICS_PORT}`,
    // Adds the latency histogram that the alert GRPCRequestsSlow needs.
    '--metrics=extensive',
    // Some members that a joining replica can contact, and the replica itself.
    `--initial-cluster=$(CLUSTER_PEERS),${POD}=${url}`,
    '--initial-cluster-state=$(CLUSTER_STATE)',
    `--initial-cluster-token=${token}`,
    // Prevents the creation of a second cluster by a replica that started with an outdated CLUSTER_STATE.
    ...(createsCluster ? [`--founder=${podName(name, 0)}`] : []),
    ...(countsByOne ? [] : ['--strided-revisions']),
    `--slot-base=${spec.slotBase}`,
    `--flush-timeout=${Math.floor(spec.terminationGracePeriodSeconds * FLUSH_SHARE)}s`,
    // Not a variable: an image without groups must refuse to start, not serve alone behind the group's Service.
    ...(spec.group === undefined ? [] : [`--group=${spec.group}`]),
    ...witnessParts(spec).args,
    ...tlsArgs(store),
    `--auto-compaction-mode=${spec.compaction.mode}`,
    `--auto-compaction-retention=${spec.compaction.retention}`,
    ...(spec.writeAcks === 1 ? [] : [`--write-acks=${spec.writeAcks}`]),
    ...(spec.quota === undefined && keepsQuota ? [] : [`--quota-backend-bytes=${quotaBytes(store)}`]),
    ...(spec.evictAfter === undefined ? [] : [`--evict-after=${spec.evictAfter}`]),
    ...(spec.maxConnectionAge === undefined ? [] : [`--max-connection-age=${spec.maxConnectionAge}`]),
    ...(spec.localKeys === undefined || spec.localKeys.length === 0
      ? []
      : [`--local-keys=${spec.localKeys.join(',')}`]),
    ...(spec.logLevel === 'info' ? [] : [`--log-level=${spec.logLevel}`]),
    ...(spec.extraArgs ?? []),
  ];
}
