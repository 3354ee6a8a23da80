/** Generates the list of merge rules in docs/merging.md. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { allRules, simpleRules } from '../../datastore/merge/policy/rules.ts';
import { commonDecisions } from '../../datastore/merge/resolve/decision.ts';

const page = join(import.meta.dirname, '../../docs/merging.md');
const start = '<!-- Start of the generated part (npm run generate) -->\n<!-- prettier-ignore-start -->\n';
const end = '<!-- prettier-ignore-end -->\n<!-- End of the generated part -->\n';

/** Returns docs/merging.md with an updated generated part. */
export function mergingMarkdown(): string {
  const text = readFileSync(page, 'utf8');
  const [from, to] = [text.indexOf(start), text.indexOf(end)];
  if (from < 0 || to < from) throw new Error('docs/merging.md has no markers for its generated part');
  return text.slice(0, from + start.length) + rulesMarkdown() + text.slice(to);
}

function rulesMarkdown(): string {
  const rules = allRules.map(({ rule, meaning }) => `- \`${rule}\`: ${meaning}`);
  const decisions = Object.entries(commonDecisions).map(([name, meaning]) => `- \`${name}\`: ${meaning}`);
  // Rules that choose by value are reported under their own names.
  const byValue = Object.values(simpleRules).flatMap(({ method }) =>
    method.kind === 'value' && method.reportedAs !== null && !(method.reportedAs in commonDecisions)
      ? [`\`${method.reportedAs}\``]
      : [],
  );
  return `
### Rules

A path of an object merges by one of these rules. Without a rule, it merges as its schema says: structs and
maps field by field unless Kubernetes declares them atomic, lists element by element if Kubernetes documents a
key, everything else as one value.

${rules.join('\n')}

### Reported conflicts

\`edgestore conflicts\` and the metric \`edgestore_merge_conflicts_total\` name the rule by which
something was lost.

${decisions.join('\n')}
- ${byValue.join(', ')}: The rule of this name chose the value.
- \`namespace\`: The object was written into a namespace that another site had deleted.
- \`unseen\`: Only a quarantined data directory holds the write, and it was not salvaged.
- \`disconnected\`: Users or roles were changed at a replica that was not connected. Nothing was lost.

`;
}
