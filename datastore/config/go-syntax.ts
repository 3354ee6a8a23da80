/** Parsers for values as Go writes them, so that values from scripts for etcd mean the same. */

/** Go's strconv.ParseBool; undefined if malformed. */
export function parseBool(text: string): boolean | undefined {
  if (['1', 't', 'T', 'TRUE', 'true', 'True'].includes(text)) return true;
  if (['0', 'f', 'F', 'FALSE', 'false', 'False'].includes(text)) return false;
  return undefined;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
};

/** Go's time.ParseDuration ("1h30m", "300ms", "0"), in milliseconds; undefined if malformed. */
export function parseDuration(text: string): number | undefined {
  if (/^[+-]?0$/.test(text)) return 0;
  const match = /^([+-]?)((?:(?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|μs|ms|s|m|h))+)$/.exec(text);
  if (match === null) return undefined;
  let totalMs = 0;
  for (const [, number, unit] of (match[2] ?? '').matchAll(/(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|μs|ms|s|m|h)/g)) {
    totalMs += Number(number) * (UNIT_MS[unit ?? ''] ?? 0);
  }
  return match[1] === '-' ? -totalMs : totalMs;
}

/**
 * An integer with Go's prefixes 0x, 0o and 0b, and underscores. Undefined if malformed or out of range. Go
 * has 64 bits, and people write the largest number for "no limit": it is rounded down to 53.
 */
export function parseInteger(text: string, min: number, max: number): number | undefined {
  if (!/^[+-]?(0[xX][0-9a-fA-F_]+|0[oO][0-7_]+|0[bB][01_]+|[0-9][0-9_]*)$/.test(text)) return undefined;
  const digits = Number(text.replace(/^[+-]/, '').replaceAll('_', ''));
  if (!(digits <= 2 ** 64)) return undefined;
  const size = Math.min(digits, Number.MAX_SAFE_INTEGER);
  const value = text.startsWith('-') ? 0 - size : size;
  return value >= min && value <= max ? value : undefined;
}

/** A comma-separated list, without the blanks around its parts. */
export function parseList(text: string): string[] {
  return text === '' ? [] : text.split(',').map((part) => part.trim());
}
