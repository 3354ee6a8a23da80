/** Opens the key that `--witness` names. Its client is loaded only then. */
import type { WitnessKey } from '../base/witness-key.ts';
import { keyAt, type WitnessStore } from '../base/witness-store.ts';
import { ConfigError } from '../config/errors.ts';
import type { Settings } from '../config/settings.ts';
import type { Address } from '../config/urls.ts';
import { CREDENTIALS_KEY } from '../fleet/link/keys.ts';
import type { Clock } from '../host/host.ts';
import type { Store } from '../store/store.ts';

export type OpenWitnessStore = (
  urls: readonly Address[],
  settings: Settings,
  ownClusterId: bigint,
) => WitnessStore;

/** Nothing connects before the first reading. @returns undefined without `--witness` */
export async function openWitness(
  settings: Settings & { readonly openWitnessStore?: OpenWitnessStore | undefined },
  store: Store,
  clock: Clock,
): Promise<WitnessKey | undefined> {
  const { witnessStore: urls, witnessKey: key, openWitnessStore } = settings;
  if (urls === null) return undefined;
  if (urls === 'hub') {
    const { HubWitness } = await import('../fleet/link/hub-witness.ts');
    // From the keyspace, because a voter needs the witness just when its group does not serve.
    const hub = new HubWitness(() => store.keyspace.get(CREDENTIALS_KEY)?.value, settings.fleetHub, clock);
    return keyAt(hub, settings.group, { description: "the fleet's hub", isExclusive: true });
  }
  if (openWitnessStore === undefined) throw new ConfigError('only "edgestore serve" takes URLs in --witness');
  const description = `${key} at ${urls.map(({ url }) => url).join()}`;
  return keyAt(openWitnessStore(urls, settings, store.cluster.clusterId), key, {
    description,
    isExclusive: false,
  });
}
