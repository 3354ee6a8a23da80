/** What the parts of a carrier work on. */
import type { Clock, Random } from '../../host/host.ts';
import type { Logger } from '../../host/log.ts';
import { decode } from '../../merge/codec/codec.ts';
import type { DecodedObject } from '../../merge/codec/codec.ts';
import type { Kv, KvEntry } from '../kv.ts';
import { pathOfLinkKey } from '../objects/scope.ts';

export interface Site {
  readonly kv: Kv;
  /** Under which kube-apiserver stores its objects, with the final slash. */
  readonly prefix: string;
  /** This replica among those of the site. A replica with another disk must have another name. No slash. */
  readonly replica: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

export const objectKeyOf = ({ prefix }: Site, linkKey: string): string => prefix + pathOfLinkKey(linkKey);

export const UNREADABLE = 'it is encrypted, or not a Kubernetes object';

/** A key with a lease never crosses. */
export function objectIn(entry: KvEntry | null): DecodedObject | null | 'local' | 'unreadable' {
  if (entry === null) return null;
  if (entry.lease !== 0n) return 'local';
  const object = decode(entry.value);
  return object === null || object.uid === '' ? 'unreadable' : object;
}
