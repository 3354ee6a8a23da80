/** The Secret with the token that the operator sends with requests to the admin API of the replicas. */
import type { EdgeStore } from '../resource/edgestore.ts';
import { kinds, owned, type DesiredObject } from './kinds.ts';
import { adminSecretName } from './names.ts';

export const adminTokenSecret = (store: EdgeStore, token: string): DesiredObject =>
  owned(store, kinds.secret, adminSecretName(store.metadata.name), {
    type: 'Opaque',
    data: { token: Buffer.from(token).toString('base64') },
  });
