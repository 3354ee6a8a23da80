import { Merger } from '../../merge/merger.ts';
import type { EncodedHead } from '../../merge/heads.ts';
import { encodedHead } from '../../keyspace/siblings.ts';
import { FrameKind } from '../../replica/log/frame.ts';
import type { Frame } from '../../replica/log/frame.ts';
import { LogDoc } from '../../replica/log/log-doc.ts';
import { RecordWriter } from '../../replica/log/record.ts';
import { logId, Space } from '../../replica/types.ts';
import type { Write } from '../../replica/types.ts';
import type { Lab } from './lab.ts';

/** A replica that is alone writes no merge metadata. */
export function addMember({ store: { replica } }: Lab): void {
  replica.stability.setMembers(
    [
      { slot: 0, log: replica.log },
      { slot: 1, log: null },
    ],
    replica.stability.configNumber,
  );
}

/**
 * Creates an object and updates it.
 * @param update writes the second version
 * @returns the frame of a peer that has written the third one meanwhile
 */
export async function concurrentUpdate(
  lab: Lab,
  key: string,
  [first, second, value]: readonly [Buffer, Buffer, Buffer],
  update: (put: () => Promise<void>) => Promise<void>,
): Promise<Frame> {
  addMember(lab);
  await lab.put(key, first);
  const { record, write } = lab.store.keyspace.state.keys.get(key)!;
  const base = encodedHead(record!, write!);
  await update(() => lab.put(key, second));

  const mergeMetadata = new Merger().metadataForWrite(base, value, () => false)!;
  return frameOfPeer(base, [{ space: Space.client, key, value, lease: 0n, mergeMetadata }]);
}

/** Creates objects, and updates them. @returns the frame of a peer that has deleted them all meanwhile */
export async function concurrentDeletions(lab: Lab, keys: readonly string[], value: Buffer): Promise<Frame> {
  addMember(lab);
  for (const key of keys) await lab.put(key, value);
  const { record, write } = lab.store.keyspace.state.keys.get(keys.at(-1)!)!;
  const base = encodedHead(record!, write!);
  const frame = frameOfPeer(
    base,
    keys.map((key) => ({ space: Space.client, key, value: null, lease: 0n })),
  );
  for (const key of keys) await lab.put(key, value);
  return frame;
}

/** Creates objects. @returns the frame of a peer that has created them all meanwhile, with the same uids */
export async function concurrentCreations(
  lab: Lab,
  keys: readonly string[],
  [own, value]: readonly [Buffer, Buffer],
): Promise<Frame> {
  addMember(lab);
  await lab.put('before');
  const { record, write } = lab.store.keyspace.state.keys.get('before')!;
  const base = encodedHead(record!, write!);
  for (const key of keys) await lab.put(key, own);
  const mergeMetadata = new Merger().metadataForWrite(null, value, () => false)!;
  return frameOfPeer(
    base,
    keys.map((key) => ({ space: Space.client, key, value, lease: 0n, mergeMetadata })),
  );
}

/** @param base the last write that the peer has seen */
function frameOfPeer(base: EncodedHead, writes: readonly Write[]): Frame {
  const stamp = { log: logId(1, base.stamp.lamport % 2 ** 30), lamport: base.stamp.lamport + 1 };
  const theirs = new RecordWriter().encode(stamp, 0, base.context(), writes);
  const doc = new LogDoc(stamp.log);
  doc.takeOwnership();
  const updates = [doc.write([theirs], [], stamp.lamport)];
  const empty = { newestRetirement: 0, retired: new Map(), digests: new Map(), reports: [] };
  return { kind: FrameKind.push, sender: stamp.log, dependencies: new Map(), updates, ...empty };
}

/** Applies a frame, or if it is refused, the sync batch that gossip would then fetch. */
export async function receive({ store: { replica } }: Lab, frame: Frame): Promise<string> {
  const result = replica.sync.applyFrame(frame);
  if (result !== 'gap') return result;
  return `${await replica.sync.applyResponse([{ ...frame, kind: FrameKind.antiEntropy }])} as a sync batch`;
}
