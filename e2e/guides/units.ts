/** Lets the real systemd check the units that `edgestore site` has written. */
import assert from 'node:assert/strict';
import { UNITS } from '../../datastore/cli/site/layouts.ts';
import type { Machine } from './machine.ts';

export async function verifyUnits(machine: Machine): Promise<void> {
  // systemd looks for programs in /usr/local/bin, and not in $PATH.
  const printed = await machine.mustRun(
    `unshare --mount bash -c 'mount --bind "$(dirname "$(command -v edgestore)")" /usr/local/bin && ` +
      `systemd-analyze verify ${UNITS}/{edgestore,kube}-*'`,
  );
  // An unknown setting is only a warning. Those about the units of this machine do not count.
  assert.doesNotMatch(printed, /edgestore-|kube-/, `systemd-analyze verify:\n${printed}`);
}
