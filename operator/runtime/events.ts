/** Writes Events (events.k8s.io/v1), which `kubectl describe` shows with the object that they are about. */
import { createHash } from 'node:crypto';
import type { EventsV1Event } from '@kubernetes/client-node';
import type { Clock } from '../../datastore/host/host.ts';
import type { Logger } from '../../datastore/host/log.ts';
import { isNotFound, type KubeClient } from './client.ts';
import { formatMicroTime } from './timestamps.ts';
import type { Plain } from '../plain.ts';
import { pathOf, type KubeObject, type Resource } from './objects.ts';

export const EVENT: Resource = { group: 'events.k8s.io', version: 'v1', plural: 'events', kind: 'Event' };

export interface EventNote {
  readonly type: 'Normal' | 'Warning';
  /** Machine-readable, in CamelCase. */
  readonly reason: string;
  /** What the operator was doing, in CamelCase. */
  readonly action: string;
  readonly note: string;
}

export interface EventRecorder {
  /** Never throws. A failure to write the Event is logged. */
  record(about: KubeObject, event: EventNote): void;
  /** Resolves when all Events recorded so far have been sent. */
  flush(): Promise<void>;
}

/** A repeated Event within this time increases the count of the first one, as in client-go. */
const SERIES_MS = 6 * 60_000;
const RECENT_EVENTS_MAX = 1_024;
/** The apiserver's limits. It counts bytes. */
const NOTE_BYTES_MAX = 1_024;
const INSTANCE_BYTES_MAX = 128;
const NAME_LENGTH_MAX = 253;

function shortened(text: string, bytesMax: number): string {
  if (Buffer.byteLength(text) <= bytesMax) return text;
  // encodeInto stops before a character that does not fit.
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(bytesMax - Buffer.byteLength('…')));
  return `${text.slice(0, read)}…`;
}

interface SentEvent {
  readonly name: string;
  atMs: number;
  count: number;
}

export function eventRecorder(
  client: KubeClient,
  clock: Clock,
  log: Logger,
  controller: string,
  instance: string,
): EventRecorder {
  const sent = new Map<string, SentEvent>();
  let last: Promise<void> = Promise.resolve();

  const send = async (about: KubeObject, { type, reason, action, note }: EventNote): Promise<void> => {
    const namespace = about.metadata.namespace ?? 'default';
    const text = shortened(note, NOTE_BYTES_MAX);
    const key = JSON.stringify([about.metadata.uid, type, reason, action, text]);
    const nowMs = clock.wallMs();
    const before = sent.get(key);
    if (before !== undefined && nowMs - before.atMs < SERIES_MS) {
      before.atMs = nowMs;
      before.count++;
      try {
        const series = { count: before.count, lastObservedTime: formatMicroTime(nowMs) };
        await client.call({
          method: 'PATCH',
          path: pathOf(EVENT, namespace, before.name),
          contentType: 'application/merge-patch+json',
          body: { series } satisfies Partial<Plain<EventsV1Event>>,
        });
        return;
      } catch (error) {
        if (!isNotFound(error)) throw error;
      }
    }
    const hash = createHash('sha256').update(key).update(String(nowMs)).digest('hex');
    const suffix = `.${hash.slice(0, 16)}`;
    const name = about.metadata.name.slice(0, NAME_LENGTH_MAX - suffix.length).replace(/[-.]+$/, '') + suffix;
    if (sent.size >= RECENT_EVENTS_MAX) sent.delete(sent.keys().next().value as string);
    sent.set(key, { name, atMs: nowMs, count: 1 });
    await client.call({
      method: 'POST',
      path: pathOf(EVENT, namespace),
      body: {
        apiVersion: 'events.k8s.io/v1',
        kind: 'Event',
        metadata: { name, namespace },
        eventTime: formatMicroTime(nowMs),
        reportingController: controller,
        reportingInstance: shortened(instance, INSTANCE_BYTES_MAX),
        type,
        reason,
        action,
        note: text,
        regarding: {
          apiVersion: about.apiVersion,
          kind: about.kind,
          namespace,
          name: about.metadata.name,
          uid: about.metadata.uid,
          resourceVersion: about.metadata.resourceVersion,
        },
      } satisfies Plain<EventsV1Event>,
    });
  };

  return {
    record(about, event) {
      log.info('event', {
        reason: event.reason,
        note: event.note,
        namespace: about.metadata.namespace,
        name: about.metadata.name,
      });
      // Sequential requests keep the Events in order.
      last = last
        .then(() => send(about, event))
        .catch((error: unknown) => log.warn('failed to write an event', { reason: event.reason, error }));
    },
    flush: () => last,
  };
}
