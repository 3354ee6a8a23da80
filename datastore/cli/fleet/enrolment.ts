/** `edgestore fleet approve`: lists the sites that have used an enrolment token, and lets them in. */
import { ConfigError } from '../../config/errors.ts';
import { approveSite, waitingSites } from '../../fleet/hub/enrolment.ts';
import { Roster } from '../../fleet/hub/roster.ts';
import type { HubStore } from '../../fleet/hub/sites.ts';
import { textTable } from '../table.ts';
import type { Invocation } from './flags.ts';

/** @throws ConfigError */
export async function approve(hub: HubStore, { values, words: [site], print }: Invocation): Promise<void> {
  if (site !== undefined) {
    await approveSite(hub, site, values.fingerprint);
    return print(`Approved ${site}. It connects within a minute.`);
  }
  if (values.fingerprint !== undefined) throw new ConfigError('--fingerprint needs the name of a site');
  const roster = new Roster();
  await roster.load(hub.kv, hub.prefix);
  const waiting = waitingSites(roster);
  if (values.output === 'json') return print(JSON.stringify(waiting, null, 2));
  if (waiting.length === 0) return print('No site waits for approval.');
  print(
    textTable(
      ['SITE', 'FINGERPRINT', 'SINCE'],
      waiting.map(({ name, fingerprint, since }) => [name, fingerprint, since]),
    ),
  );
}
