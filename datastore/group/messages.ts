/**
 * What the members of a group say to each other. A message is a byte for its type, and then its fields in the
 * order of `layouts`. mesh.ts puts messages into packets.
 */
import type { Identity } from '../kv/auth/types.ts';
import { MalformedError, type Reader, type Writer } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { SECRET_MARK } from '../replication/gossip/compression.ts';
import { readPiece, writePiece, type Piece } from '../kv/keyspace/copied-versions.ts';
import { readVector, writeVector, type Vector } from '../replication/log/vector.ts';
import { NO_ENTRY } from '../store/group-port.ts';
import type { Ancestry, EntryId, Lineage, Proposal, Span, TermStart, Voter } from '../store/group-port.ts';

interface Field<T> {
  write(w: Writer, value: T): unknown;
  read(r: Reader): T;
}

const number: Field<number> = { write: (w, value) => w.varuint(value), read: (r) => r.varuint() };
const flag: Field<boolean> = { write: (w, value) => w.u8(Number(value)), read: (r) => r.u8() === 1 };
const text: Field<string> = { write: (w, value) => w.utf8(value), read: (r) => r.utf8() };
const key: Field<string> = { write: (w, value) => w.latin1(value), read: (r) => r.latin1() };
const bytes: Field<Uint8Array> = { write: (w, value) => w.bytes(value), read: (r) => r.bytes() };
const lease: Field<bigint> = { write: (w, value) => w.i64(value), read: (r) => r.i64() };
const vector: Field<Vector> = { write: writeVector, read: readVector };
const piece: Field<Piece> = { write: writePiece, read: readPiece };

const secret: Field<string> = {
  write: (w, value) => w.utf8(SECRET_MARK + value),
  read: (r) => r.utf8().slice(SECRET_MARK.length),
};

const optional = <T>(field: Field<T>): Field<T | null> => ({
  write: (w, value) => (value === null ? w.u8(0) : field.write(w.u8(1), value)),
  read: (r) => (r.u8() === 0 ? null : field.read(r)),
});

const list = <T>(field: Field<T>): Field<readonly T[]> => ({
  write(w, values) {
    w.varuint(values.length);
    for (const value of values) field.write(w, value);
  },
  read: (r) => Array.from({ length: r.count(1) }, () => field.read(r)),
});

const oneOf = <const T extends string>(...choices: readonly T[]): Field<T> => ({
  write: (w, value) => w.u8(choices.indexOf(value)),
  read(r) {
    const choice = choices[r.u8()];
    if (choice === undefined) throw new MalformedError('unknown kind in a message of the group');
    return choice;
  },
});

function struct<T extends object>(fields: { readonly [Name in keyof T]: Field<T[Name]> }): Field<T> {
  const entries = Object.entries(fields) as [keyof T, Field<T[keyof T]>][];
  return {
    write(w, value) {
      for (const [name, field] of entries) field.write(w, value[name]);
    },
    read(r) {
      const value = {} as T;
      for (const [name, field] of entries) value[name] = field.read(r);
      return value;
    },
  };
}

const spans = list(struct<Span>({ id: number, slot: number, first: number, last: number }));

const entryId = struct<EntryId>({ term: number, index: number });
const voters = list(struct<Voter>({ slot: number, disk: number }));
const terms = list(struct<TermStart>({ term: number, first: number }));
const plainLineage = struct<Omit<Lineage, 'witness'>>({
  terms,
  voters,
  votersMax: number,
  changedAt: number,
});

/** A witness travels as a voter in a slot that no member can have. So 0.8.0 takes it for a voter that is down. */
const lineage: Field<Lineage> = {
  write(w, { witness = 0, ...rest }) {
    const seat = witness === 0 ? [] : [{ slot: limits.slots, disk: witness }];
    plainLineage.write(w, { ...rest, voters: [...rest.voters, ...seat] });
  },
  read(r) {
    const read = plainLineage.read(r);
    const seat = read.voters.at(-1);
    return seat?.slot === limits.slots
      ? { ...read, voters: read.voters.slice(0, -1), witness: seat.disk }
      : read;
  },
};

/** The last round that is committed, with the index and the revision of its entry. */
const committed = struct({ round: number, index: number, revision: number });

const standing = {
  role: oneOf('forming', 'electing', 'candidate', 'copying', 'follower', 'primary', 'stopped'),
  term: number,
  /** The highest term that is on the sender's disk. */
  vote: number,
  historyTerm: number,
  /** Where its history ends; 0 if it has none. */
  revision: number,
  /** It is about to leave, its disk is full or stuck, or it waits for members that have outlived it. */
  isReluctant: flag,
  /** The slot of the member to which it has handed over. */
  successor: optional(number),
  /** What it holds; empty unless it is electing in a merging group. */
  vector,
};

const join = { session: number, spans, revision: number, compacted: number, vector };

/** Members of 0.6.0 and 0.7.0 know the types up to `missed`, and close a link on which they get another. */
const layouts = {
  /** For those members, instead of `fullStanding`. */
  standing: struct(standing),

  // Between a follower and its primary. `session` tells one attempt to follow from the next.
  join: struct(join),
  joined: struct({
    session: number,
    shared: number,
    isCopy: flag,
    ancestry: struct<Ancestry>({ floor: number, lastSingle: number, spans }),
  }),
  feed: struct({ session: number, round: number, term: number, vector, piece }),
  /** So many pieces of the session are durable. */
  confirm: struct({ session: number, pieces: number }),
  /** For versions whose records the follower has never had, or has no more. */
  wantValues: struct({ session: number, versions: list(struct({ key, modRevision: number })) }),
  values: struct({ session: number, values: list(struct({ lease, value: bytes })) }),
  /** `revision`: the highest one that a waiting client has named. */
  ask: struct({ session: number, id: number, revision: number }),
  told: struct({ session: number, id: number, round: number }),
  /** The primary has ended the session. */
  dismissed: struct({ session: number }),

  // Calls of clients.
  call: struct({
    id: number,
    method: key,
    identity: optional(struct<Identity>({ user: text, revision: optional(number) })),
    token: optional(secret),
    commonName: optional(text),
    request: bytes,
  }),
  cancel: struct({ id: number }),
  /** `body`: the response if `code` is 0, otherwise the text of the error. It is valid from `round` on. */
  answer: struct({ id: number, round: number, code: number, body: bytes }),
  /** The sender is not the primary. If it has not begun the call, any call may be sent again. */
  returned: struct({ id: number, wasBegun: flag }),

  /** The sender has given up all that was under way with the receiver, whose messages did not arrive. */
  missed: struct({}),

  /** To all members, at every tick and every change. Elections need no other message. */
  fullStanding: struct({
    ...standing,
    generation: number,
    isQuorum: flag,
    /** 0 if its data directory has not been in the group. */
    disk: number,
    /** Its last complete entry. */
    entry: entryId,
    /** False while it starts, has an incomplete entry, or cannot write. */
    mayStand: flag,
    isFull: flag,
    isStriding: flag,
    // wishes.ts
    withoutQuorum: oneOf('as it is', 'stop', 'continue'),
    votersMax: number,
    isDraining: flag,
    isFounding: flag,
    // kind-change.ts
    proposal: optional(struct<Proposal>({ id: number, number, isQuorum: flag, voters, votersMax: number })),
    /** The id of the proposal to which it has agreed; 0: none. */
    promised: number,
  }),

  // In a quorum group, instead of `join`, `feed` and `confirm`.
  joinQuorum: struct({
    ...join,
    term: number,
    disk: number,
    entry: entryId,
    settledIndex: number,
    /** The term of an incomplete entry after `entry`. */
    openTerm: optional(number),
  }),
  /** The joiner must discard a tail first. `ends`: the last entry of each term at the primary. */
  diverged: struct({ session: number, ends: list(entryId) }),
  /** A piece of an entry. `round` is 0 unless it is the last piece. */
  entry: struct({
    session: number,
    round: number,
    index: number,
    vector,
    piece,
    frame: optional(bytes),
    /** Only if it has changed. */
    lineage: optional(lineage),
    committed,
    /** No quorum has room for writes that add data, so the primary takes only those that free space. */
    isShort: flag,
  }),
  committed: struct({ session: number, committed, isShort: flag }),
  /** So many pieces are durable, and the rounds from `first` to `last` are complete. */
  confirmEntries: struct({ session: number, pieces: number, first: number, last: number }),
  /** For records that came with no entry. Without a vector, it asks for the next piece. */
  wantRecords: struct({ session: number, vector: optional(bytes) }),
  /** `round` is 0 unless it is the last piece. Then the entries up to that round have all the records. */
  records: struct({ session: number, log: number, piece: bytes, round: number }),

  /** From 0.9.0 on, between two voters: the value that the sender has read at the witness. Both are 0 for none. */
  witnessed: struct({ id: number, epoch: number }),
};

type Type = keyof typeof layouts;
export type Body<T extends Type> = Readonly<ReturnType<(typeof layouts)[T]['read']>>;
export type Message = { [T in Type]: { readonly type: T } & Body<T> }[Type];
export type SessionMessage = Extract<Message, { session: number }>;
export type Standing = Body<'fullStanding'>;

/** What holds for a member of 0.6.0 or 0.7.0. */
export const EARLIER_STANDING: Omit<Standing, keyof Body<'standing'>> = {
  generation: 0,
  isQuorum: false,
  disk: 0,
  entry: NO_ENTRY,
  mayStand: false,
  isFull: false,
  isStriding: true,
  withoutQuorum: 'as it is',
  votersMax: 0,
  isDraining: false,
  isFounding: false,
  proposal: null,
  promised: 0,
};

const typeField = oneOf(...(Object.keys(layouts) as Type[]));

export function writeMessage(w: Writer, message: Message): void {
  typeField.write(w, message.type);
  (layouts[message.type] as Field<unknown>).write(w, message);
}

/** Bytes are views of the input. @throws MalformedError */
export function readMessage(r: Reader): Message {
  const type = typeField.read(r);
  const message: object & { type?: Type } = layouts[type].read(r);
  message.type = type;
  return message as Message;
}
