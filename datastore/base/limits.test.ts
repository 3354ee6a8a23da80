/** Limits that depend on each other. */
import { expect, test } from '@jest/globals';
import { limits } from './limits.ts';

const relations: readonly (readonly [boolean, string])[] = [
  [
    limits.lamport_max * limits.slots * 2 === Number.MAX_SAFE_INTEGER + 1,
    'lamport_max × slots × 2 must be 2^53',
  ],
  [
    limits.counter_incarnation_s * 3 <= limits.counter_client_s,
    'revisions of a new incarnation must be accepted from clients, though clocks differ by a day',
  ],
  [
    limits.counter_client_s + limits.counter_incarnation_s * 2 <= limits.counter_peer_s,
    'peers must accept what a client has caused, though clocks differ by a day',
  ],
  [
    limits.counter_base + (limits.clock_first_ms / 1_000) * limits.counter_per_s < limits.lamport_max / 2,
    'a wrong clock at the first start must not use up the counter',
  ],
  [limits.request_bytes * 2 < limits.frame_bytes, 'the largest request must fit into a frame'],
  [limits.request_bytes_max * 2 < limits.long_message_bytes, 'the largest value must fit into a message'],
  [
    limits.long_message_bytes + limits.peer_buffer_bytes < limits.incomplete_messages_bytes,
    'the largest message must be able to arrive while another peer pushes',
  ],
  [limits.record_bytes * 2 < limits.frame_bytes, 'a record must fit into a message'],
  [limits.push_batch_bytes < limits.frame_bytes, 'a batch of frames must fit into a message'],
  [
    limits.ping_ms * 3 < limits.silence_ms && limits.ping_many_ms * 3 < limits.silence_long_ms,
    'a peer counts as silent only after several missed pings',
  ],
  [
    limits.metered_delay_ms + limits.pulse_ms < Math.min(limits.lease_takeover_grace_ms, limits.opinion_ms),
    'a member behind a metered link must not count as away at a replica that has no such link',
  ],
  [limits.metered_delay_ms < limits.frame_wait_metered_ms, 'a frame must outwait the heartbeats it needs'],
  [limits.metered_part_bytes * 4 <= limits.bundle_bytes, 'a bundle must not exceed twice its nominal size'],
  [limits.answer_buffer_bytes < limits.peer_buffer_bytes, 'a response must not fill the queue to a peer'],
  [
    limits.removal_drain_ms + 3 * limits.membership_change_ms < limits.removal_hold_ms,
    'a member must stay drained for as long as its removal can be proposed',
  ],
  [limits.dial_backoff_min_ms < limits.dial_backoff_max_ms, 'the backoff must be able to grow'],
  [limits.hello_bytes + 256 < limits.unproven_bytes, 'a hello must fit into what an unproven link may send'],
  [limits.resolve_ms < limits.dial_timeout_ms, 'a name must be resolved before the attempt times out'],
  [limits.clone_probe_ms < limits.handshake_ms, 'the probe must end before the new link times out'],
  [
    limits.journal_slice_bytes <= limits.journal_first_step_bytes,
    'a slice of zeros must fit into the first step',
  ],
  [
    limits.journal_reserve_bytes <= limits.journal_step_bytes / 2,
    'the reserve must exist when preallocation begins',
  ],
  [
    limits.slots * (limits.peer_urls_bytes + 2 * limits.hello_text_bytes) < limits.early_bytes,
    'the largest configuration must reach a member that has missed it',
  ],
  [limits.answer_chunk_bytes < limits.frame_bytes, 'a piece of a response must fit into a message'],
  [
    limits.conflict_value_bytes * 16 <= limits.conflict_bytes,
    'the conflict log must have room for several values',
  ],
  [
    limits.push_batch_ms * 4 <= limits.frame_wait_ms,
    'frames must wait longer than other members batch theirs',
  ],
  [limits.answer_chunk_bytes < limits.part_bytes * 2, 'a piece of a response must not be split into parts'],
];

test.each(relations.map(([holds, why]) => ({ holds, why })))('$why', ({ holds }) => {
  expect(holds).toBe(true);
});
