import type { Random } from '../../compatibility/differential/random.ts';
import { RECORDED, type Ledger } from './ledger.ts';
import type { Rpc } from '../shared/rpc.ts';
import { covers, type Event, type Watcher } from './watcher.ts';

/**
 * Checks the history of the store. It must contain every acknowledged write at its revision, no write that no
 * client has requested, and no write twice.
 */
export function verifyHistory(history: readonly Event[], ledger: Ledger): void {
  const at = new Map(history.map((event) => [`${event.key}@${event.revision}`, event]));
  for (const { key, value, revision } of ledger.acked) {
    const event = at.get(`${key}@${revision}`);
    if (event === undefined) ledger.problem(`${key}@${revision} was acknowledged, but is not in the history`);
    else if (event.value !== value)
      ledger.problem(`${key}@${revision} is ${event.value} in the history; acknowledged: ${value}`);
  }
  const once = new Set<string>();
  const current = new Map<string, Event>();
  for (const event of history) {
    const { key, value, revision } = event;
    const before = current.get(key);
    current.set(key, event);
    if (before !== undefined && before.revision >= revision)
      ledger.problem(`the history has ${key}@${revision} after @${before.revision}`);
    const lives = before !== undefined && before.value !== null;
    if (value === null) {
      if (!lives)
        ledger.problem(`the history has a deletion of ${key} at ${revision}, where it did not exist`);
      continue;
    }
    if (key.startsWith('/w/') && ledger.issued.get(value) !== key)
      ledger.problem(`${key}@${revision} is ${value}, which no client has written there`);
    if (once.has(value))
      ledger.problem(`the history has ${value} twice, the second time as ${key}@${revision}`);
    once.add(value);
    const version = lives ? before.version + 1 : 1;
    const created = lives ? before.createRevision : revision;
    if (event.version !== version || event.createRevision !== created)
      ledger.problem(
        `${key}@${revision} has version ${event.version} and create revision ${event.createRevision}; ` +
          `expected: ${version} and ${created}`,
      );
    if (lives && event.prevRevision !== before.revision)
      ledger.problem(
        `${key}@${revision} has previous revision ${event.prevRevision}; expected: ${before.revision}`,
      );
  }
}

/** Checks that a watcher has received exactly the events in the history of its range, up to `until`. */
export function verifyWatcher(
  watcher: Watcher,
  history: readonly Event[],
  until: number,
  ledger: Ledger,
): void {
  const { interest, from, events } = watcher;
  const due = history.filter(
    (event) => event.revision >= from && event.revision <= until && covers(interest, event.key),
  );
  const got = events.filter((event) => event.revision <= until);
  for (let i = 0; i < Math.max(due.length, got.length); i++) {
    const expected = due[i];
    const event = got[i];
    if (
      expected === undefined ||
      event === undefined ||
      expected.key !== event.key ||
      expected.revision !== event.revision ||
      expected.value !== event.value
    ) {
      ledger.problem(`watcher ${interest.name}: event ${i} is ${name(event)}; expected: ${name(expected)}`);
      return;
    }
    if (interest.prevKv && expected.prevRevision !== event.prevRevision)
      ledger.problem(
        `watcher ${interest.name}: ${name(event)} has previous revision ${event.prevRevision}; ` +
          `expected: ${expected.prevRevision}`,
      );
  }
}

const name = (event: Event | undefined): string =>
  event === undefined ? 'missing' : `${event.key}@${event.revision}`;

/** Compares reads at random past revisions with the history. */
export async function verifyPast(
  rpc: Rpc,
  history: readonly Event[],
  compacted: number,
  ledger: Ledger,
  random: Random,
  reads: number,
): Promise<void> {
  const revisions = [...new Set(history.map((event) => event.revision))].filter(
    (revision) => revision >= compacted,
  );
  for (let i = 0; i < reads && revisions.length > 0; i++) {
    const revision = random.pick(revisions);
    const state = new Map<string, Event>();
    for (const event of history) {
      if (event.revision > revision) break;
      if (event.value === null) state.delete(event.key);
      else state.set(event.key, event);
    }
    const answer = await rpc.range(RECORDED.key, RECORDED.end, revision);
    const wrong = answer.kvs.find((kv) => {
      const event = state.get(kv.key.toString());
      return (
        event === undefined ||
        event.revision !== Number(kv.mod_revision) ||
        event.value !== kv.value.toString()
      );
    });
    if (wrong !== undefined || answer.kvs.length !== state.size)
      ledger.problem(
        `a read at ${revision} returned ${answer.kvs.length} keys; expected: ${state.size}` +
          (wrong === undefined ? '' : `; ${wrong.key.toString()} is wrong`),
      );
  }
}
