import * as pb from '../../../../api/generated/etcdserverpb/rpc.ts';
import { check } from '../../checks/violation.ts';
import { versionOf, type Version } from '../checks/history.ts';
import { EVERYTHING, STALE_TOKEN, type Client } from './client.ts';

/**
 * Watches all keys at one member, for some time or until the stream ends.
 * @param take gets events, or none for a progress notification. Returns whether to go on
 */
export async function watchOnce(
  client: Client,
  after: number,
  forMs: number,
  take: (events: Version[], upTo: number) => boolean,
): Promise<'ended' | 'compacted'> {
  const { clock, random, trace } = client.world;
  const machine = client.pick();
  if (!(await client.logIn(machine))) return 'ended';
  const { promise, resolve } = Promise.withResolvers<'ended' | 'compacted'>();
  let isOpen = true;
  const close = (outcome: 'ended' | 'compacted' = 'ended'): void => {
    isOpen = false;
    resolve(outcome);
  };
  const receive = (response: pb.WatchResponse): void => {
    if (response.compact_revision > 0n) return close('compacted');
    if (response.canceled) {
      const reason = response.cancel_reason;
      check(STALE_TOKEN.test(reason), () => `${machine.name} has cancelled a watch: ${reason}`);
      client.logOut();
      return close();
    }
    const events = response.events.map(({ kv }) => versionOf(kv!));
    if (!response.created && !take(events, events.at(-1)?.revision ?? Number(response.header!.revision)))
      close();
  };
  const call = client.open(machine, 'Watch/Watch', {
    message: (bytes) => isOpen && receive(pb.WatchResponse.decode(bytes)),
    end: () => close(),
  });
  const send = (request: pb.WatchRequest['request_union']): void =>
    call.send(pb.WatchRequest.encode({ request_union: request }).finish(), false);
  trace.add(client.name, `watches at ${machine.name} after ${after}`);
  send({
    $case: 'create_request',
    value: pb.WatchCreateRequest.fromPartial({ ...EVERYTHING, start_revision: after + 1 }),
  });
  clock.after(random.float() * forMs, () => isOpen && send({ $case: 'progress_request', value: {} }));
  clock.after(forMs, close);
  const outcome = await promise;
  call.cancel();
  trace.add(client.name, `watch at ${machine.name}: ${outcome}`);
  return outcome;
}
