/**
 * The name of a backup begins with a time, and retention and restores go by that order. A machine without a
 * battery boots in 1970, so the time of a new backup is never before that of an existing one.
 */

/** The time at the beginning of a file's name (see `timeInName`); NaN if there is none. */
export function backupTimeMs(path: string): number {
  const name = path.slice(path.lastIndexOf('/') + 1);
  const [, year, month, day, hour, minute, second] =
    /^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)/.exec(name) ?? [];
  return year === undefined ? NaN : Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
}

/** The time for the name of the next backup: now, or a second after the newest of `paths`. */
export const nextBackupTimeMs = (paths: readonly string[], wallMs: number): number =>
  paths
    .map(backupTimeMs)
    .filter((ms) => !Number.isNaN(ms))
    .reduce((next, ms) => Math.max(next, ms + 1_000), wallMs);
