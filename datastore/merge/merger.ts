/** Merging as the keyspace uses it: bytes in, bytes out. */
import { inContext, type Context, type Stamp } from '../base/stamp.ts';
import { withMarks } from './validity/ties.ts';
import { decode, encode, isTooLargeIfEscaped } from './codec/codec.ts';
import { Dots, sameStamp, STABLE_DOT } from './dots.ts';
import {
  DELETED,
  isOverwritten,
  MERGED,
  resolveHeads,
  resolveWrites,
  type DecodedHead,
} from './resolve/resolve.ts';
import { creationOfHead, identitiesOf, type EncodedHead, type MergeResult } from './heads.ts';
import { deletionsOf, stillToName } from './known-deletions.ts';
import {
  decodeCreationDot,
  decodeDeletions,
  decodeMetadata,
  decodeReplaced,
  decodeTable,
} from './foreign-metadata.ts';
import { encodeDeletions, encodeMetadata, encodeReplaced, OWN_DOT } from './merge-metadata.ts';
import { asReleased } from './policy/released-policy.ts';
import {
  defaultMergerOptions,
  hashOfTable,
  KnownTables,
  RELEASED_TABLES,
  type MergerOptions,
  type MergeTable,
} from './tables.ts';
import { dotsOfWrite, dotsOfWriteOverMerge } from './write-dots.ts';

export { defaultMergerOptions } from './tables.ts';
export type { MergerOptions } from './tables.ts';

/**
 * Raise it whenever the same heads may merge to different bytes under the same table. A replica that starts
 * with another version then keeps what its siblings have shown so far (store/merge-records.ts).
 */
const RULES_VERSION = 5;

const NO_CONTEXT: Context = new Map();

export class Merger {
  /** Of everything that decides the bytes of a merged value: the rules, the table and the prefix. */
  readonly hash: string;
  readonly prefix: string;
  readonly tables: KnownTables;
  /**
   * True while not all members merge the same keys: of concurrent writes the later one wins as a whole,
   * deletions included.
   */
  lastWriterWins = false;
  /**
   * True while the tables of the members may differ: an object is updated under the table of its last write.
   * Otherwise the update would not merge with those at a member that has not changed its table yet.
   */
  keepsTables = false;
  /** True while a member runs a release that knows only `tables.released`: new objects get that, too. */
  hasReleasedMember = false;
  readonly #options: MergerOptions;

  constructor(options: MergerOptions = defaultMergerOptions) {
    this.hash = hashOfTable(RULES_VERSION, options);
    this.prefix = options.prefix;
    this.tables = new KnownTables(options);
    this.#options = options;
  }

  /** While this number stays the same, the same heads merge to the same result. */
  get conditions(): number {
    return 2 * this.tables.size + Number(this.lastWriterWins);
  }

  appliesTo(key: string): boolean {
    return key.startsWith(this.prefix);
  }

  /** Whether a replica with this `hash`, of any version of the rules, has this prefix and a known table. */
  hasTableOf(hash: string): boolean {
    const released = this.prefix === defaultMergerOptions.prefix ? [...RELEASED_TABLES.values()] : [];
    const policies = [this.#options.policy, asReleased(this.#options.policy), ...released];
    const known = policies.map((policy) => ({ prefix: this.prefix, policy }));
    for (let version = RULES_VERSION; version > 0; version--)
      if (known.some((options) => hashOfTable(version, options) === hash)) return true;
    return false;
  }

  /** The table for a write over this head. */
  #tableAfter(before: EncodedHead | null): MergeTable {
    const kept = this.keepsTables ? this.tables.get(decodeTable(before?.mergeMetadata ?? null)) : null;
    return kept ?? (this.hasReleasedMember ? this.tables.released : this.tables.own);
  }

  /**
   * The merge metadata of a write.
   * @param before the only head of the key; null if the key does not exist
   * @param isStable whether all members know a write
   * @param marks of the ties in a custom resource (validity/ties.ts)
   * @returns null if the value is not a Kubernetes object, or if merging would inflate it. The author decides
   *   that, because replicas of all versions treat a write without metadata as opaque
   */
  metadataForWrite(
    before: EncodedHead | null,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
    marks: readonly string[] = [],
  ): Uint8Array | null {
    if (isTooLargeIfEscaped(value)) return null;
    const table = this.#tableAfter(before);
    return metadataOf(table, withMarks(dotsOfWrite(table, before, value, isStable), marks), before, isStable);
  }

  /**
   * The merge metadata of a deletion.
   * @param heads of the key
   */
  metadataForDeletion(heads: readonly EncodedHead[], isStable: (stamp: Stamp) => boolean): Uint8Array | null {
    const deleted = heads.map((head) => {
      const created = head.value === null ? null : this.#creationDotOf(head);
      return {
        stamp: head.stamp,
        context: NO_CONTEXT,
        object: head.value,
        dots: created === null ? null : new Dots(created, STABLE_DOT, new Map()),
        knownDeletions: decodeDeletions(head.mergeMetadata, head.stamp),
      };
    });
    return encodeDeletions(deletionsOf(deleted, isStable), null);
  }

  /** The merge metadata of a write that replaces several heads. */
  metadataForWriteOverMerge(
    before: MergeResult,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
    marks: readonly string[] = [],
  ): Uint8Array | null {
    if (isTooLargeIfEscaped(value)) return null;
    const table = this.keepsTables ? before.table : this.tables.own;
    const dots = withMarks(dotsOfWriteOverMerge(table, before, value, isStable), marks);
    return dots === null ? null : withDeletions(before.heads, encodeMetadata(dots, table.id), isStable);
  }

  /** The merge metadata of a merge record, whose dots are all stable. */
  metadataForMergeRecord({ objectCreated, stamps, table }: MergeResult): Uint8Array {
    const metadata =
      objectCreated === null
        ? null
        : encodeMetadata(new Dots(objectCreated, STABLE_DOT, new Map()), table.id);
    return encodeReplaced(stamps, metadata);
  }

  /**
   * The same if the record has another value than the heads merge to. It counts as a change of the fields
   * that differ, so that it merges with writes that are still on their way.
   */
  metadataForKeptValue(
    before: MergeResult,
    value: Uint8Array | null,
    isStable: (stamp: Stamp) => boolean,
  ): Uint8Array {
    return encodeReplaced(
      before.stamps,
      value === null ? null : this.metadataForWriteOverMerge(before, value, isStable),
    );
  }

  /**
   * Whether `after` is a different object with the name of `before`. Compares when they were created, without
   * decoding them.
   */
  isDifferentObject(before: EncodedHead | null, after: EncodedHead): boolean {
    if (before === null || before.value === null || after.value === null) return false;
    const [a, b] = [this.#creationDotOf(before), this.#creationDotOf(after)];
    return a !== null && b !== null && !sameStamp(a, b);
  }

  /**
   * Whether the metadata shows that a deletion has no part in what the heads merge to: its author had seen
   * none of their objects, and no head is a merge record that it could have overwritten.
   * @param heads with the deletion. None may be opaque, which their metadata does not always show
   */
  deletesNothing(deletion: EncodedHead, heads: readonly EncodedHead[]): boolean {
    return heads.every((head) => {
      if (decodeReplaced(head.mergeMetadata, head.stamp).length > 0) return false;
      if (head.value === null) return true;
      const created = this.#creationDotOf(head);
      return created !== null && !inContext(deletion.context(), created);
    });
  }

  decode(head: EncodedHead): DecodedHead {
    return this.#decodeWith(head, this.tables.get(decodeTable(head.mergeMetadata)));
  }

  /** @param table null: the value stays opaque */
  #decodeWith(head: EncodedHead, table: MergeTable | null): DecodedHead {
    const { stamp, value } = head;
    const knownDeletions = decodeDeletions(head.mergeMetadata, stamp);
    const replaced = decodeReplaced(head.mergeMetadata, stamp);
    if (value === null)
      return { stamp, context: head.context(), object: null, dots: null, knownDeletions, replaced };
    const dots = table === null ? null : decodeMetadata(head.mergeMetadata!, stamp, table.id);
    const object = dots === null ? null : decode(value);
    const common = { stamp, context: head.context(), knownDeletions, replaced };
    return object === null
      ? { ...common, object: 'opaque', dots: null, keyCreated: creationOfHead(head) }
      : { ...common, object, dots, table: table! };
  }

  /**
   * What the heads of a key merge to.
   * @param heads in any order
   * @param values of the heads, in the same order
   */
  resolve(heads: readonly DecodedHead[], values: readonly (Uint8Array | null)[]): MergeResult {
    const named = heads.flatMap((head) => (isOverwritten(head, heads) ? [] : (head.table ?? [])));
    const [table = this.tables.own, ...others] = new Set(named);
    const compared: readonly DecodedHead[] =
      this.lastWriterWins || others.length > 0
        ? heads.map((head) => (head.object === null ? head : { ...head, object: 'opaque', dots: null }))
        : heads;
    // Members that do not merge treat a merge record like any other write.
    const resolve = this.lastWriterWins ? resolveWrites : resolveHeads;
    const resolution = resolve(compared, table.policy);
    const value =
      resolution.from === DELETED
        ? null
        : resolution.from === MERGED
          ? encode(resolution.object!)
          : values[resolution.from]!;
    // With different tables, the next write continues under that of the sibling that has won.
    const nextTable = heads[resolution.from]?.table ?? table;
    return { ...resolution, ...identitiesOf(resolution, heads), value, table: nextTable, heads, values };
  }

  /**
   * What heads merge to if decoding or merging them has thrown: the later write wins, as if the values were
   * opaque. Both depend only on the heads, so all replicas fail alike. If only some do, for lack of memory
   * for example, the merge record makes their values equal.
   */
  resolveAfterFailure(heads: readonly EncodedHead[]): MergeResult {
    const result = this.resolve(
      heads.map((head) => this.#decodeWith(head, null)),
      heads.map(({ value }) => value),
    );
    return { ...result, decisions: result.decisions.map((decision) => ({ ...decision, rule: 'failed' })) };
  }

  #creationDotOf({ mergeMetadata, stamp }: EncodedHead): Stamp | null {
    return mergeMetadata === null ? null : decodeCreationDot(mergeMetadata, stamp);
  }
}

/** @param dots null: the value is not a Kubernetes object */
function metadataOf(
  table: MergeTable,
  dots: Dots | null,
  before: EncodedHead | null,
  isStable: (stamp: Stamp) => boolean,
): Uint8Array | null {
  if (dots === null) return null;
  const metadata = encodeMetadata(dots, table.id);
  const knownDeletions = before === null ? [] : decodeDeletions(before.mergeMetadata, before.stamp);
  return knownDeletions.length === 0 ? metadata : withDeletions([{ knownDeletions }], metadata, isStable);
}

function withDeletions(
  heads: readonly Pick<DecodedHead, 'knownDeletions'>[],
  metadata: Uint8Array,
  isStable: (stamp: Stamp) => boolean,
): Uint8Array | null {
  return encodeDeletions(stillToName(heads, decodeCreationDot(metadata, OWN_DOT), isStable), metadata);
}
