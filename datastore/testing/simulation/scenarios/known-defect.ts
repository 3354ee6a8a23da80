import { describe, expect, test } from '@jest/globals';
import type { PlantedBug } from '../cluster/planted-bug.ts';
import { ScriptedCluster, type ScriptOptions } from './scripted-cluster.ts';

export interface KnownDefect {
  readonly options?: ScriptOptions;
  schedule(cluster: ScriptedCluster): Promise<void>;
  /** Brings the defect back, */
  readonly bug: PlantedBug;
  /** … and the schedule then fails with this message. */
  readonly failure: RegExp;
}

/** Runs a schedule that once broke EdgeStore: it must pass today, and fail if the defect is planted again. */
export function knownDefect(promise: string, { options, schedule, bug, failure }: KnownDefect): void {
  describe(promise, () => {
    test('holds', async () => schedule(await ScriptedCluster.start(options)));
    test(`is violated if ${bug.name}`, async () => {
      await expect(ScriptedCluster.start({ ...options, bug }).then(schedule)).rejects.toThrow(failure);
    });
  });
}
