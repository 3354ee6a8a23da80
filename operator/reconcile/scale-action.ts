/** Carries out the next step of scaling in: a request to a replica, or the deletion of its claim. */
import type { Logger } from '../../datastore/host/log.ts';
import type { ObjectWriter } from '../apply/object-writer.ts';
import { kinds } from '../desired/kinds.ts';
import { ReplicaRejection, type ReplicaApi } from '../replica/replica-api.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import type { EventRecorder } from '../runtime/events.ts';
import type { ScaleAction } from '../scale/plan.ts';
import type { Informers } from './informers.ts';
import type { ReplicaPoller } from './replica-poller.ts';
import { eventSubject } from './status-writer.ts';

export interface ScaleActionPorts {
  readonly informers: Informers;
  readonly writer: ObjectWriter;
  readonly poller: ReplicaPoller;
  readonly replicas: ReplicaApi;
  readonly events: EventRecorder;
  readonly log: Logger;
}

/** A failed request is only logged: the next run sees from the replica's report what remains to be done. */
export async function performScaleAction(
  { informers, writer, poller, replicas, events, log }: ScaleActionPorts,
  key: string,
  store: EdgeStore,
  action: ScaleAction,
): Promise<void> {
  if (action.type === 'deleteClaim') {
    const claim = informers.byOrdinal('claim', key).get(action.ordinal);
    if (claim?.metadata.uid !== action.uid) return;
    await writer.delete(kinds.claim, claim);
    events.record(eventSubject(store), {
      type: 'Normal',
      action: 'DeleteVolume',
      reason: 'VolumeDeleted',
      note: `Deleted ${claim.metadata.name}: its replica has been drained and removed`,
    });
    return;
  }
  const pod = informers.byOrdinal('pod', key).get(action.ordinal);
  const address =
    pod === undefined
      ? null
      : await poller.address(store, pod, informers.of('secret', key)).catch(() => null);
  if (address === null) return;
  try {
    await replicas[action.type](address);
  } catch (error) {
    const fields = { key, action: action.type, ordinal: action.ordinal, error };
    if (error instanceof ReplicaRejection) log.info('replica rejected the request', fields);
    // A replica that has left the cluster shuts down and may not respond.
    else log.debug('request to replica failed', fields);
  }
  poller.forget(key);
}
