/** The invariants of a witness. Clients would notice a breach only after a further fault at the right moment. */
import type { WitnessValue } from '../../../../group/witness/value.ts';
import { check } from '../../checks/violation.ts';
import type { SimNode } from '../../cluster/node.ts';

/** @param text the value of the key; null if it counts for nothing */
export function checkWitness(machines: readonly SimNode[], text: string | null): void {
  const value = text === null ? null : (JSON.parse(text) as WitnessValue);
  const members = machines.flatMap(({ name, process, disk: { restored } }) => {
    const [store, group] = [process?.store, process?.replication?.group];
    if (!store || !group || process!.stopping || !store.entries.lineage.witness) return [];
    // An old copy has the id of its original. The verification of the disk must stop it before it votes.
    if (restored && store.mode.isUnverified) return [];
    const { disk = 0, generation } = store.history.state!;
    const { isAlone, hasClaim } = group.quorum.witness;
    return { name, disk, generation, entries: store.entries, isAlone: isAlone || hasClaim };
  });
  for (const { name, disk, generation, entries, isAlone } of members) {
    const mates = members.filter((other) => other.name !== name && other.generation === generation);
    check(!isAlone || !mates.some((mate) => mate.isAlone), () => 'two voters may go on alone');
    if (value === null || value.id !== entries.lineage.witness) continue;
    check(
      !isAlone || value.inSync.join() === `${disk}`,
      () => `${name} may go on alone, but the key is ${text}`,
    );
    check(
      !value.inSync.includes(disk) || mates.every((mate) => mate.entries.settledIndex <= entries.last.index),
      () => `the key names ${name}, which lacks committed entries`,
    );
  }
}
