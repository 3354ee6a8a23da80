/** Clients that contend for a few keys through all members of a group, and record what they are told. */
import * as pb from '../../../../api/generated/etcdserverpb/rpc.ts';
import type { KeyValue } from '../../../../api/generated/mvccpb/kv.ts';
import { revisionOf } from '../../api/messages.ts';
import { check } from '../../checks/violation.ts';
import { GroupHistory, versionOf, type Version } from '../checks/history.ts';
import {
  checkLinearizable,
  checkWatched,
  OWN,
  type Operation,
  type Watched,
} from '../checks/linearizability.ts';
import { HOME, type World } from '../world.ts';
import { Client, EVERYTHING, orRefused } from './client.ts';
import { watchOnce } from './watch.ts';

const REPLICATED = ['0', '1', '2'].map((name) => OWN + name);
export const REGISTERS = [...REPLICATED, `${OWN}local`];

type Answer = Operation['answer'];

const answerOf = (
  response: { header: pb.ResponseHeader | undefined },
  wrote: boolean,
  read: readonly KeyValue[],
): Answer => ({
  revision: revisionOf(response),
  wrote,
  read: read.map(versionOf),
});

export class Registers {
  readonly history: GroupHistory;
  readonly #world: World;
  readonly #operations: Operation[] = [];
  readonly #watches: Watched[] = [];
  /** The last `mod_revision` of each key that any client has read. */
  readonly #known = new Map<string, number>();
  #answered: number;
  #compacted = 0;

  static async begin(world: World): Promise<Registers> {
    const list = await new Client(world, HOME, 'list').insist('range', EVERYTHING);
    return new Registers(world, new GroupHistory(revisionOf(list), list.kvs.map(versionOf)));
  }

  constructor(world: World, history: GroupHistory) {
    this.#world = world;
    this.history = history;
    this.#answered = history.revision;
  }

  /** Makes one random call. */
  async step(client: Client): Promise<void> {
    const { random } = this.#world;
    const key = random.pick(REGISTERS);
    const draw = random.float();
    if (draw < 0.35) await this.#read(client, key);
    else if (draw < 0.5) await this.#put(client, key);
    else if (draw < 0.6) await this.#delete(client, key);
    else if (draw < 0.67) await this.#txn(client, REPLICATED.slice(1));
    else await this.#txn(client, [key], { key, revision: this.#known.get(key) ?? 0 });
  }

  /** Lists, and then watches at one member after the other, as an informer behind a load balancer does. */
  async inform(client: Client, isBusy: () => boolean): Promise<void> {
    const list = await this.#read(client, '');
    if (list === undefined) return;
    const watched: Watched = { listedAt: list.revision, upTo: list.revision, events: [] };
    this.#watches.push(watched);
    for (let isLast = false; !isLast; await this.#world.sleep(100)) {
      // Only a watch after the faults is sure to learn that it has seen writes that were lost.
      isLast = !isBusy();
      const after = watched.events.at(-1)?.revision ?? watched.listedAt;
      const forMs = 300 + (isLast ? 0 : this.#world.random.below(4_000));
      const outcome = await watchOnce(client, after, forMs, (events, upTo) => {
        watched.events.push(...events);
        watched.upTo = Math.max(watched.upTo, upTo);
        return isLast || isBusy();
      });
      if (outcome !== 'compacted') continue;
      watched.compacted = this.#compacted;
      return;
    }
  }

  /** Compacts what the history has recorded. */
  async compact(client: Client): Promise<void> {
    await this.#record(client);
    this.#compacted = this.history.revision;
    await orRefused(client.call('compact', { revision: BigInt(this.#compacted) }), 'compacted');
  }

  /** Call it when all clients have ended. */
  async check(): Promise<void> {
    await this.#record(new Client(this.#world, HOME, 'last'));
    checkLinearizable(this.history, this.#operations);
    for (const watched of this.#watches) checkWatched(this.history, watched);
    this.#world.counters.add('check linearizable call', this.#operations.length);
    this.#world.counters.add('check watch', this.#watches.length);
  }

  /** Extends the history up to a new write. That is acknowledged, so nothing before it may change any more. */
  async #record(client: Client): Promise<void> {
    const { history } = this;
    const mark = revisionOf(await client.insist('put', { key: Buffer.from('mark') }));
    check(mark > history.revision, () => `a write has got revision ${mark}, after ${history.revision}`);
    while (history.revision < mark) {
      const events: Version[] = [];
      const outcome = await watchOnce(client, history.revision, 2_000, (more, upTo) => {
        events.push(...more.filter(({ revision }) => revision <= mark));
        return upTo < mark;
      });
      check(outcome !== 'compacted', () => `no watch resumes after the acknowledged ${history.revision}`);
      if (events.at(-1)?.revision === mark) for (const event of events) history.add(event);
      else await this.#world.sleep(200);
    }
  }

  /** @param key '' for all keys */
  #read(client: Client, key: string): Promise<Answer> {
    return this.#perform(client, { reads: key, writes: [] }, async () => {
      const response = await client.call('range', key === '' ? EVERYTHING : { key: Buffer.from(key) });
      return response === null ? undefined : answerOf(response, false, response.kvs);
    });
  }

  #put(client: Client, key: string): Promise<Answer> {
    const value = this.#world.unique();
    return this.#perform(client, { reads: key, writes: [{ key, value }] }, async () => {
      const response = await client.call('put', {
        key: Buffer.from(key),
        value: Buffer.from(value),
        prev_kv: true,
      });
      return response === null
        ? undefined
        : answerOf(response, true, response.prev_kv ? [response.prev_kv] : []);
    });
  }

  #delete(client: Client, key: string): Promise<Answer> {
    return this.#perform(client, { reads: key, writes: [{ key, value: '' }] }, async () => {
      const response = await client.call('delete', { key: Buffer.from(key), prev_kv: true });
      return response === null ? undefined : answerOf(response, response.deleted > 0n, response.prev_kvs);
    });
  }

  #txn(client: Client, keys: readonly string[], condition?: Operation['condition']): Promise<Answer> {
    const writes = keys.map((key) => ({ key, value: this.#world.unique() }));
    const first = Buffer.from(keys[0]!);
    const read = { request: { $case: 'request_range', value: { key: first } } } as const;
    const puts = writes.map(({ key, value }) => ({
      request: { $case: 'request_put' as const, value: { key: Buffer.from(key), value: Buffer.from(value) } },
    }));
    const isUnchanged = {
      key: first,
      target: 2,
      target_union: { $case: 'mod_revision', value: BigInt(condition?.revision ?? 0) },
    } as const;
    const request = pb.TxnRequest.fromPartial({
      compare: condition ? [isUnchanged] : [],
      success: [read, ...puts],
      failure: [read],
    });
    return this.#perform(client, { reads: keys[0]!, writes, ...(condition && { condition }) }, async () => {
      const response = await client.call('txn', request);
      if (response === null) return undefined;
      return answerOf(
        response,
        response.succeeded,
        (response.responses[0]!.response!.value as pb.RangeResponse).kvs,
      );
    });
  }

  async #perform(
    client: Client,
    request: Omit<Operation, 'after'>,
    call: () => Promise<Answer>,
  ): Promise<Answer> {
    const operation: Operation = { ...request, after: this.#answered };
    this.#operations.push(operation);
    const writes = request.writes.map(({ key, value }) => ` ${key}=${value}`).join('');
    this.#world.trace.add(
      client.name,
      writes === '' ? `reads ${request.reads}` : `writes${writes} if ${request.condition?.revision ?? 'any'}`,
    );
    const answer = await call();
    if (answer === undefined) return undefined;
    operation.answer = answer;
    this.#answered = Math.max(this.#answered, answer.revision);
    this.#known.set(request.reads, answer.read[0]?.revision ?? 0);
    if (answer.wrote)
      for (const { key, value } of request.writes) this.#known.set(key, value === '' ? 0 : answer.revision);
    return answer;
  }
}
