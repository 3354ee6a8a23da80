/** Formats the status of EdgeStores as text. */
import { printable } from '../../datastore/base/printable.ts';
import { alarmParagraphs } from '../../datastore/cli/alarm-text.ts';
import { maxLagSeconds } from '../../datastore/cli/figures.ts';
import { lagHeading, lagTable } from '../../datastore/cli/lag.ts';
import { bytesText, textTable } from '../../datastore/cli/table.ts';
import type { ReplicaSummary, StoreSummary } from './summary.ts';

/** Whether the EdgeStore is available and all replicas could be read. */
export const isHealthy = ({ conditions, replicas, ready }: StoreSummary): boolean =>
  ready > 0 &&
  conditions.some(({ type, status }) => type === 'Available' && status === 'True') &&
  replicas.every(({ error }) => error === undefined);

function replicaState(store: StoreSummary, replica: ReplicaSummary): string {
  const { pod, ready, error, serving, alarms = [], lag, problem } = replica;
  const readiness = ready ? 'ready' : 'not ready';
  if (problem !== undefined) return `${readiness}: ${problem}`;
  if (error !== undefined)
    return `${lag === undefined ? '' : `${readiness}, ${lag}; `}metrics unavailable: ${error}`;
  const state = store.draining === pod ? 'draining' : serving === false ? 'not serving' : readiness;
  const isLearner = store.voters?.includes(pod) === false;
  return [state, ...(isLearner ? ['learner'] : []), ...alarms.map((alarm) => `alarm ${alarm}`)].join(', ');
}

function replicaRow(store: StoreSummary, replica: ReplicaSummary): string[] {
  const { pod, node = '', slot, version = '', revision, keys, dbSizeBytes, links = [], error } = replica;
  const hasMetrics = error === undefined;
  return [
    pod,
    node,
    slot === undefined ? '' : String(slot),
    version,
    revision === undefined ? '' : String(revision),
    keys === undefined ? '' : String(keys),
    dbSizeBytes === undefined ? '' : bytesText(dbSizeBytes),
    hasMetrics ? `${links.filter(({ connected }) => connected).length}/${links.length}` : '',
    hasMetrics ? maxLagSeconds({ links }).toFixed(1) : '',
    replicaState(store, replica),
  ];
}

const witnessText = ({ inSync, problem }: NonNullable<StoreSummary['witness']>): string =>
  printable(
    `In sync at the witness: ${inSync.join(', ') || 'not known'}. ` +
      (problem === undefined ? 'Either voter may fail.' : `No failover: ${problem}`),
  );

function storeText(store: StoreSummary): string {
  const { namespace, name, phase, ready, desired, clusterId, conditions, replicas } = store;
  const primary = store.primaryNote ?? (store.primary && `primary ${store.primary}`);
  const kind = store.groupKind === undefined ? '' : `${store.groupKind.toLowerCase()} `;
  const summary = [
    store.outdated === true
      ? 'the status is outdated (is the operator running?)'
      : (phase ?? 'no status yet (is the operator running?)'),
    `${ready} of ${desired} replicas ready`,
    ...(clusterId === undefined ? [] : [`cluster ${clusterId}`]),
    ...(store.group === undefined ? [] : [`${kind}group ${store.group}`]),
    ...(primary === undefined ? [] : [primary]),
    ...(store.backup === undefined ? [] : [`last backup: ${store.backup.lastSuccessTime ?? 'none'}`]),
  ];
  const parts = [`${namespace}/${name}: ${summary.join(', ')}`];
  if (store.witness !== undefined) parts.push(witnessText(store.witness));
  if (conditions.length > 0)
    parts.push(
      textTable(
        ['CONDITION', 'STATUS', 'REASON', 'MESSAGE'],
        conditions.map(({ type, status, reason, message }) => [type, status, reason, message]),
      ),
    );
  if (replicas.length > 0)
    parts.push(
      textTable(
        ['POD', 'NODE', 'SLOT', 'VERSION', 'REVISION', 'KEYS', 'DB SIZE', 'PEERS', 'LAG S', 'STATE'],
        replicas.map((replica) => replicaRow(store, replica)),
      ),
    );
  if (replicas.some(({ links = [] }) => links.length > 0))
    parts.push(
      lagHeading,
      lagTable(replicas.map(({ pod, name: replicaName, links }) => ({ name: replicaName ?? pod, links }))),
    );
  parts.push(...alarmParagraphs(replicas.map(({ pod, alarms = [] }) => ({ name: pod, alarms }))));
  return parts.join('\n\n');
}

export const storesText = (stores: readonly StoreSummary[]): string =>
  stores.map(storeText).join(`\n\n${'-'.repeat(80)}\n\n`);
