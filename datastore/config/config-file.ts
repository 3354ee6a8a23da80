/** Reads etcd's config file, which is YAML or JSON, as leniently as etcd's Go libraries do. */
import {
  CORE_SCHEMA,
  FAILSAFE_SCHEMA,
  NOT_RESOLVED,
  Schema,
  defineScalarTag,
  loadAll,
  mergeTag,
} from 'js-yaml';
import { isLegacyName } from './compatibility.ts';
import { durationHint } from './durations.ts';
import { ConfigError } from './errors.ts';
import { nothingGiven, type GivenOptions } from './given.ts';
import { parseBool } from './go-syntax.ts';
import type { Option } from './option.ts';
import { findOption, options } from './options.ts';
import { nearest } from './suggest.ts';

/** Digits after a zero. Go reads YAML 1.1, in which they are octal. */
class LeadingZero {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

const leadingZeroTag = defineScalarTag('!leading-zero', {
  implicit: true,
  resolve: (source) => (/^0[0-7]+$/.test(source) ? new LeadingZero(source) : NOT_RESOLVED),
  identify: () => false,
});

const LIKE_GO = new Schema([leadingZeroTag, ...CORE_SCHEMA.tags, mergeTag]);
/** Leaves every value a text. */
const AS_WRITTEN = new Schema([...FAILSAFE_SCHEMA.tags, mergeTag]);

/** The indentation of a line that begins neither a key, an item of a list nor a document. */
const CONTINUATION = /^(?! *(?:#|- |---|\.\.\.|["']?[\w.<-]+["']? *:(?:\s|$)))/gm;

function parseDocument(text: string, schema: Schema): unknown {
  // `json`: of equal keys the last one counts.
  const yaml = { schema, json: true };
  try {
    return loadAll(text, yaml)[0];
  } catch (error) {
    // Go lets lists in brackets and quoted texts go on at any indentation, as in etcd's own sample file.
    try {
      return loadAll(text.replace(/^\uFEFF/, '').replace(CONTINUATION, ' '.repeat(16)), yaml)[0];
    } catch {
      throw new ConfigError(`config file: ${(error as Error).message.split('\n')[0]}`);
    }
  }
}

const isScalar = (value: unknown): value is string | number | boolean =>
  ['string', 'number', 'boolean'].includes(typeof value);
const isMap = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof LeadingZero);
const plain = (value: unknown): unknown => (value instanceof LeadingZero ? Number(value.text) : value);

/** A number of nanoseconds below this was meant to have another unit. */
const NANOSECONDS_MIN = 1_000_000;

/** etcd reads a number as nanoseconds. @throws ConfigError if that cannot be meant, and would do harm */
function nanoseconds({ type }: Option, key: string, number: number, warnings: string[]): string {
  const problem = `${key}: ${number} would be nanoseconds; ${durationHint(String(number))}`;
  if (number > 0 && number < (type.numberMinMs ?? 0) * 1e6) throw new ConfigError(`config file: ${problem}`);
  if (number > 0 && number < NANOSECONDS_MIN) warnings.push(`config file: ${problem}`);
  return `${Number.isInteger(number) ? BigInt(number) : number}ns`;
}

/** Converts a value to what it would be on the command line. */
function flagValue(option: Option, key: string, given: unknown, warnings: string[]): string {
  const { syntax } = option.type;
  if (syntax === 'integer' && given instanceof LeadingZero) return given.text;
  const value = plain(given);
  if (syntax === 'list' && Array.isArray(value)) {
    const items = value.filter((item) => item !== null).map(plain);
    // Lists in lists could be a few lines with anchors, and gigabytes as text.
    if (items.every(isScalar)) return items.join(',');
  }
  if (!isScalar(value)) throw new ConfigError(`config file: ${key} has a value of the wrong type`);
  const text = String(value);
  if (syntax === 'boolean') {
    if (/^(y|yes|on|n|no|off)$/i.test(text)) return String(/^(y|yes|on)$/i.test(text));
    if (parseBool(text) === undefined) throw new ConfigError(`config file: ${key} must be true or false`);
  }
  if (syntax === 'duration' && (typeof value === 'number' || /^\d+(_\d+)+$/.test(text)))
    return nanoseconds(option, key, Number(text.replaceAll('_', '')), warnings);
  return text;
}

/** The document with each value as it is written; undefined if it has explicit types, such as `!!int`. */
function spellingsIn(text: string): unknown {
  try {
    return parseDocument(text, AS_WRITTEN);
  } catch {
    return undefined;
  }
}

/**
 * Warns of texts that YAML has taken for numbers or booleans, such as `007` and `1.10`. They keep the changed
 * value, on which the name of an existing member or data directory may depend.
 */
function changedTexts({ type }: Option, key: string, value: unknown, spelling: unknown): string[] {
  if (type.syntax !== 'text' && type.syntax !== 'list') return [];
  const written: unknown[] = [spelling].flat();
  return [value]
    .flat()
    .map(plain)
    .flatMap((item, i) => {
      const text = written[i];
      if (item === null || typeof text !== 'string' || text === String(item)) return [];
      return `config file: ${key}: ${text} is read as ${String(item)}; write "${text}" to keep it as it is`;
    });
}

const legacyValue = (value: unknown): string => [value].flat().filter(isScalar).join(',');

const pathOf = ({ name, file }: Option): string =>
  file === undefined ? name : `${file.section}.${file.key}`;
const byPath: ReadonlyMap<string, Option> = new Map(options.map((option) => [pathOf(option), option]));
const sections: ReadonlySet<string> = new Set(options.flatMap(({ file }) => file?.section ?? []));

function unknownKey(path: string, key: string): string {
  const paths = [...byPath.keys(), ...sections];
  const section = path.slice(0, -key.length);
  const siblings = paths.filter((one) => one.startsWith(section)).map((one) => one.slice(section.length));
  const sibling = nearest(key, siblings) ?? siblings.find((one) => one.endsWith(`-${key}`));
  // Too much indentation puts a key into the section before it.
  const misplaced = findOption(
    nearest(
      key,
      options.map(({ name }) => name),
    ) ?? key,
  );
  const suggestion = sibling === undefined ? misplaced && pathOf(misplaced) : section + sibling;
  const hint = suggestion === undefined ? '' : ` (did you mean ${suggestion}?)`;
  return `config file: the unknown key ${path} is ignored${hint}`;
}

/** As in etcd, the case of keys does not matter, and unknown keys are ignored. @throws ConfigError */
export function fromFile(text: string): GivenOptions {
  const document = parseDocument(text, LIKE_GO) ?? {};
  if (!isMap(document)) throw new ConfigError('config file: not a map of options');
  const result = nothingGiven();
  const takeAll = (section: string, map: object, spellings: unknown): void => {
    for (const [written, value] of Object.entries(map) as [string, unknown][]) {
      const spelling = (spellings as Record<string, unknown> | undefined)?.[written];
      const key = written.toLowerCase();
      const path = section === '' ? key : `${section}.${key}`;
      const option = section === '' ? findOption(key) : byPath.get(path);
      if (value === null && (option !== undefined || sections.has(path))) continue;
      if (sections.has(path)) {
        if (!isMap(value)) throw new ConfigError(`config file: ${path} is not a map of options`);
        takeAll(path, value, spelling);
      } else if (option !== undefined) {
        result.values.set(option.name, flagValue(option, path, value, result.warnings));
        result.warnings.push(...changedTexts(option, path, value, spelling));
      } else if (isLegacyName(path)) result.ignored.set(path, legacyValue(value));
      else result.warnings.push(unknownKey(path, key));
    }
  };
  takeAll('', document, spellingsIn(text));
  if (Object.keys(document).length === 0)
    result.warnings.push('config file: it is empty, so the defaults apply');
  return result;
}
