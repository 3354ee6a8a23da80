#!/usr/bin/env node
/** `edgestore-operator`: reconciles EdgeStore resources. The only place that ends the process. */
import { printable } from '../datastore/base/printable.ts';
import { oneLine } from '../datastore/base/text.ts';
import { limitHeapGrowth } from '../datastore/host/heap.ts';
import { IdleMemory } from '../datastore/host/idle-memory.ts';
import { nodeClock } from '../datastore/host/node-clock.ts';
import { nameProcess } from '../datastore/host/process-name.ts';
import { ignoreUserSignals } from '../datastore/host/user-signals.ts';
import { OptionError, operatorHelp, parseOptions } from './options.ts';

async function main(): Promise<number> {
  let settings;
  try {
    settings = parseOptions(process.argv.slice(2), process.env);
  } catch (error) {
    if (!(error instanceof OptionError)) throw error;
    if (error.message === 'help') {
      process.stdout.write(`${operatorHelp()}\n`);
      return 0;
    }
    process.stderr.write(`edgestore-operator: ${printable(oneLine(error.message))}\n`);
    return 1;
  }
  limitHeapGrowth(20);
  // Without it, an operator with 200 EdgeStores exceeds its memory request.
  const memory = new IdleMemory(nodeClock, { staysSmall: true });
  const { runOperator } = await import('./operator.ts');
  return runOperator(settings).finally(() => memory.stop());
}

ignoreUserSignals();
nameProcess('edgestore-operator');
process.exit(await main());
