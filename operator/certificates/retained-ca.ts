/**
 * A copy of the clients' CA that outlives an EdgeStore with backups. If the EdgeStore is restored under the
 * same name, it gets this CA, so that running clients trust it, and their certificates stay valid.
 */
import type { V1Secret } from '@kubernetes/client-node';
import { kinds, owned, type DesiredObject } from '../desired/kinds.ts';
import { caSecretName, retainedCaSecretName } from '../desired/names.ts';
import { ownerless } from '../desired/ownerless.ts';
import { awaitsBootstrap, type EdgeStore } from '../resource/edgestore.ts';
import type { Plain } from '../plain.ts';
import type { KubeObject } from '../runtime/objects.ts';

/** The Secret to write: the copy, or the CA from the copy; null if there is none to write. */
export function retainCa(store: EdgeStore, secrets: ReadonlyMap<string, KubeObject>): DesiredObject | null {
  const {
    spec,
    status,
    metadata: { name },
  } = store;
  if (spec.tls.client.source !== 'SelfSigned') return null;
  const [caName, copyName] = [caSecretName(name, 'client'), retainedCaSecretName(name)];
  const [ca, copy] = [secrets.get(caName), secrets.get(copyName)];
  const copied = (from: KubeObject, to: string): DesiredObject =>
    owned(store, kinds.secret, to, { type: 'Opaque', data: (from as Plain<V1Secret>).data });
  // Only at the beginning: later, deleting the CA is the way to replace it.
  if (awaitsBootstrap(store))
    return spec.bootstrap?.restore !== undefined && ca === undefined && copy !== undefined
      ? copied(copy, caName)
      : null;
  const isNeeded = status?.backup !== undefined || (status?.bootstrap !== undefined && copy !== undefined);
  if (ca === undefined || !isNeeded) return null;
  return ownerless(copied(ca, copyName));
}
