/**
 * Measures the cost of merging by field when there are no conflicts.
 *
 *   npm run bench:merge                       latency, throughput and CPU time
 *   npm run bench:merge -- --memory 20000     memory
 *
 * Objects are updated as kube-apiserver does: a transaction compares the revision and puts a value with small
 * changes. Each round has a new store (round.ts). The result is the median of the ratios of all rounds.
 */
import { execFileSync } from 'node:child_process';
import { cpus } from 'node:os';
import { parseArgs } from 'node:util';
import { writeReport } from '../../support/reports.ts';
import { ratio, withRange } from '../figures/pages.ts';
import { memory } from './memory.ts';
import { round, type MergeFigures } from './round.ts';
import { kinds, SIDES, type Side } from './store.ts';

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    members: { type: 'string', default: '3' },
    warm: { type: 'string', default: '4000' },
    /** A factor for the number of measured requests. */
    scale: { type: 'string', default: '1' },
    /** datastore/main.ts of a checkout without merging, for comparison. */
    before: { type: 'string', default: '' },
    /** A directory for CPU profiles of all replicas. */
    profiles: { type: 'string', default: '' },
    /** Measures the memory of this number of objects instead. */
    memory: { type: 'string', default: '' },
    /** Measures only `off` or `field`. */
    merge: { type: 'string', default: '' },
    report: { type: 'boolean', default: false },
  },
});
const scale = Number(options.scale);
const CLIENTS = 50;

if (options.memory !== '') {
  const objects = Number(options.memory);
  if (options.merge !== '')
    console.log((await memory(options.merge === 'field' ? 'field' : 'off', objects)).toFixed(1));
  else
    for (const side of SIDES) {
      // Each side runs in its own process, so that they do not influence each other.
      const bytes = execFileSync(
        process.execPath,
        [
          '--no-opt',
          '--no-sparkplug',
          import.meta.filename,
          '--memory',
          options.memory,
          '--merge',
          side === 'field' ? 'field' : 'off',
        ],
        { encoding: 'utf8' },
      );
      console.log(`${side}: ${bytes.trim()} bytes for each of ${objects} objects at one replica`);
    }
  process.exit();
}

const rounds: Record<Side, MergeFigures>[] = [];
for (let i = 0; i < Number(options.rounds); i++) {
  rounds.push(
    await round({
      members: Number(options.members),
      warm: Number(options.warm),
      one: Math.round(4_000 * scale),
      many: Math.round(10_000 * scale),
      clients: CLIENTS,
      before: options.before,
      profiles: options.profiles,
    }),
  );
  const rounded = (_key: string, value: unknown): unknown =>
    typeof value === 'number' ? Number(value.toFixed(3)) : value;
  console.error(`round ${i + 1}: ${JSON.stringify(rounds.at(-1), rounded)}`);
}

const row = (name: string, figure: keyof MergeFigures): string => {
  const at = (side: Side): number[] => rounds.map((found) => found[side][figure]);
  const [off, again, field] = [at('off'), at('again'), at('field')];
  const cells = [
    name,
    withRange(off),
    withRange(again),
    withRange(field),
    ratio(again, off),
    ratio(field, off),
  ];
  return `| ${cells.join(' | ')} |`;
};
const [first, second] = options.before === '' ? ['off', 'off again'] : ['before', 'off'];
const measured =
  options.before === ''
    ? 'keys without merging, other keys without merging, and keys with merging'
    : 'keys of a version without merging, and keys without and with merging';
const objects = kinds.map(({ name, versions }) => `${name} ${versions[0]!.length} B`).join(', ');
const cpu = `${cpus().length} × ${cpus()[0]?.model.trim() ?? 'an unknown CPU'}`;
const text = `# The cost of merging by field without conflicts, ${new Date().toISOString().slice(0, 10)}

Written by \`npm run bench:merge -- --report\` on ${cpu}.

There are ${options.members} replicas, which share the processors with the client. It updates ${measured},
in turn, in blocks of 25 requests. There are ${rounds.length} rounds, each with a new store and
${options.warm} updates of each side before the measurement.

The objects are as a kube-apiserver stores them: ${objects}.
Each update changes an annotation, the generation and the time in managedFields, in a transaction that
compares the revision.

The table has the medians over all rounds, and in brackets their range.
${options.before === '' ? 'The column "off again" shows how much two equal sides differ.' : ''}

| | ${first} | ${second} | field | ${second} to ${first} | field to ${first} |
| --- | --- | --- | --- | --- | --- |
${row('update, one client, p50 ms', 'putMs')}
${row('CPU time of an update at the replica that takes it, µs', 'askedUs')}
${row('CPU time of an update at all other replicas, µs', 'othersUs')}
${row('get, one client, p50 ms', 'getMs')}
${row(`updates a second, ${CLIENTS} clients`, 'puts')}
`;
console.log(text);
if (options.report) writeReport(`merge-cost-${new Date().toISOString().slice(0, 10)}.md`, text);
