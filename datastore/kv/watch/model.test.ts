import { describe, expect, test } from '@jest/globals';
import type { KeyChange } from '../keyspace/types.ts';
import { SimRandom } from '../../testing/sim-random.ts';
import { createWatchHub } from './hub.ts';
import { FakeHistory, FakeOutput, StepClock, watchOf } from './testing.ts';
import type { WatchCreate, WatchMessage, WatchStream } from './types.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 40);
const FIRST = Number(process.env['SEED'] ?? 1);

const keys = Array.from({ length: 12 }, (_, i) => `/${'abc'[i % 3]}/${'xyz'[i % 2]}${i}`);

interface ExpectedWatcher {
  readonly id: bigint;
  readonly request: WatchCreate;
  /** The first revision that it must receive. */
  readonly from: number;
  /** The part of history that has been compared with the received events. */
  position: number;
  over: boolean;
}

const nameOf = (change: KeyChange | undefined): string => `${change?.kv.key}@${change?.revision}`;

/** A client that compares every message with the whole history. */
class CheckingClient {
  readonly output = new FakeOutput();
  readonly watchers = new Map<bigint, ExpectedWatcher>();
  stream: WatchStream | null = null;
  events = 0;
  progress = 0;
  compacted = 0;
  #announced: { request: WatchCreate; from: number } | null = null;
  readonly #history: FakeHistory;

  constructor(history: FakeHistory) {
    this.#history = history;
    this.output.onMessage = (message) => this.#check(message);
  }

  create(request: WatchCreate): void {
    this.#announced = {
      request,
      from: request.startRevision > 0 ? request.startRevision : this.#history.visibleRevision + 1,
    };
    this.stream?.create(request);
    this.#announced = null;
  }

  /** The next change that the watcher must receive. */
  due(watcher: ExpectedWatcher): KeyChange | undefined {
    const all = this.#history.all;
    while (watcher.position < all.length) {
      const change = all[watcher.position] as KeyChange;
      if (change.revision > this.#history.visibleRevision) return undefined;
      if (change.revision >= watcher.from && wanted(watcher.request, change)) return change;
      watcher.position++;
    }
    return undefined;
  }

  #check(message: WatchMessage): void {
    switch (message.type) {
      case 'created': {
        const announced = this.#announced;
        if (announced === null) throw new Error('created without a request');
        expect(this.watchers.get(message.watchId)?.over ?? true).toBe(true);
        this.watchers.set(message.watchId, { id: message.watchId, ...announced, position: 0, over: false });
        return;
      }
      case 'events': {
        const watcher = this.#live(message.watchId);
        let last = 0;
        for (const change of message.changes) {
          if (this.due(watcher) !== change)
            throw new Error(`watcher ${watcher.id}: got ${nameOf(change)}, due ${nameOf(this.due(watcher))}`);
          watcher.position++;
          this.events++;
          last = change.revision;
        }
        if (this.due(watcher)?.revision === last) throw new Error(`revision ${last} was split`);
        if (message.revision < last) throw new Error('the header has a lower revision than the events');
        return;
      }
      case 'progress': {
        this.progress++;
        const watchers =
          message.watchId === -1n ? [...this.watchers.values()] : [this.#live(message.watchId)];
        for (const watcher of watchers) {
          const due = watcher.over ? undefined : this.due(watcher);
          if (due !== undefined && due.revision <= message.revision)
            throw new Error(`progress to ${message.revision} overtook ${due.kv.key}@${due.revision}`);
        }
        return;
      }
      case 'canceled': {
        // As in etcd, a compacted watcher keeps its id until the client cancels it, and is canceled again
        // then.
        const watcher =
          message.compactRevision === 0
            ? (this.watchers.get(message.watchId) as ExpectedWatcher)
            : this.#live(message.watchId);
        watcher.over = true;
        if (message.compactRevision === 0) return;
        this.compacted++;
        if (
          message.compactRevision !== this.#history.compactedRevision ||
          message.revision !== 0 ||
          message.reason !== ''
        )
          throw new Error('wrong message for a compacted watcher');
        if (watcher.from >= message.compactRevision)
          throw new Error('a watcher was canceled whose changes are not compacted');
        return;
      }
      case 'refused':
        throw new Error(`refused: ${message.reason}`);
    }
  }

  #live(id: bigint): ExpectedWatcher {
    const watcher = this.watchers.get(id);
    if (watcher === undefined || watcher.over)
      throw new Error(`message for watcher ${id}, which does not exist`);
    return watcher;
  }
}

function wanted(request: WatchCreate, change: KeyChange): boolean {
  if (change.type === 'put' ? request.noPut : request.noDelete) return false;
  const { start, end } = request.range;
  const key = change.kv.key;
  return end === undefined ? key === start : key >= start && (end === '\0' || key < end);
}

function play(seed: number): { events: number; progress: number; compacted: number; slow: number } {
  const random = new SimRandom(seed);
  const history = new FakeHistory();
  const clock = new StepClock();
  clock.tick = () => (random.chance(0.3) ? random.below(8) : 0);
  const hub = createWatchHub({ clock, random: random.fork('hub') }, history, () => 'ok', {
    progressIntervalMs: 1_000,
  });
  const clients: CheckingClient[] = [];
  let slow = 0;

  const open = (): void => {
    const client = new CheckingClient(history);
    client.output.bytesPerEvent = random.chance(0.5) ? 0 : 30_000;
    client.stream = hub.open(client.output);
    clients.push(client);
  };
  const create = (client: CheckingClient): void => {
    const start = random.pick([...keys, '/', '/a/', '/b/', '\0']);
    const end = random.pick([undefined, undefined, '\0', `${start}~`, `${start}0`]);
    if (client.watchers.size > 60) return;
    const kind = random.below(4);
    const startRevision =
      kind < 2
        ? 0
        : kind === 2
          ? 1 + random.below(history.visibleRevision + 3)
          : Math.max(1, history.visibleRevision - random.below(700));
    client.create(
      watchOf(start, {
        ...(end === undefined ? {} : { end }),
        range: { start, end },
        startRevision,
        noPut: random.chance(0.1),
        noDelete: random.chance(0.1),
        prevKv: random.chance(0.5),
        progressNotify: random.chance(0.3),
      }),
    );
  };
  const write = (): void => {
    for (let n = random.below(random.chance(0.03) ? 600 : 8); n >= 0; n--) {
      const used = new Set<string>();
      for (let k = random.below(3); k >= 0; k--) used.add(random.pick(keys));
      history.write([...used].map((key) => ({ key, delete: random.chance(0.2) })));
    }
    if (random.chance(0.02)) history.advance(history.visibleRevision + 5_000);
    else history.show();
  };

  open();
  for (let round = 0; round < 500; round++) {
    const client = random.pick(clients);
    const draw = random.below(100);
    if (draw < 35) write();
    else if (draw < 50) clock.step();
    else if (draw < 70) create(client);
    else if (draw < 74) client.stream?.cancel(BigInt(random.below(20)));
    else if (draw < 80) client.stream?.requestProgress();
    else if (draw < 88) client.output.drain();
    else if (draw < 90) client.output.bytesPerEvent = random.pick([0, 1_000, 100_000]);
    else if (draw < 92 && clients.length < 8) open();
    else if (draw < 93) clock.pass(500);
    else if (draw < 94)
      history.compact(Math.max(history.compactedRevision, history.visibleRevision - random.below(400)));
    else if (draw < 95 && clients.length > 1) {
      client.stream?.close();
      clients.splice(clients.indexOf(client), 1);
    }
    slow = Math.max(slow, hub.stats.slowWatchers);
  }

  // Once all outputs have drained, all watchers have received everything.
  for (let i = 0; i < 10_000 && hub.stats.slowWatchers > 0; i++) {
    for (const client of clients) client.output.drain();
    clock.settle();
  }
  expect(hub.stats.slowWatchers).toBe(0);
  const total = { events: 0, progress: 0, compacted: 0, slow };
  let watchers = 0;
  for (const client of clients) {
    for (const watcher of client.watchers.values()) {
      if (watcher.over) continue;
      watchers++;
      const due = client.due(watcher);
      if (due !== undefined)
        throw new Error(`watcher ${watcher.id} from ${watcher.from} never got ${due.kv.key}@${due.revision}`);
    }
    total.events += client.events;
    total.progress += client.progress;
    total.compacted += client.compacted;
  }
  expect(hub.stats.watchers).toBe(watchers);
  hub.closeAll();
  expect(hub.stats).toMatchObject({ watchers: 0, slowWatchers: 0, streams: 0 });
  return total;
}

describe('every watcher receives the whole history, once and in order', () => {
  const totals = { events: 0, progress: 0, compacted: 0, slow: 0 };
  test.each(Array.from({ length: SEEDS }, (_, i) => FIRST + i))('seed %i', (seed) => {
    const total = play(seed);
    for (const name of ['events', 'progress', 'compacted', 'slow'] as const) totals[name] += total[name];
  });

  test('the schedules cover events, progress, compactions and slow watchers', () => {
    if (process.env['SHOW'] !== undefined) console.log(totals);
    expect(Math.min(totals.events, totals.progress, totals.compacted, totals.slow)).toBeGreaterThan(0);
  });
});
