/** Writes docs/merging-pairs.md. The test has checked each outcome against the exceptions of its subject. */
import type { PairResult } from './pairs.ts';
import type { Subject } from './subject.ts';

/** The results of one kind, with merging by field and without merging. */
export interface SubjectResults {
  readonly subject: Subject;
  readonly byField: readonly PairResult[];
  readonly byObject: readonly PairResult[];
}

/** The number of edits that the objects do not show. */
export const lost = (found: readonly PairResult[]): number =>
  found.reduce((sum, { outcome }) => sum + (outcome === 'both' ? 0 : outcome === 'none' ? 2 : 1), 0);

export function markdown(found: readonly SubjectResults[]): string {
  return `# Pairs of edits

Two disconnected sites change the same object, each with one edit.
\`node e2e/kubernetes/merge/main.ts --write\` makes every pair with two real apiservers, and writes this page.
${found.flatMap(section).join('\n')}
`;
}

function section({ subject, byField, byObject }: SubjectResults): string[] {
  const { edits, reasons } = subject;
  const nameOf = (pair: string): string => {
    const [first, second] = pair.split(' ').map((edit) => edits[edit]!.name);
    return first === second ? `each ${first}` : `one ${first}, the other ${second}`;
  };
  const names = Object.values(edits).map(({ name }) => name);
  return [
    '',
    `## A ${subject.kind}`,
    '',
    `A site ${names.slice(0, -1).join(', ')}, or ${names.at(-1)}. Both edits survive, except in these cases:`,
    '',
    ...[...Map.groupBy(Object.keys(reasons), (pair) => reasons[pair]!)].map(
      ([why, pairs]) => `- ${why} (${pairs.map(nameOf).join('; ')})`,
    ),
    '- a deletion wins over all other edits',
    '',
    `Of ${2 * byField.length} edits, ${lost(byField)} are lost. ` +
      `Without merging (\`--merge off\`), ${lost(byObject)} are lost.`,
  ];
}
