/**
 * A reporter for `node:test` that keeps the file of results up to date after every event. A step counts as
 * failed from its start until it has passed, so the file is true at whatever moment the suite dies.
 */
import { Transform } from 'node:stream';
import type { TestEvent } from 'node:test/reporters';
import { writeResults, type Result } from './results.ts';

type Completion = Extract<TestEvent, { type: 'test:complete' }>['data'];

/** The summary has a line for each failure, and the output of the suite has the rest. */
const REASON_CHARACTERS = 500;

const results: Result[] = [];
/** The steps that are running, with the place of each in `results`. */
const running: { readonly name: string; readonly nesting: number; readonly result: Result }[] = [];
/** Tests that only contain others. They are results only if they fail for a reason of their own. */
const groups = new Set<Result>();

function begin(name: string, nesting: number): void {
  const result: Result = { suite: '', name, status: 'failed', reason: 'the suite ended in it', seconds: 0 };
  for (const outer of running) if (outer.nesting < nesting) groups.add(outer.result);
  running.push({ name, nesting, result });
  results.push(result);
}

function outcomeOf({ name, skip, details }: Completion): Result {
  const seconds = details.duration_ms / 1000;
  if (details.error !== undefined) {
    const { cause = details.error } = details.error;
    const message = cause instanceof Error ? cause.message : String(cause);
    const reason = message.replace(/\s+/g, ' ').slice(0, REASON_CHARACTERS);
    return { suite: '', name, status: 'failed', reason, seconds };
  }
  if (skip !== undefined) return { suite: '', name, status: 'skipped', reason: String(skip), seconds };
  return { suite: '', name, status: 'passed', reason: '', seconds };
}

function complete(data: Completion): void {
  const at = running.findIndex(({ name, nesting }) => name === data.name && nesting === data.nesting);
  if (at === -1) return;
  const { result } = running.splice(at, 1)[0]!;
  const error: (Error & { failureType?: string }) | undefined = data.details.error;
  // `node --test` has a test for each file.
  const isGroup = groups.has(result) || data.name.endsWith('.test.ts');
  const hasOwnResult = !isGroup || (error !== undefined && error.failureType !== 'subtestsFailed');
  results.splice(results.indexOf(result), 1, ...(hasOwnResult ? [outcomeOf(data)] : []));
}

// eslint-disable-next-line no-restricted-syntax -- Node takes the default export.
export default new Transform({
  writableObjectMode: true,
  transform(event: TestEvent, _encoding, done): void {
    if (event.type === 'test:dequeue') begin(event.data.name, event.data.nesting);
    else if (event.type === 'test:complete') complete(event.data);
    else return done();
    writeResults(results);
    done();
  },
});
