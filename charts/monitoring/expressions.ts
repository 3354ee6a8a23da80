/** Finds the metrics in PromQL expressions. */

const keywords = new Set([
  'and',
  'or',
  'unless',
  'bool',
  'offset',
  'by',
  'without',
  'on',
  'ignoring',
  'group_left',
  'group_right',
  'inf',
  'nan',
  'atan2',
]);

/** The names of the metrics in an expression, each once, without labels and functions. */
export function metricsOf(expr: string): string[] {
  const bare = expr
    .replace(/"(?:[^"\\]|\\.)*"/g, '""')
    .replace(/\{[^}]*\}/g, ' ') // label matchers
    .replace(/\[[^\]]*\]/g, ' ') // ranges
    .replace(/\b(by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/g, ' ');
  const names = [...bare.matchAll(/[a-zA-Z_:][\w:]*(?!\w|\s*\()/g)]
    .filter(({ index }) => !/[\w.]/.test(bare[index - 1] ?? ' '))
    .map(([name]) => name)
    .filter((name) => !keywords.has(name.toLowerCase()));
  return [...new Set(names)];
}

/** Replaces the variables of a dashboard in an expression. @throws Error if a variable has no value */
export function withVariables(expr: string, values: Readonly<Record<string, string>>): string {
  return expr.replace(/\$([a-z_]\w*)/g, (_, name: string) => {
    const value = values[name];
    if (value === undefined) throw new Error(`no variable $${name}: ${expr}`);
    return value;
  });
}

/** The names of the metrics of which an expression takes a rate or an increase. */
export const ratedMetricsOf = (expr: string): string[] =>
  [...expr.matchAll(/\b(?:i?rate|increase)\(([\w:]+)/g)].map(([, name]) => name!);
