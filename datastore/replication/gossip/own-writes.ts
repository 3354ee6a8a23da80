/** Passes this replica's durable writes on to the links: as frames, or as a request to fetch them. */
import type { OutboxFrame, WithheldWrites } from '../commit/outbox.ts';
import type { Acknowledgements } from './acknowledgements.ts';
import type { GroupLinks } from './group-links.ts';
import type { Peers } from './peers.ts';
import type { PushBatcher } from './push-batcher.ts';
import type { Reporter } from './reporter.ts';
import type { ReplicaPort } from './types.ts';

export interface OwnWritesParts {
  readonly replica: ReplicaPort;
  readonly peers: Peers;
  readonly acks: Acknowledgements;
  readonly batcher: PushBatcher;
  readonly groupLinks: GroupLinks;
  readonly reporter: Reporter;
  /** Replaces all links. */
  reconnect(): void;
}

/** @returns a function that ends the subscription */
export function sendOwnWrites(parts: OwnWritesParts): () => void {
  const { replica, peers, acks, batcher, groupLinks, reporter } = parts;
  let pushedLog = replica.log;

  /** A link carries only frames of the log named in its hello, so a new log needs new links. */
  function followLog(): void {
    if (pushedLog === replica.log) return;
    pushedLog = replica.log;
    parts.reconnect();
  }

  function push(frame: OutboxFrame): void {
    followLog();
    acks.add({ clock: frame.clock, records: frame.records, bytes: frame.bytes.length });
    // A link that comes up must not get a put whose deletion has been dropped as unsent (protocol rule 8).
    if (peers.hasLink && peers.size > groupLinks.size) batcher.add(frame.bytes, frame.clock);
    groupLinks.push(frame.bytes, frame.clock);
    reporter.changed(false);
  }

  function withhold(writes: WithheldWrites): void {
    followLog();
    acks.add(writes);
    batcher.flush();
    groupLinks.flushFrames();
    for (const { donor, session } of peers.links)
      if (!groupLinks.isFeeding || !groupLinks.has(session.hello!.slot)) donor.withhold();
    reporter.changed(false);
  }

  const subscriptions = [replica.onFrame(push), replica.onWithheld(withhold)];
  return () => subscriptions.forEach((end) => end());
}
