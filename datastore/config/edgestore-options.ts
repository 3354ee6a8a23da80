/**
 * Options that only EdgeStore has. The key of an entry is the field of `Settings` that holds the value. To
 * add an option, add an entry; checks that concern two or more options are in settings.ts.
 */
import { groupLimits } from '../base/group-limits.ts';
import { limits } from '../base/limits.ts';
import { nonNegativeDuration } from './durations.ts';
import { fleetOptions } from './fleet-options.ts';
import { grouped } from './option.ts';
import { peerBandwidths } from './peer-bandwidth.ts';
import {
  boolean,
  dnsServers,
  file,
  goInteger,
  groupName,
  integer,
  keyPrefix,
  keyPrefixes,
  listenUrls,
  oneOf,
  refined,
  remotePeerUrls,
  slot,
  text,
} from './value-types.ts';
import { witnessOptions } from './witness-options.ts';

export const edgestoreOptions = {
  ...grouped('Peer security', {
    peerSecretFile: {
      name: 'peer-secret-file',
      type: file,
      default: '',
      help: `
        Path to a file with a secret that all replicas share, at least 32 characters. Replicas prove to each
        other that they know it; it is never sent. Secrets in further lines are accepted, too, so that the
        secret can be replaced. Lines that begin with # are comments. Not needed with mutual TLS.`,
    },
    peerInsecure: {
      name: 'peer-insecure',
      type: boolean,
      default: 'false',
      help: `
        Accept peers that do not prove that they are members. Everybody who reaches the peer port can then
        read, change and delete all data. Needed while a cluster without mutual TLS gets a secret.`,
    },
  }),

  ...grouped('Admin API', {
    /** Empty: the client URLs serve the whole admin API. */
    listenAdminUrls: {
      name: 'listen-admin-urls',
      type: listenUrls,
      default: '',
      help: `
        List of URLs to listen on for the admin API, which drains and removes replicas. The client URLs then
        serve its changes only to connections from 127.0.0.1. Default: the client URLs serve the admin API.`,
    },
    adminTokenFile: {
      name: 'admin-token-file',
      type: file,
      default: '',
      help: `
        Path to a file with a token that permits the use of the admin API. Without it, a client needs a
        certificate signed by --trusted-ca-file or a connection from 127.0.0.1. With it, a certificate does
        not suffice on --listen-admin-urls.`,
    },
  }),

  ...grouped('Replication', {
    founder: {
      name: 'founder',
      type: text,
      default: '',
      help: `
        Name of the replica that bootstraps a new cluster; the others join it. This allows all replicas to
        start with the same flags.`,
    },
    slotBase: {
      name: 'slot-base',
      type: integer({ max: limits.slots - 1 }),
      default: '0',
      help: 'First slot of this site. Each site of a cluster needs a range of slots of its own.',
    },
    /** `Settings.slot` is the slot that the replica uses. */
    requestedSlot: {
      name: 'slot',
      type: slot,
      default: '',
      help: `
        Slot of this replica, 0 to ${limits.slots - 1}. Default: --slot-base plus the number at the end of
        its name or, if there is none or that slot is taken, a free one. A data directory keeps its slot.`,
    },
    discoveryPeers: {
      name: 'discovery-peers',
      type: remotePeerUrls,
      default: '',
      help: `
        List of peer URLs at which to look for other replicas. A host name stands for all its current
        addresses, like that of a headless Service.`,
    },
    federationPeers: {
      name: 'federation-peers',
      type: remotePeerUrls,
      default: '',
      help: `
        List of peer URLs of replicas at other sites of the same cluster. Host names are treated as in
        --discovery-peers.`,
    },
    /** Empty: the system's resolver. */
    dnsServers: {
      name: 'dns-servers',
      type: dnsServers,
      default: '',
      help: "List of DNS servers (IP or IP:port) to use instead of the system's resolver.",
    },
    localKeys: {
      name: 'local-keys',
      type: keyPrefixes,
      default: '',
      help: 'List of key prefixes that are not replicated: each replica has its own values for these keys.',
    },
    peerBandwidths: {
      name: 'peer-bandwidth',
      type: peerBandwidths,
      default: '',
      help: `
        Bytes per second that the link to a peer may carry in each direction, for metered or very slow links:
        16k for all peers, or a list like paris-*=16k,ship=2k for members with these names. Such a link is
        compressed, and heartbeats wait up to ${limits.metered_delay_ms / 1_000} s to be sent together. One
        side of a link is enough. Default: no limit.`,
    },
    peerCompression: {
      name: 'peer-compression',
      type: boolean,
      default: 'true',
      help: `
        Compress what is sent to peers, except Kubernetes' Secrets and the passwords and tokens of users. Turn
        it off if other values are secret from somebody who can both write keys and see the sizes of packets.
        One side of a link is enough to turn it off. Metered links are always compressed.`,
    },
    group: {
      name: 'group',
      type: groupName,
      default: '',
      help: `
        Name of this replica's group. Replicas with the same name that reach each other act as one etcd:
        revisions are equal, compare-and-swap, locks and leases are exact, and a watch resumes at any of them.
        For that to hold under all faults, add --without-quorum=stop.
        Group only replicas that are near each other, because each write waits for a second one. Default: the
        replica has a history of its own.`,
    },
    withoutQuorum: {
      name: 'without-quorum',
      type: oneOf('', 'stop', 'continue'),
      default: '',
      help: `
        What the members of a group do when they reach no majority. 'stop': they serve only serializable reads
        and watches, and the group is as safe as etcd. 'continue': each part goes on alone, and the writes are
        merged later. The group changes when all members say the same. Default: a group keeps its kind, and a
        new one continues unless --write-acks is above 1.`,
    },
    groupVoters: {
      name: 'group-voters',
      type: integer({ min: 0, max: groupLimits.voters_max }),
      default: '0',
      help: `
        How many members of a quorum group vote, at most. The others serve clients, but no write waits for
        them. 0 means ${groupLimits.voters}, or twice --write-acks minus 1 if that is more.`,
    },
    strictReconfigCheck: {
      name: 'strict-reconfig-check',
      type: boolean,
      default: 'true',
      help: `
        In a quorum group, refuse to add a member or to remove a running voter, unless the voters that have been
        connected for ${limits.steady_voter_ms / 1_000} s would be a quorum afterwards.`,
    },
    electionTimeoutMs: {
      name: 'election-timeout',
      type: goInteger({ min: -Number.MAX_SAFE_INTEGER }),
      default: '2000',
      help: `
        Milliseconds of silence after which the members of a group go on without one of them. Values below
        500 count as 500. It has no effect without --group.`,
    },
    linearizableReads: {
      name: 'linearizable-reads',
      type: oneOf('local', 'nearby', 'reachable'),
      default: 'nearby',
      help: `
        Other replicas whose acknowledged writes a linearizable read must see, so that clients can use several
        replicas: 'nearby' for connected replicas with a round-trip time of at most ${limits.nearby_ms} ms,
        'reachable' for all connected replicas, or 'local' for none. Such a read takes one round trip longer.
        When a replica stops responding, one read waits for up to ${limits.read_barrier_ms} ms.
        Compare-and-swap, locks and elections hold at one replica only, whatever the value.`,
    },
    orderedWrites: {
      name: 'ordered-writes',
      type: boolean,
      default: 'false',
      help: `
        Make writes wait like linearizable reads. Use this if a client writes the same keys through several
        replicas: otherwise, an earlier write through another replica may win.`,
    },
    clientDiscovery: {
      name: 'client-discovery',
      type: oneOf('self', 'all'),
      default: 'self',
      help: `
        Which replicas the member list offers to clients that discover endpoints, such as Patroni. 'self':
        only this one; the others are listed as learners, and in the JSON gateway without client URLs. 'all':
        every member, as in etcd; then two clients can hold the same lock at different replicas.`,
    },
    writeAcks: {
      name: 'write-acks',
      type: integer({ min: 1, max: limits.slots }),
      default: '1',
      help: `
        Number of replicas, including this one, that must durably hold a write before it is acknowledged. If
        too few replicas respond in time, the client gets an error, but the write is not undone. A quorum
        group needs no such flag, because its writes wait for a majority of the voters.`,
    },
    merge: {
      name: 'merge',
      type: refined(oneOf('field', 'off'), (merge) => merge === 'field'),
      default: 'field',
      help: `
        How concurrent changes to a Kubernetes object are resolved: 'field' merges them field by field; 'off'
        keeps only the later one. Must be the same on all replicas.`,
    },
    /** Empty: the built-in policy. */
    mergePolicyFile: {
      name: 'merge-policy',
      type: file,
      default: '',
      help: `
        Path to a merge policy (JSON or YAML), which says how each field of each kind is merged. Default: the
        built-in policy, shown in docs/merging.md. Must be the same on all replicas.`,
    },
    mergePrefix: {
      name: 'merge-prefix',
      type: keyPrefix,
      default: '/registry/',
      help: `
        Prefix of the keys that hold Kubernetes objects: kube-apiserver's --etcd-prefix and a slash. Other
        keys are not merged. Must be the same on all replicas.`,
    },
    /** 0: never. */
    evictAfterMs: {
      name: 'evict-after',
      type: nonNegativeDuration(60_000),
      default: '168h',
      help: `
        Evict a replica that has been away for this long, so that the others can discard data that they keep
        only for it. A majority of the members must agree. The replica can join again later. 0 disables
        eviction.`,
    },
    recoverFromPeers: {
      name: 'recover-from-peers',
      type: boolean,
      default: 'false',
      help: `
        If the data directory is damaged, join the cluster again without it, once a replica with data permits
        it. The damaged files are kept in a subdirectory, and writes that only they hold are salvaged as far
        as they can be read. Otherwise the replica refuses to start, or to read the damaged values.`,
    },
    quarantineRetentionMs: {
      name: 'quarantine-retention',
      type: nonNegativeDuration(60_000),
      default: '168h',
      help: `
        How long to keep data that the cluster no longer accepts, once all writes that only it held have been
        salvaged. It is removed earlier if the disk is full.`,
    },
    flushTimeoutMs: {
      name: 'flush-timeout',
      type: nonNegativeDuration(10),
      default: `${limits.flush_ms / 1_000}s`,
      help: `
        At shutdown, maximum time to wait until all connected replicas durably hold the writes of this one.`,
    },
    stridedRevisions: {
      name: 'strided-revisions',
      type: boolean,
      default: 'false',
      help: `
        Issue revisions that identify the replica even while it is the only member, instead of counting by
        one as etcd does. For a replica that others will join later.`,
    },
  }),

  ...grouped('Peer security', {
    tlsVerification: {
      name: 'tls-verification',
      type: oneOf('go', 'openssl'),
      default: 'go',
      help: `
        How the certificates of clients and peers are verified. 'openssl' is for a Node on which 'go' fails
        its self-test. It needs the root CA in the CA files, and does not limit the processor time that
        strangers' handshakes take.`,
    },
    strictHostNames: {
      name: 'strict-host-names',
      type: boolean,
      default: 'false',
      help: `
        As etcd does, accept a certificate for a host only if one of its subject alternative names is that
        host. Otherwise its common name may be the host, too, which is logged as a warning.`,
    },
  }),

  ...grouped('Limits', {
    memoryProfile: {
      name: 'memory-profile',
      type: oneOf('default', 'small'),
      default: 'default',
      help: `
        'small' is for devices with about 1 GB of memory. The requests and responses of clients may take a
        quarter as much memory, garbage is collected more often, and the default of --quota-backend-bytes is
        512 MiB.`,
    },
    maxKeyBytes: {
      name: 'max-key-bytes',
      type: integer({ min: 1, max: limits.request_bytes_max }),
      default: String(limits.key_bytes),
      help: `
        Maximum length of a key that a client may put. Longer keys that exist can still be read and deleted,
        and are replicated. With a higher limit, a single request can noticeably delay all others.`,
    },
    /** 0: no limit. */
    maxConnectionAgeMs: {
      name: 'max-connection-age',
      type: nonNegativeDuration(1_000),
      default: '0',
      help: `
        Age, give or take 10%, at which a client connection is closed gracefully (HTTP/2 GOAWAY), so that
        clients spread over replicas that were added later. Lease keepalives end at once with a retryable
        error. A connection with an open watch stays. 0 disables the limit.`,
    },
    maxConnectionAgeGraceMs: {
      name: 'max-connection-age-grace',
      type: nonNegativeDuration(10),
      default: '30s',
      help: 'Time that other calls on such a connection have to complete.',
    },
  }),

  ...witnessOptions,
  ...fleetOptions,
};
