/** What the faults need of the store under the two control planes. */
import { STORE_PKI } from '../../../datastore/cli/site/keys.ts';
import { CLIENT_URL } from '../../../datastore/cli/site/programs.ts';
import type { Machine } from '../../guides/machine.ts';
import type { Side } from './history.ts';

export interface ShopStore {
  /** What lets one of the two machines go on without the other. */
  readonly tieBreaker: 'witness' | 'third member' | null;
  /** Sets up the machines, and starts their programs. */
  setUp(): Promise<void>;
  /** @returns the machine that leads @throws unless the store is ready for the next fault */
  leader(): Promise<Side>;
  /** Lets an empty machine take the place of a dead one. @returns whether that took a recovery by force */
  replace(side: Side): Promise<boolean>;
}

/** Asks the store of a machine, which listens only on its loopback interface. */
export async function askStore<T>(machine: Machine, method: 'GET' | 'POST', path: string): Promise<T> {
  const tls = `--cacert ${STORE_PKI}/ca.crt --cert ${STORE_PKI}/client.pem`;
  return JSON.parse(
    await machine.mustRun(`curl -sSf --http1.1 -m 5 ${tls} -X ${method} ${CLIENT_URL}${path}`),
  ) as T;
}
