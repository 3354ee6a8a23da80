/** Gives claims the annotations that keep them. The claim template of a StatefulSet cannot be changed. */
import type { Logger } from '../../datastore/host/log.ts';
import { kinds } from '../desired/kinds.ts';
import { KEEP_ANNOTATIONS } from '../desired/ownerless.ts';
import { isConflict, isNotFound, type KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject } from '../runtime/objects.ts';

/** Never throws: the next reconciliation tries again. Values that the user has set stay. */
export type ClaimAnnotator = (claims: Iterable<KubeObject>) => Promise<void>;

export function claimAnnotator(client: KubeClient, log: Logger): ClaimAnnotator {
  return async (claims) => {
    for (const { metadata } of claims) {
      const { namespace, name, uid, annotations = {} } = metadata;
      const missing = Object.entries(KEEP_ANNOTATIONS).filter(([key]) => !(key in annotations));
      if (missing.length === 0 || metadata.deletionTimestamp !== undefined) continue;
      try {
        await client.call({
          method: 'PATCH',
          path: pathOf(kinds.claim, namespace ?? null, name),
          query: { fieldManager: 'edgestore-operator' },
          contentType: 'application/merge-patch+json',
          body: { metadata: { uid, annotations: Object.fromEntries(missing) } },
        });
      } catch (error) {
        if (!isNotFound(error) && !isConflict(error))
          log.warn('failed to annotate a claim', { namespace, name, error });
      }
    }
  };
}
