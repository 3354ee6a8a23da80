/** Reports the pods that ran at this site until the writes of another arrived. */
import { isTerminating } from '../merge/terminating.ts';
import type { Absences } from './absences.ts';
import { NODE_LEASES } from './nodes.ts';
import { isRunning, nodeOf, PODS } from './pods.ts';
import type { HealRule, Objects, PodEnded } from './rule.ts';

/** It must see a change before other rules amend it. */
export function endedPodsRule(absences: Absences, objects: Objects, ended: PodEnded): HealRule {
  const threatened = new Map<string, { readonly uid: string; readonly node: string; readonly why: string }>();
  return {
    resource: PODS,
    when: 'either',
    runsEarly: true,
    amend({ path, record, shown, arrived, wasUnseen, early }) {
      if (shown === null) return null;
      const node = nodeOf(shown);
      const isReplaced = arrived !== null && (arrived.uid !== shown.uid || nodeOf(arrived) !== node);
      if (!isReplaced && arrived !== null && !isTerminating(arrived)) return null;
      if (early !== null) return early.postpone();
      if (!isRunning(shown) || !(absences.isFromAbsence(record) || (isReplaced && wasUnseen))) return null;
      const isAlive = absences.knowledge(record, node, path) !== 'informed';
      if (!isAlive && !objects.isWrittenHere(NODE_LEASES + node)) return null;
      const deleted = `another site has deleted it${isAlive ? '' : ', and its node has not renewed its Lease'}`;
      const why = isReplaced ? 'another site has a pod of that name' : deleted;
      threatened.set(path, { uid: shown.uid, node, why });
      return null;
    },
    review(path) {
      const before = threatened.get(path);
      if (before === undefined) return;
      threatened.delete(path);
      const pod = objects.get(path);
      if (pod?.uid !== before.uid || nodeOf(pod) !== before.node || isTerminating(pod))
        ended(path, before.why);
    },
  };
}
