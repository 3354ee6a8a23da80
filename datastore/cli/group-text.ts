/** What the commands, the page and the kubectl plugin say about a group. */
import { printable } from '../base/printable.ts';
import { oneLine, wrapText } from '../base/text.ts';
import type { GroupKind, GroupStatus, WitnessStatus } from '../group/status.ts';

const WIDTH = 100;

/** null while it is not known: a new group reports that it merges until its members have met. */
export function kindOf({ kind = 'merging', primary }: GroupStatus): GroupKind | null {
  return kind === 'merging' && primary === null ? null : kind;
}

/** Whether the member with this name is in a quorum group, and does not vote there. */
export const isLearner = (name: string, { voters }: GroupStatus): boolean => voters?.includes(name) === false;

function groupSentence(group: GroupStatus): string | null {
  const kind = kindOf(group);
  if (kind === null) return null;
  return kind === 'merging'
    ? `Group ${group.name} is a merging group: a member that is cut off goes on alone.`
    : `Group ${group.name} is a quorum group. Voters: ${group.voters?.join(', ') || 'not known yet'}.`;
}

/** The problem itself is among those of the replica. */
function witnessSentence(group: string, { description, inReach, inSync, problem }: WitnessStatus): string {
  return (
    `Witness of group ${group}: ${description}${inReach ? '' : ' (out of reach)'}. ` +
    `In sync: ${inSync.join(', ') || 'not known'}. ` +
    (problem === null ? 'Either voter may fail.' : 'The next fault would stop the group.')
  );
}

/** Kind, voters and witness of each group. Where its members disagree, each line names those that say so. */
export function groupLines(
  replicas: readonly { readonly name: string; readonly group?: GroupStatus | null | undefined }[],
): string[] {
  const said = replicas.flatMap(({ name, group }) => {
    if (!group) return [];
    const sentences = [
      groupSentence(group),
      group.witness ? witnessSentence(group.name, group.witness) : null,
    ];
    return sentences.flatMap((sentence, line) =>
      sentence === null ? [] : { name, topic: `${line} ${group.name}`, sentence },
    );
  });
  return [...Map.groupBy(said, ({ topic }) => topic).values()].flatMap((members) => {
    const views = Map.groupBy(members, ({ sentence }) => sentence);
    return [...views].map(([sentence, sayers]) =>
      printable(
        views.size === 1
          ? sentence
          : `${sentence} (As seen by ${sayers.map(({ name }) => name).join(', ')}.)`,
      ),
    );
  });
}

/** What an override of the quorum risks, a paragraph each. */
export const OVERRIDE_RISKS: readonly string[] = [
  `
    Switch the other voters off first. If they still run, the group has two primaries, and two clients can hold
    one lock. When the parts meet, the others lose their history, and their clients list again.`,
  `
    The survivor may lack the last acknowledged writes. They return with a disk that has them, and are then
    merged with what was written since, without a check of their conditions.`,
  'Writes that had failed can take effect.',
  'Clients list again, and revisions have 15 digits from now on.',
].map(oneLine);

/** What a person must read before the member with this name overrides the quorum of its group. */
export function overrideWarning(name: string, group: GroupStatus): string {
  const absent = group.members.filter(({ inReach }) => !inReach).map((member) => member.name);
  const intro =
    `${name} will go on as the only voter of group ${group.name}` +
    (absent.length === 0 ? '.' : `, without ${absent.join(', ')}.`) +
    ' This cannot be undone.';
  const risks = OVERRIDE_RISKS.map((risk) => `- ${wrapText(risk, WIDTH - 2, '  ').trimStart()}`);
  return `${wrapText(printable(intro), WIDTH)}\n\n${risks.join('\n')}\n`;
}

/**
 * Why there is nothing to override, so that nobody is asked in vain; null if there may be. The replica checks
 * again, and has further reasons to refuse.
 */
export function needlessOverride(name: string, group: GroupStatus): string | null {
  if (group.kind === undefined || kindOf(group) === 'merging')
    return `group ${group.name} is a merging group, which goes on by itself`;
  return group.kind === 'quorum' && group.hasMajority === true
    ? `${name} reaches a quorum, so group ${group.name} goes on by itself`
    : null;
}
