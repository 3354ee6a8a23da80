/** Label selectors as kubectl takes them: `tier=store,region in (north,west),!test`. */

export type Labels = ReadonlyMap<string, string>;
export type Selector = (labels: Labels) => boolean;

const KEY = '([A-Za-z0-9][\\w./-]*)';
const EXISTS = new RegExp(`^(!?)\\s*${KEY}$`);
const EQUALS = new RegExp(`^${KEY}\\s*(==?|!=)\\s*([\\w.-]*)$`);
const IN = new RegExp(`^${KEY}\\s+(in|notin)\\s*\\(([\\w.,\\s-]*)\\)$`);
const LENGTH_MAX = 16_384;

function parseRequirement(text: string): Selector | null {
  const [, not, existing] = EXISTS.exec(text) ?? [];
  if (existing !== undefined) return (labels) => labels.has(existing) === (not === '');
  const [, key, operator, values] = EQUALS.exec(text) ?? IN.exec(text) ?? [];
  if (key === undefined) return null;
  const wanted = new Set<string | undefined>(values!.split(',').map((value) => value.trim()));
  const isNegated = operator === '!=' || operator === 'notin';
  return (labels) => wanted.has(labels.get(key)) !== isNegated;
}

/** The empty selector matches everything. @returns null if it is malformed */
export function parseSelector(text: string): Selector | null {
  if (text.trim() === '') return () => true;
  if (text.length > LENGTH_MAX) return null;
  const requirements = text.split(/,(?![^(]*\))/).map((part) => parseRequirement(part.trim()));
  if (!requirements.every((requirement) => requirement !== null)) return null;
  return (labels) => requirements.every((requirement) => requirement(labels));
}

const PARSED_MAX = 4_096;
const parsed = new Map<string, Selector | null>();

/** Remembers what it has parsed, because each selector is tried on every site. A malformed one selects none. */
export function selects(text: string, labels: Labels): boolean {
  if (!parsed.has(text)) {
    if (parsed.size >= PARSED_MAX) parsed.clear();
    parsed.set(text, parseSelector(text));
  }
  return parsed.get(text)?.(labels) ?? false;
}
