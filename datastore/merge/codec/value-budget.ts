/**
 * Bounds the time for which an object holds the event loop. That time depends on the number of its values,
 * not on its bytes.
 *
 * An object with more than `limits.values_max` values is decoded again, and its large fields are *folded*:
 * they stay bytes, and merge as one value each (docs/merging.md#large-objects). Which fields are folded
 * depends only on the bytes of the object, so it is the same at all replicas.
 */
import { isFolded, nodeAt, type FieldsNode } from '../tree.ts';
import { MalformedObject } from './errors.ts';
import { limits } from './limits.ts';

/** `spec` is on the first level, `spec.versions` on the second. */
const FOLDED_LEVELS = 2;

class TooManyValues extends MalformedObject {}

export class ValueBudget {
  #left: number;
  /** The field that is being read must leave this much. */
  #reserved = 0;
  #levels: number;

  constructor(values: number, foldedLevels = 0) {
    this.#left = values;
    this.#levels = foldedLevels;
  }

  /** Counts a value. Throws MalformedObject if it is one too many. */
  spend(): void {
    if (this.#left <= this.#reserved) throw new TooManyValues('too many values');
    this.#left--;
  }

  /** Whether the fields at hand are read with `tryField`. */
  get folds(): boolean {
    return this.#levels > 0;
  }

  /**
   * Reads a field with half of the values that are left, so that some remain for the fields after it.
   * @param hasNamedFields false for a list. Its elements are never folded in part, because the elements of
   *   a set are identified by their content
   * @returns false if that is not enough: the field is to be folded
   */
  tryField(hasNamedFields: boolean, read: () => void): boolean {
    const [reserved, levels] = [this.#reserved, this.#levels];
    this.#reserved = Math.floor((this.#left + reserved) / 2);
    this.#levels = hasNamedFields ? levels - 1 : 0;
    try {
      read();
      return true;
    } catch (error) {
      if (error instanceof TooManyValues) return false;
      throw error;
    } finally {
      this.#reserved = reserved;
      this.#levels = levels;
    }
  }
}

/** For comparing two versions of an object. If it is used up, they are decoded with `readWithinBudget`. */
export const budgetOfDiff = (): ValueBudget => new ValueBudget(2 * limits.values_max);

/** Reads the tree of an object, if necessary with folded fields. Throws MalformedObject. */
export function readWithinBudget(read: (budget: ValueBudget) => FieldsNode): FieldsNode {
  try {
    return read(new ValueBudget(limits.values_max));
  } catch (error) {
    if (!(error instanceof TooManyValues)) throw error;
  }
  const tree = read(new ValueBudget(limits.values_max, FOLDED_LEVELS));
  // The rules for deletions need them.
  if (isFolded(nodeAt(tree, 'metadata')) || isFolded(nodeAt(tree, 'metadata', 'finalizers')))
    throw new MalformedObject('too much metadata');
  return tree;
}
