/** The replication lag of each pair of replicas, as a table. */
import type { PeerLink } from './figures.ts';
import { textTable } from './table.ts';

export interface LagRow {
  readonly name: string;
  /** undefined: the replica could not be reached. */
  readonly links: readonly PeerLink[] | undefined;
}

export const lagHeading =
  'Lag of each pair in seconds: age of the oldest write that the other replica does not hold on disk';

/**
 * One row for each replica that writes, one column for each replica that receives the writes. `-` means that
 * the column is not a peer of the row, `?` that the replica of the row could not be reached, and `x` that the
 * two are not connected.
 */
export function lagTable(rows: readonly LagRow[]): string {
  const names = rows.map(({ name }) => name);
  const others = rows
    .flatMap(({ links }) => (links ?? []).map(({ peer }) => peer))
    .filter((peer) => !names.includes(peer));
  const columns = [...names, ...new Set(others)];
  const cell = ({ links }: LagRow, column: string): string => {
    if (links === undefined) return '?';
    const link = links.find(({ peer }) => peer === column);
    return link === undefined ? '-' : `${link.lagSeconds.toFixed(1)}${link.connected ? '' : ' x'}`;
  };
  return textTable(
    ['WRITTEN AT', ...columns],
    rows.map((row) => [row.name, ...columns.map((column) => cell(row, column))]),
  );
}
