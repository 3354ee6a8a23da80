/**
 * The parts of EdgeStore of which a simulated process consists: those of these sources, or those of an
 * earlier release, so that a cluster can be upgraded one replica after the other.
 */
import { EtcdError } from '../../../base/errors.ts';
import { DrainController } from '../../../server/lifecycle/drain.ts';
import { explainFatalError, RemovedError, StaleDataError } from '../../../server/lifecycle/errors.ts';
import { identify, memberIdFor } from '../../../server/lifecycle/identity.ts';
import { finishQuarantine, quarantineDataDir } from '../../../server/lifecycle/salvage/quarantine.ts';
import { Replication } from '../../../server/lifecycle/replication.ts';
import { ServingState } from '../../../server/lifecycle/serving.ts';
import { WriteAcks } from '../../../server/lifecycle/write-acks.ts';
import { Merger } from '../../../merge/merger.ts';
import { ForgottenDeletionError } from '../../../replication/update-errors.ts';
import { StaleDiskError } from '../../../replication/replica.ts';
import { openStore } from '../../../store/open-store.ts';

export const present = {
  DrainController,
  explainFatalError,
  finishQuarantine,
  identify,
  memberIdFor,
  Merger,
  openStore,
  quarantineDataDir,
  Replication,
  ServingState,
  WriteAcks,
};
export type Program = typeof present;

/** These sources as an earlier release, to which the simulation gives another merge table or other rules. */
export const earlierBuild: Program = { ...present };

/** As the releases up to 0.5.0 have them. */
const MODULES = [
  'lifecycle/drain.ts',
  'lifecycle/errors.ts',
  'lifecycle/identity.ts',
  'lifecycle/quarantine.ts',
  'lifecycle/replication.ts',
  'lifecycle/serving.ts',
  'lifecycle/write-acks.ts',
  'merge/merger.ts',
  'store/open-store.ts',
];

/** @param sources the URL of a checkout of the release, with its `node_modules` */
export async function loadProgram(sources: URL): Promise<Program> {
  const modules = await Promise.all(
    MODULES.map((name) => import(new URL(`datastore/${name}`, sources).href) as Promise<Partial<Program>>),
  );
  // The errors of the release have classes of their own.
  for (const type of [EtcdError, ForgottenDeletionError, RemovedError, StaleDataError, StaleDiskError])
    Object.defineProperty(type, Symbol.hasInstance, {
      value: (error: unknown) => (error as Error | null)?.name === type.name,
    });
  return Object.assign({}, ...modules) as Program;
}
