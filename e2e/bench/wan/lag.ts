/**
 * Measures the time from before a put is sent until its event reaches a watcher at another site. The writer,
 * the watchers and the proxies are separate processes, which share the monotonic clock. As a control, the
 * same timestamps of every fifth put are also sent over plain sockets, through a proxy with the same delay.
 * That shows what the machine and the measurement add.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { LOOPBACK } from '../../support/ports.ts';
import { Puts, watch } from '../calls.ts';
import type { Links } from './links.ts';

/** Percentiles in milliseconds. */
export interface Percentiles {
  readonly p50Ms: number;
  readonly p90Ms: number;
  readonly p99Ms: number;
  readonly count: number;
}

export interface Lag extends Percentiles {
  readonly ratePerSecond: number;
  /** The same for the control messages. */
  readonly control: Percentiles;
  /** The delay of a timer in an idle process, which shows what the machine adds to each hop. */
  readonly idleP99Ms: number;
  readonly idleMaxMs: number;
}

type Task =
  | {
      readonly role: 'write';
      readonly endpoint: string;
      readonly control: number;
      readonly ratePerSecond: number;
      readonly seconds: number;
    }
  | { readonly role: 'watch'; readonly endpoints: readonly string[] };
interface WriteResult {
  readonly answered: number;
  readonly tookSeconds: number;
}
interface WatchResult {
  readonly events: readonly number[];
  readonly control: readonly number[];
}

/** Earlier writes do not count, because code is still being compiled. */
const WARM_MS = 10_000;
/** The time to wait for the last events. */
const DRAIN_MS = 2_000;
const VALUE_BYTES = 256;
const KEYS = 1_000;
/** Every fifth put is also sent as a control message, which is about as many as replicas exchange. */
const CONTROL_EVERY = 5;
/** The text before a timestamp, and the number of characters of the timestamp. */
const MARK = 'lag#';
const STAMP_CHARS = 20;

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const stamp = (ms: number): string => `${MARK}${ms.toFixed(3).padStart(STAMP_CHARS)}`;

/**
 * Calls `seen` with each timestamp in `bytes`.
 * @returns where an incomplete timestamp starts, or the length of `bytes`
 */
function readTimestamps(bytes: Buffer, seen: (ms: number) => void): number {
  for (let at = bytes.indexOf(MARK); at >= 0; at = bytes.indexOf(MARK, at + 1)) {
    const end = at + MARK.length + STAMP_CHARS;
    if (end > bytes.length) return at;
    seen(Number(bytes.toString('latin1', at + MARK.length, end)));
  }
  return bytes.length;
}

export function percentiles(values: readonly number[]): Percentiles {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
  return { p50Ms: at(0.5), p90Ms: at(0.9), p99Ms: at(0.99), count: sorted.length };
}

/** Writes at the first site at a steady rate, and watches at all others. */
export async function lag(
  endpoints: readonly string[],
  links: Links,
  ratePerSecond: number,
  seconds: number,
): Promise<Lag> {
  const children: ChildProcess[] = [];
  const begin = async <T>(task: Task): Promise<{ child: ChildProcess; ready: T }> => {
    const child = fork(fileURLToPath(import.meta.url), {
      env: { ...process.env, [TASK]: JSON.stringify(task) },
    });
    children.push(child);
    return { child, ready: await nextMessage<T>(child) };
  };
  const start = <T>(child: ChildProcess): Promise<T> => {
    const answer = nextMessage<T>(child);
    child.send('go');
    return answer;
  };
  try {
    const watchers = await begin<number>({ role: 'watch', endpoints: endpoints.slice(1) });
    const control = await links.delayed(watchers.ready);
    const writer = await begin({
      role: 'write',
      endpoint: endpoints[0] ?? '',
      control,
      ratePerSecond,
      seconds,
    });
    const idle = monitorEventLoopDelay({ resolution: 1 });
    idle.enable();
    const { answered, tookSeconds } = await start<WriteResult>(writer.child);
    idle.disable();
    const seen = await start<WatchResult>(watchers.child);
    return {
      ...percentiles(seen.events),
      ratePerSecond: answered / tookSeconds,
      control: percentiles(seen.control),
      idleP99Ms: idle.percentile(99) / 1e6,
      idleMaxMs: idle.max / 1e6,
    };
  } finally {
    for (const child of children) child.kill();
  }
}

/** Returns the next message. Rejects if the process ends before. */
function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const ended = (code: number | null): void =>
      reject(new Error(`a process of the lag measurement ended with exit code ${code}`));
    child.once('exit', ended);
    child.once('message', (message) => {
      child.off('exit', ended);
      resolve(message as T);
    });
  });
}

async function write(task: Extract<Task, { role: 'write' }>): Promise<() => Promise<WriteResult>> {
  let answered = 0;
  const puts = await Puts.open(task.endpoint, VALUE_BYTES, () => void answered++);
  const control = connect({ port: task.control, host: LOOPBACK, noDelay: true });
  await once(control, 'connect');
  return async () => {
    const started = nowMs();
    const countFrom = started + WARM_MS;
    const due = Math.round(task.ratePerSecond * (task.seconds + WARM_MS / 1_000));
    for (let sent = 0; sent < due;) {
      // Sends all puts that are due. So a late timer does not reduce the rate.
      const now = Math.min(due, Math.floor(((nowMs() - started) / 1_000) * task.ratePerSecond) + 1);
      for (; sent < now; sent++) {
        const at = nowMs();
        const text = stamp(at < countFrom ? 0 : at);
        puts.put(`lag/${String(sent % KEYS).padStart(4, '0')}`, text);
        if (sent % CONTROL_EVERY === 0) control.write(text.padEnd(VALUE_BYTES));
      }
      await sleep(1);
    }
    const tookSeconds = (nowMs() - started) / 1_000;
    await sleep(DRAIN_MS);
    return { answered, tookSeconds };
  };
}

/** @returns the port for control messages, and a function that returns what has been received */
async function watchAll(endpoints: readonly string[]): Promise<{ port: number; seen: () => WatchResult }> {
  const events: number[] = [];
  const control: number[] = [];
  const age =
    (list: number[]): ((sent: number) => void) =>
    (sent) => {
      if (sent > 0) list.push(nowMs() - sent);
    };
  const server = createServer({ noDelay: true }, (socket) => {
    let rest: Buffer = Buffer.alloc(0);
    socket.on('data', (chunk: Buffer) => {
      const bytes = Buffer.concat([rest, chunk]);
      rest = bytes.subarray(readTimestamps(bytes, age(control)));
    });
  });
  server.listen(0, LOOPBACK);
  await once(server, 'listening');
  await Promise.all(
    endpoints.map(
      (endpoint) =>
        new Promise<void>((resolve, reject) => {
          watch(endpoint, 'lag/', 'lag0', (message) => {
            readTimestamps(message, age(events));
            resolve();
          }).catch(reject);
        }),
    ),
  );
  return { port: (server.address() as AddressInfo).port, seen: () => ({ events, control }) };
}

const TASK = 'EDGESTORE_BENCH_LAG';

/** Runs in its own process: prepares the task, reports that it is ready, and starts it on request. */
async function work(task: Task, respond: (message: unknown) => void): Promise<void> {
  if (task.role === 'write') {
    const go = await write(task);
    process.once('message', () => void go().then(respond));
    respond('ready');
  } else {
    const { port, seen } = await watchAll(task.endpoints);
    process.once('message', () => respond(seen()));
    respond(port);
  }
}

const given = process.env[TASK];
if (given !== undefined && process.send !== undefined)
  await work(JSON.parse(given) as Task, (message) => void process.send!(message));
