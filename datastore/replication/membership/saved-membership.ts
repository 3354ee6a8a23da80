import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import { readBallot, writeBallot, type Vote } from './agreement-messages.ts';
import { decodeConfiguration, encodeConfiguration } from './codec.ts';
import type { Configuration } from './configuration.ts';

/** What the journal keeps of the membership. */
export interface SavedMembership {
  readonly clusterId: string;
  /** This replica's member id. */
  readonly id: bigint;
  readonly configuration: Configuration;
  readonly vote: Vote | null;
}

/**
 * The membership of a data directory that a backup was restored into: the id of a new cluster, which the
 * replica founds at its first start.
 */
export const unfounded = (clusterId: string): SavedMembership => ({
  clusterId,
  id: 0n,
  configuration: { number: 0, members: [], removed: [] },
  vote: null,
});

export const isUnfounded = ({ configuration }: SavedMembership): boolean =>
  configuration.members.length === 0;

const VERSION = 1;

/**
 * `u8 version · bytes cluster id · i64 id · bytes configuration · u8 has vote · [varuint number · ballot · u8
 * has accepted · [ballot · bytes value]]`
 */
export function encodeSaved({ clusterId, id, configuration, vote }: SavedMembership): Uint8Array {
  const w = new Writer()
    .u8(VERSION)
    .utf8(clusterId)
    .i64(BigInt.asIntN(64, id))
    .bytes(encodeConfiguration(configuration))
    .u8(vote === null ? 0 : 1);
  if (vote !== null) {
    writeBallot(w.varuint(vote.number), vote.promised).u8(vote.accepted === null ? 0 : 1);
    if (vote.accepted !== null) writeBallot(w, vote.accepted.ballot).bytes(vote.accepted.value);
  }
  return w.take();
}

/** @throws MalformedError */
export function decodeSaved(bytes: Uint8Array): SavedMembership {
  const r = new Reader(bytes);
  const version = r.u8();
  if (version !== VERSION) throw new MalformedError(`saved membership has unknown version ${version}`);
  const clusterId = r.utf8();
  const id = BigInt.asUintN(64, r.i64());
  const configuration = decodeConfiguration(r.bytes());
  let vote: Vote | null = null;
  if (r.u8() === 1) {
    const number = r.varuint();
    const promised = readBallot(r);
    vote = {
      number,
      promised,
      accepted: r.u8() === 0 ? null : { ballot: readBallot(r), value: r.bytes().slice() },
    };
  }
  r.end();
  return { clusterId, id, configuration, vote };
}
