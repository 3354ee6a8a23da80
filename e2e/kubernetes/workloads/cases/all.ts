/** The fixed schedules. `--case` takes their names, or their places in this list, from 1. */
import type { Schedule } from '../scene.ts';
import { generation, secretKeys, validEdits } from './edits.ts';
import { cronJob, job, statefulSet } from './jobs.ts';
import { lostEdits } from './lost-edits.ts';
import { deadMachine, deadNode, deadNodeInPartition } from './machines.ts';
import { deletedNamespace, droppedVersion, helmUpgrades, sameAccount } from './needs-a-person.ts';
import { deletedClaim, sameManifests, workAfterHeal } from './people.ts';
import { daemonSet, rollouts, scaleDown, tolerations, untouched } from './pods.ts';
import { sameClaim, sameVolume } from './volumes.ts';

export const CASES: readonly Schedule[] = [
  scaleDown,
  untouched,
  tolerations,
  daemonSet,
  rollouts,
  cronJob,
  job,
  sameClaim,
  sameVolume,
  statefulSet,
  deletedNamespace,
  droppedVersion,
  sameAccount,
  secretKeys,
  helmUpgrades,
  generation,
  validEdits,
  deadMachine('a'),
  deadMachine('b'),
  deadNode,
  lostEdits,
  sameManifests,
  deletedClaim,
  workAfterHeal,
  deadNodeInPartition,
];
