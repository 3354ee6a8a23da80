/** The keys with which a site belongs to a fleet. They are replicated, so every replica has them. */
import { FLEET_PREFIX } from '../kv.ts';

/** The hub's URL and CA, and the site's certificate and key. */
export const CREDENTIALS_KEY = `${FLEET_PREFIX}credentials`;
/** Followed by who joins: the key for which it is asking for a certificate. */
export const JOINING = `${FLEET_PREFIX}joining/`;
/** The slot of the replica that carries the link. */
export const CARRIER_KEY = `${FLEET_PREFIX}carrier`;
