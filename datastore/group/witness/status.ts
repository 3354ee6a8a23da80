/** Says whether either voter may fail now, and if not, why. */
import type { Body } from '../messages.ts';
import type { GroupParts } from '../parts.ts';
import type { WitnessStatus } from '../status.ts';
import type { Contact } from './contact.ts';
import type { Partner } from './partner.ts';
import type { Verdict } from './value.ts';

export interface WitnessFacts {
  readonly contact: Contact | null;
  readonly verdict: Verdict | null;
  readonly partner: Partner;
  readonly told: Body<'witnessed'> | null;
  readonly isAlone: boolean;
  readonly isClaiming: boolean;
}

const VERDICTS = {
  void:
    "the witness's key is missing or outdated, as in a new or restored store. " +
    'It is created when both voters run, or by one that already goes on alone',
  overridden: 'the quorum has been overridden at the other voter',
  foreign:
    "the witness's key belongs to something else. " +
    'Give this group its own --witness-key, or delete the key if its group no longer exists',
} as const;

export function witnessStatus(parts: GroupParts, facts: WitnessFacts): WitnessStatus {
  const { contact, verdict, partner, isAlone } = facts;
  const { voters } = parts.store.entries.lineage;
  const inSync = parts.roster
    .namesOf(voters.filter(({ disk }) => verdict?.value?.inSync.includes(disk)))
    .sort();
  const cause = keyProblem(parts, facts) ?? voterProblem(parts, facts, inSync);
  const effect =
    voters.length > 2
      ? 'the witness is not in use'
      : partner.isMissed && !isAlone
        ? 'this replica may not go on alone'
        : 'the next fault would stop the group';
  return {
    description: contact?.key.description ?? '',
    inReach: contact?.reading != null,
    inSync,
    problem: cause === null ? null : `${effect}: ${cause}`,
  };
}

function keyProblem({ store }: GroupParts, { contact, verdict }: WitnessFacts): string | null {
  if (contact === null) return 'this replica has no --witness';
  if (contact.failure !== null) return `the witness cannot be used: ${contact.failure}`;
  if (verdict === null) return 'the witness has not answered yet';
  if (store.entries.lineage.votersMax !== 2) return 'not all members have met with --witness yet';
  return verdict.kind === 'valid' ? null : VERDICTS[verdict.kind];
}

function voterProblem({ store, roster }: GroupParts, facts: WitnessFacts, inSync: string[]): string | null {
  const { partner, told, verdict } = facts;
  if (partner.voter === undefined) return 'the group has only one voter';
  if (inSync.length < 2)
    return `only ${inSync[0] ?? 'another member'} is known to have all acknowledged writes`;
  const name = roster.namesOf([partner.voter]).join();
  if (!store.disk.isWritable) return "this replica's disk is full";
  if (!partner.keepsUp) return `this replica and ${name} do not confirm each other's writes`;
  if (facts.isClaiming) return 'this replica has asked the witness to let it go on alone';
  const { id, epoch } = verdict!.value!;
  return told?.id === id && told.epoch === epoch
    ? null
    : `${name} does not reach the witness, or has read another value there`;
}
