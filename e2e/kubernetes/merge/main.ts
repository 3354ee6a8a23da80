/**
 * Two apiservers on two replicas edit the same objects while the link is cut. After healing, both must serve
 * the same valid objects with both edits, unless the edits contradict each other. All informers must have
 * received the changes. Controllers must settle on the merged objects.
 *
 *   node e2e/kubernetes/merge/main.ts [--write] [--only merge|whole]
 *
 * Then the same edits are made with merging off, to count how many are lost without it. `--write` writes the
 * result to docs/merging-pairs.md.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { run } from '../../support/process.ts';
import { check, step } from '../../support/steps.ts';
import { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';
import { Cells, type Cell } from '../cells.ts';
import { Informer, listableResources } from '../informer.ts';
import { checkCreations, checkGarbageCollection, createOnBothSides, prepareCreations } from './creations.ts';
import { defineRecipes, recipes } from './custom.ts';
import { deployments } from './edits.ts';
import { applyEdits, waitForOutcomes, prepareObjects, unexpectedOutcomes, type PairResult } from './pairs.ts';
import { lost, markdown } from './report.ts';
import { waitUntilSettled } from './settling.ts';
import type { Subject } from './subject.ts';

const { values: flags } = parseArgs({
  options: { write: { type: 'boolean', default: false }, only: { type: 'string' } },
});
const page = new URL('../../../docs/merging-pairs.md', import.meta.url);
const subjects: readonly Subject[] = [deployments, recipes];

/** The results of each kind. */
type Outcomes = ReadonlyMap<Subject, readonly PairResult[]>;

async function forEach(work: (subject: Subject) => Promise<unknown>): Promise<void> {
  for (const subject of subjects) await work(subject);
}

async function merging(): Promise<Outcomes> {
  await using dir = TempDir.create('merge');
  await using cells = await Cells.start({ dir, plane: () => ({ controllersLater: true }) });
  await defineRecipes(cells);
  await forEach((subject) => prepareObjects(cells, subject));
  await prepareCreations(cells);
  const informers: Informer[] = [];
  for (const cell of cells.cells)
    for (const path of await listableResources(cell.api)) informers.push(new Informer(cell.api, path));
  for (const informer of informers) informer.run();
  await until('all informers have listed', 60, () =>
    Promise.resolve(informers.every((informer) => informer.lists > 0)),
  );

  cells.cut();
  await forEach((subject) => applyEdits(cells, subject));
  await createOnBothSides(cells);
  cells.heal();
  const found = new Map<Subject, readonly PairResult[]>();
  await forEach((subject) =>
    check(`both apiservers serve the same ${subject.resource}, with the edits of both sides`, async () => {
      const those = await waitForOutcomes(cells, subject);
      found.set(subject, those);
      return unexpectedOutcomes(subject, those);
    }),
  );
  await step('the replicas hold the same bytes', async () => {
    for (const prefix of ['/registry/deployments/', '/registry/pairs.example.test/'])
      await cells.converged(prefix, 60);
  });
  await check('objects created with the same names on both sides all come from one side', () =>
    checkCreations(cells),
  );
  await check('kubectl replace --dry-run=server accepts every merged object', async () =>
    (
      await Promise.all(cells.cells.flatMap((cell) => subjects.map((subject) => replace(dir, cell, subject))))
    ).flat(),
  );
  await check('every informer equals a new list', () => Informer.compareAll(informers, 60));
  cells.a.plane.startControllers();
  await check('controllers settle: status equals specification, and nothing changes any more', () =>
    waitUntilSettled(cells, deployments.namespace),
  );
  await check('the garbage collector deletes only the dependents of objects that lost their names', () =>
    checkGarbageCollection(cells),
  );
  await check('after that, every informer equals a new list', () => Informer.compareAll(informers, 60));
  await Promise.all(informers.map((informer) => informer.stop()));
  return found;
}

async function replace(dir: TempDir, cell: Cell, { namespace, resource }: Subject): Promise<string[]> {
  const kubectl = (args: readonly string[], input?: string): ReturnType<typeof run> =>
    run(tool('kubectl'), ['--kubeconfig', dir.join(`${cell.name}/kubeconfig`), '-n', namespace, ...args], {
      timeoutMs: 120_000,
      ...(input === undefined ? {} : { input }),
    });
  const list = await kubectl(['get', resource, '-o', 'json']);
  const count = (JSON.parse(list.stdout) as { items: unknown[] }).items.length;
  const done = await kubectl(['replace', '--dry-run=server', '-f', '-'], list.stdout);
  const replaced = done.stdout.split('\n').filter((line) => line.includes('replaced')).length;
  return replaced === count
    ? []
    : [`cell ${cell.name} accepts ${replaced} of ${count} ${resource}: ${done.stderr.slice(0, 1000)}`];
}

/** Makes the same edits with merging off. The later write of an object wins. */
async function whole(): Promise<Outcomes> {
  await using dir = TempDir.create('merge-whole');
  await using cells = await Cells.start({
    dir,
    storeFlags: ['--merge=off'],
    plane: () => ({ apiserverOnly: true }),
  });
  await defineRecipes(cells);
  await forEach((subject) => prepareObjects(cells, subject));
  cells.cut();
  await forEach((subject) => applyEdits(cells, subject));
  cells.heal();
  const found = new Map<Subject, readonly PairResult[]>();
  await forEach(async (subject) => found.set(subject, await waitForOutcomes(cells, subject)));
  return found;
}

const byField: Outcomes = flags.only === 'whole' ? new Map() : await merging();
let byObject: Outcomes = new Map();
if (flags.only !== 'merge') {
  await check('without merging, more edits are lost', async () => {
    byObject = await whole();
    if (flags.only === 'whole') return [];
    return subjects
      .filter((subject) => lost(byField.get(subject) ?? []) >= lost(byObject.get(subject) ?? []))
      .map(({ resource }) => `for ${resource}, merging does not reduce the number of lost edits`);
  });
}
const found = subjects.map((subject) => ({
  subject,
  byField: byField.get(subject) ?? [],
  byObject: byObject.get(subject) ?? [],
}));
for (const { subject, ...of } of found)
  console.log(
    `${subject.resource}: of ${2 * (of.byField.length || of.byObject.length)} edits, ` +
      `${lost(of.byField)} are lost with merging and ${lost(of.byObject)} without`,
  );
if (flags.write) writeFileSync(page, markdown(found));
else if (flags.only === undefined) {
  await check('docs/merging-pairs.md is up to date', () =>
    Promise.resolve(
      readFileSync(page, 'utf8') === markdown(found) ? [] : ['it is not; run this test with --write'],
    ),
  );
}
