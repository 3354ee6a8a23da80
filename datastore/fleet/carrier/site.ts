/** What the parts of a carrier work on. */
import type { Clock, Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import type { Kv } from '../kv.ts';
import { pathOfLinkKey } from '../objects/scope.ts';
import type { SiteObjects } from './site-objects.ts';

export interface Site {
  readonly kv: Kv;
  /** Under which kube-apiserver stores its objects, with the final slash. */
  readonly prefix: string;
  /** This replica among those of the site. A replica with another disk must have another name. No slash. */
  readonly replica: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Absent: objects are written into the store. */
  readonly objects?: SiteObjects;
  /** Gets a URL of the site's apiserver. Absent: the site sends no logs. */
  readonly openLog?: (
    url: string,
    signal: AbortSignal,
  ) => Promise<{ status: number; body: AsyncIterable<Uint8Array> }>;
}

export const objectKeyOf = ({ prefix }: Site, linkKey: string): string => prefix + pathOfLinkKey(linkKey);
