/** `edgestore member`: the commands of `etcdctl member`, and those that only EdgeStore has. */
import { parseArgs } from 'node:util';
import {
  MemberAddRequest,
  MemberAddResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
} from '../api/generated/etcdserverpb/rpc.ts';
import { printable, shellAssignment } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import { callMethod } from './client.ts';
import { flagNames, helpFlag, helpOf, outputFlag, subcommandOf, usage } from './flags.ts';
import { textTable } from './table.ts';
import {
  adminTokenFlag,
  endpointsFlags,
  requestAdmin,
  respondingTarget,
  type AdminTarget,
} from './target.ts';

const flags = {
  'peer-urls': {
    type: 'string',
    value: 'URL,...',
    default: '',
    help: 'Peer URLs of the member.',
  },
  ...endpointsFlags,
  ...adminTokenFlag,
  timeout: { type: 'string', value: 'SECONDS', default: '90', help: 'Time that the replica has to respond.' },
  ...outputFlag,
  ...helpFlag,
} as const;

const TARGET = [...flagNames(endpointsFlags), 'admin-token-file', 'timeout'] as const;

export const memberUsage = usage(
  'edgestore member COMMAND [flags]',
  [
    'Lists and changes the members of the cluster, at the first of the endpoints that responds.',
    `
      Every change except force-remove needs the consent of a majority of the members. Reads and writes
      never wait for it.`,
  ],
  flags,
  {
    list: {
      summary: 'List the members.',
      flags: [...TARGET, 'output'],
    },
    add: {
      words: 'NAME --peer-urls URL',
      summary: 'Add a member, and print the settings with which to start its replica.',
      flags: [...TARGET, 'peer-urls'],
    },
    update: {
      words: 'ID --peer-urls URL',
      summary: 'Change the peer URLs of a member.',
      flags: [...TARGET, 'peer-urls', 'output'],
    },
    remove: {
      words: 'ID',
      summary: 'Remove a member for good. If its replica runs, it is drained first.',
      description: [
        `
          If it is out of reach, the writes that only it holds are lost. "member evict" keeps them.`,
      ],
      flags: [...TARGET, 'output'],
    },
    evict: {
      words: 'ID',
      summary: 'Remove a member that is away. It keeps its slot, and can join again.',
      flags: [...TARGET, 'output'],
    },
    'force-remove': {
      words: 'ID...',
      summary: 'Remove members without the consent of a majority.',
      description: [
        `
          Use this only if the disks of these members are lost for good and no majority is left. Writes that
          only they held are lost. If the members are still running and have removed this part, too, the
          cluster has split in two: repeat the command at the part to keep, and the others join it again.`,
      ],
      flags: [...TARGET, 'output'],
    },
  },
);

interface MemberList {
  /** Of the configuration. */
  readonly number: number;
  readonly members: readonly {
    readonly id: string;
    readonly name: string;
    readonly slot: number;
    readonly log: string | null;
    readonly standing: string;
    readonly peerURLs: readonly string[];
    readonly connected: boolean;
  }[];
}

function memberTable({ number, members }: MemberList): string {
  const rows = members.map(({ id, name, slot, log, standing, connected, peerURLs }) => [
    id,
    name,
    String(slot),
    log ?? '',
    standing,
    connected ? 'yes' : 'no',
    peerURLs.join(','),
  ]);
  const header = ['ID', 'NAME', 'SLOT', 'LOG', 'STANDING', 'CONNECTED', 'PEER URLS'];
  return `${textTable(header, rows)}\nconfiguration ${number}`;
}

function parseMemberId(text = ''): bigint {
  if (!/^[0-9a-f]{1,16}$/i.test(text))
    throw new ConfigError(
      `"${text}" is not a member ID: "edgestore member list" shows the IDs, which are hexadecimal`,
    );
  return BigInt(`0x${text}`);
}

type MethodArguments<Request, Response> = Parameters<typeof callMethod<Request, Response>>;

async function callCluster<Request, Response>(
  { endpoint, credentials, timeoutMs }: AdminTarget,
  method: string,
  requestCodec: MethodArguments<Request, Response>[3],
  responseCodec: MethodArguments<Request, Response>[4],
  request: Request,
): Promise<Response> {
  const path = `/etcdserverpb.Cluster/${method}`;
  try {
    return await callMethod(endpoint, credentials, path, requestCodec, responseCodec, request, timeoutMs);
  } catch (error) {
    throw new ConfigError(error instanceof Error ? error.message : String(error));
  }
}

async function addMember(target: AdminTarget, name: string, peerURLs: readonly string[]): Promise<string> {
  if (name === '' || /[,=]/.test(name) || printable(name) !== name)
    throw new ConfigError(
      `"${name}" cannot be a name in --initial-cluster: it is empty, or has ",", "=" or a control character`,
    );
  const request = MemberAddRequest.fromPartial({ peerURLs: [...peerURLs] });
  const { member: added, members } = await callCluster(
    target,
    'MemberAdd',
    MemberAddRequest,
    MemberAddResponse,
    request,
  );
  const cluster = members
    .flatMap((m) => m.peerURLs.map((url) => `${m.ID === added?.ID ? name : m.name}=${url}`))
    .join(',');
  const settings = Object.entries({
    ETCD_NAME: name,
    ETCD_INITIAL_CLUSTER: cluster,
    ETCD_INITIAL_ADVERTISE_PEER_URLS: peerURLs.join(','),
    ETCD_INITIAL_CLUSTER_STATE: 'existing',
  }).map(([variable, value]) => shellAssignment(variable, printable(value)));
  return `Member ${(added?.ID ?? 0n).toString(16)} added\n\n${settings.join('\n')}`;
}

/** @returns the exit code @throws ConfigError */
export async function member(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options: flags });
  const [command, ...operands] = positionals;
  if (values.help || command === undefined) {
    print(helpOf(memberUsage, command));
    return values.help ? 0 : 1;
  }
  subcommandOf(memberUsage, command);
  if (values.output !== 'table' && values.output !== 'json')
    throw new ConfigError(`-o must be table or json, not ${values.output}`);
  if (command === 'add' && values.output === 'json')
    throw new ConfigError('"member add" prints settings for a shell, and has no -o json');
  const target = await respondingTarget(values, environment);
  const peerURLs = values['peer-urls']
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
  switch (command) {
    case 'list':
      break;
    case 'add': {
      const [name] = operands;
      if (name === undefined || peerURLs.length === 0)
        throw new ConfigError('usage: edgestore member add NAME --peer-urls URL,...');
      print(await addMember(target, name, peerURLs));
      return 0;
    }
    case 'update': {
      const request = MemberUpdateRequest.fromPartial({ ID: parseMemberId(operands[0]), peerURLs });
      await callCluster(target, 'MemberUpdate', MemberUpdateRequest, MemberUpdateResponse, request);
      break;
    }
    case 'remove': {
      const request = MemberRemoveRequest.fromPartial({ ID: parseMemberId(operands[0]) });
      await callCluster(target, 'MemberRemove', MemberRemoveRequest, MemberRemoveResponse, request);
      break;
    }
    case 'evict':
      await requestAdmin(
        target,
        'POST',
        `/admin/members/evict?id=${parseMemberId(operands[0]).toString(16)}`,
      );
      break;
    case 'force-remove': {
      if (operands.length === 0) throw new ConfigError('usage: edgestore member force-remove ID...');
      const ids = operands.map((id) => `id=${parseMemberId(id).toString(16)}`);
      await requestAdmin(target, 'POST', `/admin/members/force-remove?${ids.join('&')}`);
      break;
    }
  }
  const list = await requestAdmin<MemberList>(target, 'GET', '/admin/members');
  print(values.output === 'json' ? JSON.stringify(list, null, 2) : memberTable(list));
  return 0;
}
