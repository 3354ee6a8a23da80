import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { caBundleName } from './names.ts';

/**
 * The ConfigMap from which clients take the CA, so that they need no access to a Secret with a private key.
 * @param pem `ca.crt` of the client port's Secret. Only certificates are copied: a user's file may have a key
 * @returns null if there is no certificate
 */
export function caBundle(store: EdgeStore, pem: string): DesiredObject | null {
  const certificates = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (certificates === null) return null;
  return owned(store, kinds.configMap, caBundleName(store.metadata.name), {
    data: { 'ca.crt': `${certificates.join('\n')}\n` },
  });
}
