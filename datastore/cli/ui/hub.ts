/** Reads the sites and rollouts of a hub for the page, and the edits that have lost at one site. */
import { printable } from '../../base/printable.ts';
import { Catalog } from '../../fleet/gateway/catalog.ts';
import { readLosses } from '../../fleet/gateway/hub-keys.ts';
import { readAuthority } from '../../fleet/hub/authority.ts';
import { readFleetOverview } from '../../fleet/hub/overview.ts';
import { read, type Kv } from '../../fleet/kv.ts';
import { OWN } from '../../fleet/objects/scope.ts';
import { nodeClock } from '../../host/node-clock.ts';
import type { AdminTarget } from '../target.ts';
import { ENTRIES_MAX } from './conflicts.ts';
import { fieldVersions, withoutValues } from './field-versions.ts';
import { fleetView } from './fleet.ts';
import { withKv } from './kv.ts';
import type { FleetView, LostEdit } from './overview.ts';
import { Recent } from './recent.ts';

const KEEP_MS = 2_500;
/** For the reports of all sites, once the store has shown that it answers. */
const READ_MS = 45_000;

interface HubReport {
  /** Missing if the store is no hub. */
  readonly fleet?: FleetView;
  readonly lost: readonly LostEdit[];
  readonly notes: readonly string[];
}

async function readLostEdits(kv: Kv, prefix: string, site: string): Promise<LostEdit[]> {
  const catalog = new Catalog(prefix, []);
  await catalog.load(kv);
  const losses = (await readLosses(kv, site)).sort((a, b) => b.atMs - a.atMs).slice(0, ENTRIES_MAX);
  return Promise.all(
    losses.map(async ({ path, at, atMs, why, fields, value }) => {
      const paths = fields.length === 0 ? [''] : fields;
      const located = catalog.locate(site, OWN + path);
      const current = located && (await read(kv, located.hubKey));
      return {
        key: printable(`${site}: ${path}`),
        time: new Date(atMs).toISOString(),
        writtenAt: at === 'hub' ? 'the hub' : site,
        rule: printable(why),
        fields:
          value === null || located === null
            ? withoutValues(paths, 'the hub does not have both versions')
            : fieldVersions(path, paths, value, current?.value ?? null),
      };
    }),
  );
}

async function readHub(kv: Kv, prefix: string, chosen: string | null): Promise<HubReport> {
  const fleet = fleetView(await readFleetOverview({ kv, prefix, clock: nodeClock }));
  const affected = fleet.sites.filter(({ conflicts }) => conflicts > 0).map(({ name }) => name);
  const site = chosen ?? affected[0];
  if (site === undefined) return { fleet, lost: [], notes: [] };
  const notes = affected.some((name) => name !== site)
    ? [`These are the latest conflicts of ${site}. The table of sites leads to those of the others.`]
    : [];
  return { fleet, lost: await readLostEdits(kv, prefix, site), notes };
}

export class HubReader {
  /** The one that has answered last comes first. */
  readonly #targets: AdminTarget[];
  readonly #prefix: string;
  readonly #recent = new Recent<HubReport>(KEEP_MS);

  constructor(targets: readonly AdminTarget[], prefix: string) {
    this.#targets = [...targets];
    this.#prefix = prefix;
  }

  /** @param site null: the first that has conflicts */
  read(site: string | null): Promise<HubReport> {
    return this.#recent.get(site ?? '', async () => {
      let reason = '';
      for (const target of [...this.#targets]) {
        try {
          if ((await withKv(target, readAuthority)) === null) return { lost: [], notes: [] };
          return await withKv({ ...target, timeoutMs: READ_MS }, (kv) => readHub(kv, this.#prefix, site));
        } catch (error) {
          reason = (error as Error).message;
          this.#targets.push(this.#targets.shift()!);
        }
      }
      return { lost: [], notes: [`If this store is the hub of a fleet, its sites are missing: ${reason}`] };
    });
  }
}
