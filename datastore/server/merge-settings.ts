/** How objects merge at this replica, and whether the other replicas do the same. */
import { readFile } from 'node:fs/promises';
import { ConfigError } from '../config/errors.ts';
import type { Settings } from '../config/settings.ts';
import type { Logger } from '../host/log.ts';
import type { MergerOptions } from '../merge/merger.ts';
import { parsePolicy } from '../merge/policy/file.ts';
import { defaultPolicy } from '../merge/policy/default-policy.ts';
import type { MergeTables } from '../store/merge-tables.ts';

/** The options of the merger; null with `--merge=false`. @throws ConfigError */
export async function mergerOptions({
  merge,
  mergePolicyFile,
  mergePrefix,
}: Settings): Promise<MergerOptions | null> {
  if (!merge) return null;
  if (mergePolicyFile === '') return { prefix: mergePrefix, policy: defaultPolicy };
  try {
    return { prefix: mergePrefix, policy: parsePolicy(await readFile(mergePolicyFile, 'utf8')) };
  } catch (error) {
    throw new ConfigError(`--merge-policy ${mergePolicyFile}: ${(error as Error).message}`);
  }
}

/** Logs when the merge rules of the replicas begin to differ, and when they are equal again. */
export function logMergeTables(tables: MergeTables, log: Logger): void {
  const report = (slots: readonly number[]): void => {
    if (slots.length > 0)
      log.warn('merge rules differ between replicas; compare the --merge options and the versions', {
        slots,
        hash: tables.hash,
      });
    else log.info('merge rules are equal on all replicas again', { hash: tables.hash });
  };
  if (tables.differing.length > 0) report(tables.differing);
  tables.onDiffering(report);
}
