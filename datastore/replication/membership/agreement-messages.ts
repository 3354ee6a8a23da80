/** Ballots, votes and messages of `agreement.ts`, and their encoding. */
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';

export interface Ballot {
  readonly round: number;
  readonly proposer: bigint;
}

/** What a voter has promised and accepted. It must be durable before it is sent. */
export interface Vote {
  /** The number of the configuration that it is about. */
  readonly number: number;
  readonly promised: Ballot;
  readonly accepted: { readonly ballot: Ballot; readonly value: Uint8Array } | null;
}

const Kind = { prepare: 1, promise: 2, accept: 3, accepted: 4, refused: 5 } as const;

export type AgreementMessage =
  | { readonly kind: 'prepare'; readonly number: number; readonly ballot: Ballot }
  | {
      readonly kind: 'promise';
      readonly number: number;
      readonly ballot: Ballot;
      readonly accepted: Vote['accepted'];
      readonly view: Uint8Array;
    }
  | { readonly kind: 'accept'; readonly number: number; readonly ballot: Ballot; readonly value: Uint8Array }
  | { readonly kind: 'accepted'; readonly number: number; readonly ballot: Ballot }
  /** `ballot` is the rejected one, `promised` the higher one that was promised. */
  | { readonly kind: 'refused'; readonly number: number; readonly ballot: Ballot; readonly promised: Ballot };

export const compareBallots = (a: Ballot, b: Ballot): number =>
  a.round - b.round || (a.proposer < b.proposer ? -1 : a.proposer > b.proposer ? 1 : 0);

export function writeBallot(w: Writer, { round, proposer }: Ballot): Writer {
  return w.varuint(round).i64(BigInt.asIntN(64, proposer));
}
export function readBallot(r: Reader): Ballot {
  const round = r.varuint();
  return { round, proposer: BigInt.asUintN(64, r.i64()) };
}

export function encodeAgreementMessage(message: AgreementMessage): Uint8Array {
  const w = new Writer().u8(Kind[message.kind]).varuint(message.number);
  writeBallot(w, message.ballot);
  if (message.kind === 'promise') {
    w.u8(message.accepted === null ? 0 : 1);
    if (message.accepted !== null) writeBallot(w, message.accepted.ballot).bytes(message.accepted.value);
    w.bytes(message.view);
  } else if (message.kind === 'accept') w.bytes(message.value);
  else if (message.kind === 'refused') writeBallot(w, message.promised);
  return w.take();
}

/** @throws MalformedError */
export function decodeAgreementMessage(bytes: Uint8Array): AgreementMessage {
  const r = new Reader(bytes);
  const kind = r.u8();
  const number = r.varuint();
  const ballot = readBallot(r);
  const read = (): AgreementMessage => {
    switch (kind) {
      case Kind.prepare:
        return { kind: 'prepare', number, ballot };
      case Kind.promise: {
        const accepted = r.u8() === 0 ? null : { ballot: readBallot(r), value: r.bytes().slice() };
        return { kind: 'promise', number, ballot, accepted, view: r.bytes().slice() };
      }
      case Kind.accept:
        return { kind: 'accept', number, ballot, value: r.bytes().slice() };
      case Kind.accepted:
        return { kind: 'accepted', number, ballot };
      case Kind.refused:
        return { kind: 'refused', number, ballot, promised: readBallot(r) };
      default:
        throw new MalformedError(`unknown kind ${kind} of membership message`);
    }
  };
  const message = read();
  r.end();
  return message;
}
