/** Sends requests to a gateway, and reduces the answers to what etcd and EdgeStore must have in common. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { WebSocket } from 'ws';

export interface Call {
  readonly path: string;
  /** A text is sent as it is. */
  readonly body?: unknown;
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Of a stream that does not end: how many lines are read. */
  readonly lines?: number;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly lines: readonly unknown[];
}

const HEADERS = /^(content-type|allow|location|www-authenticate|access-control-.*|grpc-metadata-.*)$/;
/** Fields that differ between any two servers. Only their presence and type count. */
const OWN_FIELDS =
  /^(cluster_id|member_id|leader|token|hash|dbSize|dbSizeInUse|raftIndex|raftAppliedIndex|edgestore)$/;
/** Errors of the JSON parsers, whose words differ. */
const SYNTAX_ERROR = /^(proto:|invalid character|unexpected EOF|malformed JSON)/;

export const textOf = (body: unknown): string => (typeof body === 'string' ? body : JSON.stringify(body));

function comparable(line: string): unknown {
  if (!line.startsWith('{')) return line;
  return JSON.parse(line, function (this: Record<string, unknown>, name, value: unknown) {
    if (OWN_FIELDS.test(name) && typeof value !== 'object') return typeof value;
    if (name === 'message' && SYNTAX_ERROR.test(String(value))) return 'syntax error';
    // The time that a lease has left, and what a member has been given by its flags.
    if (name === 'TTL' && 'grantedTTL' in this) return Number(value) > 0;
    if ('peerURLs' in this && name !== 'name') return typeof value;
    return value;
  });
}

/** @returns the lines as they have arrived */
export async function rawAnswer(endpoint: string, call: Call): Promise<Answer & { lines: string[] }> {
  const { path, body, method = 'POST', headers = {}, lines: wanted = Infinity } = call;
  const sent = request(endpoint, {
    path,
    method,
    headers,
    agent: false,
    signal: AbortSignal.timeout(20_000),
  });
  sent.on('error', () => {}).end(body === undefined ? undefined : textOf(body));
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) {
    text += String(chunk);
    if (text.split('\n').length > wanted) break;
  }
  return {
    status: response.statusCode!,
    headers: Object.fromEntries(Object.entries(response.headers).filter(([name]) => HEADERS.test(name))),
    lines: text.split('\n').filter(Boolean).slice(0, wanted),
  };
}

export async function answerOf(endpoint: string, call: Call): Promise<Answer> {
  const answer = await rawAnswer(endpoint, call);
  return { ...answer, lines: answer.lines.map(comparable) };
}

export interface Conversation {
  readonly path: string;
  /** Each message, with the number of answers to wait for. */
  readonly steps: readonly (readonly [message: unknown, answers: number])[];
  readonly protocols?: readonly string[];
  readonly headers?: Readonly<Record<string, string>>;
}

/** @returns the chosen subprotocol, and then the messages */
export async function converse(endpoint: string, conversation: Conversation): Promise<unknown[]> {
  const { path, steps, protocols = [], headers = {} } = conversation;
  const socket = new WebSocket(endpoint.replace('http', 'ws') + path, [...protocols], { headers });
  const messages: unknown[] = [];
  socket.on('message', (data: Buffer, isBinary) => messages.push(isBinary ? data : comparable(String(data))));
  const signal = AbortSignal.timeout(20_000);
  try {
    await once(socket, 'open', { signal });
    let expected = 0;
    for (const [message, answers] of steps) {
      if (message !== null) socket.send(Buffer.isBuffer(message) ? message : textOf(message));
      for (expected += answers; messages.length < expected;) await once(socket, 'message', { signal });
    }
    return [socket.protocol, ...messages];
  } finally {
    socket.terminate();
  }
}
