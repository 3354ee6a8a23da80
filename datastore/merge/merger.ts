/** Merging as the keyspace uses it: bytes in, bytes out. */
import { createHash } from 'node:crypto';
import { inContext } from '../base/stamp.ts';
import type { Context, Stamp } from '../base/stamp.ts';
import { runAtOnce } from '../host/time-slices.ts';
import {
  comparable,
  comparableInSteps,
  decodeInSteps,
  encodeInSteps,
  isTooLargeIfEscaped,
} from './codec/codec.ts';
import type { DecodedObject } from './codec/codec.ts';
import { decodeBoth, decodeVersionPair } from './diff/pair.ts';
import { diffObjects, newObjectDots } from './diff/tree.ts';
import { Dots, sameStamp, STABLE_DOT } from './dots.ts';
import { DELETED, MERGED, resolveHeads, resolveWrites } from './resolve/resolve.ts';
import type { DecodedHead } from './resolve/resolve.ts';
import { creationOfHead, creationOfResult } from './heads.ts';
import type { EncodedHead, MergeResult } from './heads.ts';
import { deletionsOf, stillToName } from './known-deletions.ts';
import {
  decodeCreationDot,
  decodeDeletions,
  decodeForOverwrite,
  decodeMetadata,
  decodeReplaced,
} from './foreign-metadata.ts';
import {
  encodeDeletions,
  encodeMetadata,
  encodeReplaced,
  OWN_DOT,
  replacedObjectDots,
} from './merge-metadata.ts';
import { detectKind } from './detect-kind.ts';
import { CompiledPolicy } from './policy/compiled-policy.ts';
import { defaultPolicy } from './policy/default-policy.ts';
import type { Policy } from './policy/types.ts';
import { FastDiff } from './diff/fast-path.ts';
import { schemaTable } from './schema/schema.ts';
import type { Steps } from './steps.ts';

/**
 * Part of the hash of the merge tables. Raise it whenever the same heads may merge to different bytes. Merge
 * records that name their siblings did not need that: if an earlier version lets one win over a client's
 * write, the next merge record corrects it. Nor did exact numbers above 2^53, which no real counter reaches:
 * a new version costs all users the merging by field during their upgrade.
 */
const RULES_VERSION = 5;
/** Raise it whenever the paths in merge metadata get another meaning. Older metadata is ignored then. */
const PATHS_VERSION = 2;

export interface MergerOptions {
  /** Only keys with this prefix hold objects that merge. */
  readonly prefix: string;
  readonly policy: Policy;
}

export const defaultMergerOptions: MergerOptions = { prefix: '/registry/', policy: defaultPolicy };

const NO_CONTEXT: Context = new Map();

interface CompiledTables {
  readonly policy: CompiledPolicy;
  readonly hash: string;
  /** The start of a hash of everything that the paths in merge metadata depend on. */
  readonly paths: number;
}

/** Compiling takes milliseconds, and each snapshot needs a merger. */
const known = new WeakMap<MergerOptions, CompiledTables>();

function tablesOf(options: MergerOptions): CompiledTables {
  const before = known.get(options);
  if (before !== undefined) return before;
  const policy = new CompiledPolicy(options.policy);
  const hashOf = (version: number): string =>
    createHash('sha256')
      .update(JSON.stringify([version, options.prefix, policy.hash, schemaTable]))
      .digest('hex')
      .slice(0, 16);
  const paths = Number.parseInt(hashOf(PATHS_VERSION).slice(0, 8), 16);
  const tables = { policy, hash: hashOf(RULES_VERSION), paths };
  known.set(options, tables);
  return tables;
}

/** The dots of a value that continues no object; null if it is none itself. */
function* dotsIfObject(value: Uint8Array, dots = newObjectDots): Steps<Dots | null> {
  return (yield* decodeInSteps(value)) === null ? null : dots;
}

export class Merger {
  /**
   * Of the merge tables: everything that decides the bytes of a merged value. Replicas with different hashes
   * must not merge by field.
   */
  readonly hash: string;
  /**
   * True while the merge tables of the members differ: of concurrent writes the later one wins as a whole,
   * deletions included.
   */
  lastWriterWins = false;
  readonly #prefix: string;
  readonly #policy: CompiledPolicy;
  readonly #fastDiff: FastDiff;
  /** See `CompiledTables.paths`. */
  readonly #tables: number;

  constructor(options: MergerOptions = defaultMergerOptions) {
    const { policy, hash, paths } = tablesOf(options);
    this.hash = hash;
    this.#prefix = options.prefix;
    this.#policy = policy;
    this.#fastDiff = new FastDiff(policy);
    this.#tables = paths;
  }

  appliesTo(key: string): boolean {
    return key.startsWith(this.#prefix);
  }

  /**
   * The merge metadata of a write.
   * @param before the only head of the key; null if the key does not exist
   * @param isStable whether all members know a write
   * @returns null if the value is not a Kubernetes object, or if merging would inflate it. The author decides
   *   that, because replicas of all versions treat a write without metadata as opaque
   */
  metadataForWrite(
    before: EncodedHead | null,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
  ): Uint8Array | null {
    if (isTooLargeIfEscaped(value)) return null;
    const after = comparable(value);
    if (before === null || before.value === null)
      return this.#metadataOf(
        detectKind(after) === '' ? runAtOnce(dotsIfObject(after)) : newObjectDots,
        before,
        isStable,
      );
    const old = comparable(before.value);
    let decoded: Dots | undefined;
    const oldDots = (): Dots => (decoded ??= this.#dotsForOverwrite(before, isStable));
    const dots =
      this.#fastDiff.diff(old, after, oldDots) ??
      runAtOnce(this.#dotsByFullDecode(oldDots(), old, after, isStable));
    return this.#metadataOf(dots, before, isStable);
  }

  /**
   * The same for large objects. For small ones, the generators would take a third of the time.
   * @param isStable must give the same answers in all steps
   */
  *metadataForWriteInSteps(
    before: EncodedHead | null,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
  ): Steps<Uint8Array | null> {
    if (isTooLargeIfEscaped(value)) return null;
    const after = yield* comparableInSteps(value);
    if (before === null || before.value === null)
      return this.#metadataOf(
        detectKind(after) === '' ? yield* dotsIfObject(after) : newObjectDots,
        before,
        isStable,
      );
    const old = yield* comparableInSteps(before.value);
    const oldDots = this.#dotsForOverwrite(before, isStable);
    yield;
    const dots =
      (yield* this.#fastDiff.diffInSteps(old, after, () => oldDots)) ??
      (yield* this.#dotsByFullDecode(oldDots, old, after, isStable));
    yield;
    return this.#metadataOf(dots, before, isStable);
  }

  /** @param dots null: the value is not a Kubernetes object */
  #metadataOf(
    dots: Dots | null,
    before: EncodedHead | null,
    isStable: (stamp: Stamp) => boolean,
  ): Uint8Array | null {
    const metadata = dots === null ? null : encodeMetadata(dots, this.#tables);
    const knownDeletions = before === null ? [] : decodeDeletions(before.mergeMetadata, before.stamp);
    return knownDeletions.length === 0
      ? metadata
      : this.#withDeletions([{ knownDeletions }], metadata, isStable);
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

  #withDeletions(
    heads: readonly Pick<DecodedHead, 'knownDeletions'>[],
    metadata: Uint8Array | null,
    isStable: (stamp: Stamp) => boolean,
  ): Uint8Array | null {
    if (metadata === null) return null;
    const created = decodeCreationDot(metadata, OWN_DOT, this.#tables);
    return encodeDeletions(stillToName(heads, created, isStable), metadata);
  }

  /**
   * @param dots of `old`
   * @returns null if the value is not a Kubernetes object
   */
  *#dotsByFullDecode(
    dots: Dots,
    old: Uint8Array,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
  ): Steps<Dots | null> {
    // An object that replaces an opaque value is no new object: it may only have been decrypted.
    const kind = detectKind(value);
    if (this.#policy.isLight(kind)) {
      const oldKind = detectKind(old);
      return oldKind === kind || oldKind === ''
        ? new Dots(dots.created, STABLE_DOT, new Map())
        : newObjectDots;
    }
    yield;
    const pair = yield* decodeVersionPair(old, value, (object) => this.#policy.forObject(object).root);
    yield;
    if (pair === null) return yield* dotsIfObject(value, replacedObjectDots(dots.created));
    const changed = yield* this.#dotsOfChange(pair.before, dots, pair.after, isStable);
    // The unchanged fields are listed instead of the changed ones, so none may be left out.
    const whole = pair.isIncomplete && changed.defaultDot === OWN_DOT ? yield* decodeBoth(old, value) : null;
    yield;
    return whole === null ? changed : yield* this.#dotsOfChange(whole.before, dots, whole.after, isStable);
  }

  /** The dots of a head that is about to be replaced. */
  #dotsForOverwrite(head: EncodedHead, isStable: (stamp: Stamp) => boolean): Dots {
    const { mergeMetadata, stamp } = head;
    const dots =
      mergeMetadata === null ? null : decodeForOverwrite(mergeMetadata, stamp, this.#tables, isStable);
    return dots ?? new Dots(creationOfHead(head), isStable(stamp) ? STABLE_DOT : stamp, new Map());
  }

  /** The merge metadata of a write that replaces several heads. */
  *metadataForWriteOverMerge(
    before: MergeResult,
    value: Uint8Array,
    isStable: (stamp: Stamp) => boolean,
  ): Steps<Uint8Array | null> {
    if (isTooLargeIfEscaped(value)) return null;
    const after = yield* decodeInSteps(value);
    if (after === null) return null;
    yield;
    const dots =
      before.object === null || before.dots === null
        ? replacedObjectDots(creationOfResult(before) ?? OWN_DOT)
        : yield* this.#dotsOfChange(before.object, before.dots, after, isStable);
    yield;
    return this.#withDeletions(before.heads, encodeMetadata(dots, this.#tables), isStable);
  }

  *#dotsOfChange(
    before: DecodedObject,
    dots: Dots,
    after: DecodedObject,
    isStable: (stamp: Stamp) => boolean,
  ): Steps<Dots> {
    if (after.uid !== before.uid || after.kind !== before.kind) return newObjectDots;
    return yield* diffObjects(before, dots, after, this.#policy.forObject(after), isStable);
  }

  /** The merge metadata of a merge record, whose dots are all stable. */
  metadataForMergeRecord({ dots, value, heads }: MergeResult): Uint8Array {
    const metadata =
      value === null || dots === null
        ? null
        : encodeMetadata(new Dots(dots.created, STABLE_DOT, new Map()), this.#tables);
    return encodeReplaced(
      heads.map(({ stamp }) => stamp),
      metadata,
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
    return runAtOnce(this.decodeInSteps(head));
  }

  decodeInSteps(head: EncodedHead): Steps<DecodedHead> {
    return this.#decodeWith(head, head.value === null ? null : this.#dotsOf(head));
  }

  /** @param dots null: the value stays opaque */
  *#decodeWith(head: EncodedHead, dots: Dots | null): Steps<DecodedHead> {
    const { stamp, value } = head;
    const knownDeletions = decodeDeletions(head.mergeMetadata, stamp);
    const replaced = decodeReplaced(head.mergeMetadata, stamp);
    if (value === null)
      return { stamp, context: head.context(), object: null, dots: null, knownDeletions, replaced };
    const object = dots === null ? null : yield* decodeInSteps(value);
    const common = { stamp, context: head.context(), knownDeletions, replaced };
    return object === null
      ? { ...common, object: 'opaque', dots: null, keyCreated: creationOfHead(head) }
      : { ...common, object, dots };
  }

  /**
   * What the heads of a key merge to.
   * @param heads in any order
   * @param values of the heads, in the same order
   */
  resolve(heads: readonly DecodedHead[], values: readonly (Uint8Array | null)[]): MergeResult {
    return runAtOnce(this.resolveInSteps(heads, values));
  }

  *resolveInSteps(heads: readonly DecodedHead[], values: readonly (Uint8Array | null)[]): Steps<MergeResult> {
    const compared: readonly DecodedHead[] = this.lastWriterWins
      ? heads.map((head) => (head.object === null ? head : { ...head, object: 'opaque', dots: null }))
      : heads;
    // Members that do not merge treat a merge record like any other write.
    const resolve = this.lastWriterWins ? resolveWrites : resolveHeads;
    const resolution = yield* resolve(compared, this.#policy);
    if (resolution.from === MERGED) yield;
    const value =
      resolution.from === DELETED
        ? null
        : resolution.from === MERGED
          ? yield* encodeInSteps(resolution.object!)
          : values[resolution.from]!;
    return { ...resolution, value, heads, values };
  }

  /**
   * What heads merge to if decoding or merging them has thrown: the later write wins, as if the values were
   * opaque. Both depend only on the heads, so all replicas fail alike. If only some do, for lack of memory
   * for example, the merge record makes their values equal.
   */
  resolveAfterFailure(heads: readonly EncodedHead[]): MergeResult {
    const result = this.resolve(
      heads.map((head) => runAtOnce(this.#decodeWith(head, null))),
      heads.map(({ value }) => value),
    );
    return { ...result, decisions: result.decisions.map((decision) => ({ ...decision, rule: 'failed' })) };
  }

  #creationDotOf({ mergeMetadata, stamp }: EncodedHead): Stamp | null {
    return mergeMetadata === null ? null : decodeCreationDot(mergeMetadata, stamp, this.#tables);
  }

  #dotsOf({ mergeMetadata, stamp }: EncodedHead): Dots | null {
    return mergeMetadata === null ? null : decodeMetadata(mergeMetadata, stamp, this.#tables);
  }
}
