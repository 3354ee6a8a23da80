/**
 * Feeds random inputs to everything that reads bytes of clients, peers, disks or users.
 *
 *   npm run fuzz -- [--parser NAME[,NAME]] [--inputs N] [--seed N]
 *
 * Prints a table (Markdown) and all failures, each with the command that repeats it. Exits with 1 after a
 * failure.
 */
import { parseArgs } from 'node:util';
import { parsers } from './parsers.ts';
import { fuzz } from './runner.ts';

/** No input may block the event loop for longer. */
const TURN_MS_MAX = 100;
/** Memory that may be left after all inputs: for compiled code and caches. */
const GROWTH_MIB_MAX = 64;

// Most inputs are refused with an error, and each line of a stack takes time.
Error.stackTraceLimit = 5;

const { values } = parseArgs({
  options: {
    parser: { type: 'string' },
    inputs: { type: 'string', default: '10000' },
    seed: { type: 'string', default: '1' },
  },
});
const names = values.parser?.split(',') ?? parsers.map(({ name }) => name);
const unknown = names.find((name) => !parsers.some((parser) => parser.name === name));
if (unknown !== undefined)
  throw new Error(`unknown parser '${unknown}'; there are: ${parsers.map(({ name }) => name).join(', ')}`);

/** Memory in use, once garbage has been collected. */
function usedMib(): number {
  // Dead buffers are freed in the background, and count until the next collection begins.
  for (let i = 0; i < 2; i++) (globalThis as { gc?: () => void }).gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return (heapUsed + external) / 1_048_576;
}
const peakMib = (): number => process.resourceUsage().maxRSS / 1_024;

console.log(
  '| parser | inputs | per second of processor time | longest turn ' +
    '| memory before, after, peak | seed | failures |',
);
console.log('| --- | --: | --: | --: | --- | --: | --: |');
const [seed, inputs] = [Number(values.seed), Number(values.inputs)];
for (const parser of parsers.filter(({ name }) => names.includes(name))) {
  await fuzz(parser, seed, 1);
  const beforeMib = usedMib();
  const { cpuSeconds, longestMs, failures, outcomes } = await fuzz(parser, seed, inputs, TURN_MS_MAX);
  const afterMib = usedMib();
  const memory = [beforeMib, afterMib, peakMib()].map((mib) => mib.toFixed(0)).join(', ');
  console.log(
    `| ${parser.name} | ${inputs.toLocaleString('en')} ` +
      `| ${Math.round(inputs / cpuSeconds).toLocaleString('en')} | ${longestMs.toFixed(0)} ms ` +
      `| ${memory} MiB | ${seed} | ${failures.size} |`,
  );
  console.error(`${parser.name}: ${JSON.stringify(Object.fromEntries(outcomes))}`);
  for (const failure of failures.values()) {
    const repeat = `--parser ${parser.name} --seed ${failure.seed} --inputs ${failure.inputs}`;
    console.error(`FAILED: npm run fuzz -- ${repeat}\n${failure.stack}\n`);
    process.exitCode = 1;
  }
  if (afterMib - beforeMib > GROWTH_MIB_MAX) {
    console.error(`FAILED: ${parser.name} has left ${(afterMib - beforeMib).toFixed(0)} MiB in use`);
    process.exitCode = 1;
  }
}
// Timers of requests that were never completed may still be running.
process.exit();
