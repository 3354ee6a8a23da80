/** What each site has said about each object and when, to explain a violation. */
import { appendFileSync } from 'node:fs';
import { hasCondition, imageOf, isDeleting, readyAddresses, type Item, type Kind } from './objects.ts';
import type { Change } from './view.ts';

const LINES_BEFORE = 60;
const LINES_AFTER = 10;

interface Entry {
  readonly atMs: number;
  /** Both are '' for what concerns everybody, such as a cut. */
  readonly namespace: string;
  readonly name: string;
  readonly line: string;
}

export const clock = (atMs: number): string => `${(atMs / 1000).toFixed(2)} s`;

function stateOf(kind: Kind, item: Item): string {
  const { metadata, spec = {}, status = {} } = item;
  const ready = hasCondition(item, 'Ready') ? 'ready' : 'unready';
  const fields = {
    uid: metadata.uid.slice(0, 4),
    deleting: isDeleting(item) || undefined,
    node: spec.nodeName,
    phase: status.phase,
    state: kind === 'Pod' || kind === 'Node' ? ready : undefined,
    taints: spec.taints?.map(({ effect }) => effect).join(),
    image: imageOf(item),
    replicas: spec.replicas,
    generation: kind === 'Deployment' ? `${metadata.generation}/${status.observedGeneration}` : undefined,
    available: status.availableReplicas ?? status.numberAvailable,
    succeeded: status.succeeded,
    failed: status.failed,
    indexes: status.completedIndexes,
    complete: hasCondition(item, 'Complete') || undefined,
    scheduled: status.lastScheduleTime,
    volume: spec.volumeName,
    claim: spec.claimRef && `${spec.claimRef.name}(${spec.claimRef.uid?.slice(0, 4)})`,
    policy: spec.persistentVolumeReclaimPolicy,
    ready: kind.startsWith('Endpoint')
      ? readyAddresses(item)
          .map(({ targetRef, nodeName }) => `${targetRef?.name.slice(-5)}@${nodeName?.slice(-3)}`)
          .sort()
          .join()
      : undefined,
  };
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([field, value]) => `${field}=${value}`)
    .join(' ');
}

export class History {
  private readonly entries: Entry[] = [];
  private readonly file: string;

  /** @param file gets all lines */
  constructor(file: string) {
    this.file = file;
  }

  note(text: string, namespace = '', name = ''): void {
    const atMs = performance.now();
    const line = `${clock(atMs).padStart(9)}  ${text}`;
    this.entries.push({ atMs, namespace, name, line });
    appendFileSync(this.file, `${new Date().toISOString().slice(11, 23)} ${line}  ${namespace}\n`);
  }

  record({ site, kind, item, before, removed }: Change): void {
    const state = removed ? `uid=${item.metadata.uid.slice(0, 4)} removed` : stateOf(kind, item);
    if (before !== undefined && stateOf(kind, before) === state) return;
    const { name, namespace = item.spec?.claimRef?.namespace ?? name } = item.metadata;
    this.note(`${site} sees ${kind} ${name}: ${state}`, namespace, name);
  }

  /** The lines around `atMs` about the objects whose names contain one of `names`, and all cuts. */
  around(
    atMs: number,
    sinceMs: number,
    namespace: string,
    names: readonly string[],
    withEndpoints: boolean,
  ): string[] {
    const recent = this.entries.filter((entry) => entry.atMs >= sinceMs);
    const own = recent.filter(
      (entry) =>
        entry.namespace === namespace &&
        names.some((name) => entry.name.includes(name)) &&
        (withEndpoints || !entry.line.includes(' sees Endpoint')),
    );
    const shown = new Set([
      ...own.filter((entry) => entry.atMs <= atMs).slice(-LINES_BEFORE),
      ...own.filter((entry) => entry.atMs > atMs).slice(0, LINES_AFTER),
    ]);
    return recent.filter((entry) => entry.namespace === '' || shown.has(entry)).map(({ line }) => line);
  }
}
