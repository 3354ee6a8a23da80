/** The intended differences from etcd. The test fails if one of them is no longer true. */
import { get, v3 } from './calls.ts';
import type { Answer, Call } from './client.ts';

export interface Difference {
  readonly why: string;
  readonly calls: readonly Call[];
  /** Turns etcd's answer into that of EdgeStore. */
  readonly change: (ofEtcd: Answer) => Partial<Answer>;
}

const asJson = ({ headers }: Answer): Partial<Answer> => ({
  headers: { ...headers, 'content-type': 'application/json' },
});
const withStatus = (status: number) => (): Partial<Answer> => ({ status });

export const differences: readonly Difference[] = [
  {
    why: '/health says that its answer is JSON',
    calls: [get('/health'), get('/health?serializable=true'), get('/health?exclude=NOSPACE')],
    change: (answer) => ({ ...answer, ...asJson(answer) }),
  },
  {
    why: '/version also has the version of EdgeStore',
    calls: [get('/version')],
    change: (answer) => ({ ...answer, lines: [{ ...(answer.lines[0] as object), edgestore: 'string' }] }),
  },
  {
    why: '/readyz also checks the disk and the certificates',
    calls: [
      get('/readyz?verbose&exclude=data_corruption&exclude=serializable_read&exclude=linearizable_read'),
    ],
    change: (answer) => ({
      ...answer,
      lines: [answer.lines[0], '[+]disk_space ok', '[+]certificates ok', '[+]withdrawal ok', 'ok'],
    }),
  },
  {
    why: 'HEAD is permitted like GET, for load balancers',
    calls: ['/version', '/health', '/livez', '/readyz'].map((path) => get(path, 'HEAD')),
    change: withStatus(200),
  },
  {
    why: 'base64 may have line breaks anywhere, and incomplete padding',
    calls: ['YQ==\n', 'YQ='].map((key) => v3('kv/range', { key })),
    change: withStatus(200),
  },
  {
    why: 'an invalid request in a stream is an error, where etcd ends the stream without a word',
    calls: [v3('lease/keepalive', { ID: 'x' })],
    change: withStatus(400),
  },
  {
    why: 'paths are not decoded, and /v3 is not redirected',
    calls: [v3('kv/%72ange', { key: 'YQ==' }), get('/v3')],
    change: withStatus(404),
  },
];
