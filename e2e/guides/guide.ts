/** Runs the blocks of a guide in order, and stops at the first that does not do what the guide says. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT } from '../support/edgestore.ts';
import { blocksOf, firstMissing, type Block } from './blocks.ts';

/** Runs commands, in its own namespaces or on this machine. */
export interface Shell {
  run(script: string, timeoutSeconds: number): Promise<{ readonly code: number; readonly text: string }>;
  write(path: string, text: string): Promise<void>;
}

export interface GuideOptions {
  /** The name of the file in docs/guides, without ".md". */
  readonly name: string;
  readonly machines: Readonly<Record<string, Shell>>;
  /** What `<!-- test: NAME … -->` does, by name. */
  readonly actions?: Readonly<Record<string, (...words: string[]) => Promise<unknown>>>;
  /** Prints the output of all commands, for authors of guides. */
  readonly show: boolean;
}

/** `kubeadm upgrade` takes minutes. */
const RUN_LIMIT_S = 420;
/** The pause before a command is repeated. */
const PAUSE_MS = 500;

export class GuideError extends Error {}

/** Returns the number of blocks. Throws a GuideError with the line of the block that failed. */
export async function runGuide({ name, machines, actions = {}, show }: GuideOptions): Promise<number> {
  const blocks = blocksOf(readFileSync(join(ROOT, `docs/guides/${name}.md`), 'utf8'));
  let count = blocks.length;
  for (const block of blocks) {
    const from = Date.now();
    await runBlock(block).catch((error: unknown) => {
      throw new GuideError(
        `docs/guides/${name}.md:${block.line}: ${error instanceof Error ? error.message : String(error)}`,
      );
    });
    if (show) console.log(`    line ${block.line}: ${((Date.now() - from) / 1000).toFixed(1)} s`);
  }
  return count;

  async function runBlock(block: Block): Promise<void> {
    if (block.kind === 'action') {
      const [action = '', ...words] = block.words;
      // Another guide, which continues on the same machines.
      if (action === 'guide') {
        count += await runGuide({ name: words[0] ?? '', machines, actions, show });
        return;
      }
      if (actions[action] === undefined) throw new Error(`unknown action "${action}"`);
      await actions[action](...words);
      return;
    }
    if (block.kind === 'copy') {
      if (readFileSync(join(ROOT, block.path), 'utf8') !== block.text)
        throw new Error(`the block differs from ${block.path}`);
      return;
    }
    const machine = machines[block.at];
    if (machine === undefined) throw new Error(`unknown machine "${block.at}"`);
    if (block.kind === 'file') return machine.write(block.path, block.text);
    if (block.kind === 'console') return runConsole(machine, block);
    const { code, text } = await machine.run(block.text, RUN_LIMIT_S);
    if (show) console.log(`${block.text}${text}`);
    if (code !== 0) throw new Error(`exit code ${code}\n${block.text}\n${text}`);
  }

  async function runConsole(
    machine: Shell,
    { text: command, expected, withinSeconds }: Block & { kind: 'console' },
  ): Promise<void> {
    const deadline = Date.now() + withinSeconds * 1000;
    for (;;) {
      const { text } = await machine.run(command, RUN_LIMIT_S);
      const missing = firstMissing(expected, text);
      if (missing === null) {
        if (show) console.log(`$ ${command}\n${text}`);
        return;
      }
      if (Date.now() > deadline)
        throw new Error(
          `after ${withinSeconds} s the output does not have the line "${missing}" in the expected order:\n` +
            `$ ${command}\n${text}`,
        );
      await sleep(PAUSE_MS);
    }
  }
}
