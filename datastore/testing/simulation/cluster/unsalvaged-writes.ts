/** Notes which writes of quarantined data directories a replica reports in the conflict log. */
import { Space } from '../../../replication/types.ts';
import type { Store } from '../../../store/store.ts';
import type { Simulation } from './simulation.ts';

export function noteUnsalvagedWrites({ salvaged }: Simulation, { conflicts }: Store): void {
  const addUnsalvaged = conflicts.addUnsalvaged.bind(conflicts);
  conflicts.addUnsalvaged = (key, value, loser) => {
    salvaged.add(loser, `${Space.client}${key}`);
    addUnsalvaged(key, value, loser);
  };
}
