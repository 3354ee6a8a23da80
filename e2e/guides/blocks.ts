/**
 * Finds the code blocks of a guide and what the test does with each. The words after the first one in a fence
 * are not displayed, so they are instructions for the test:
 *
 *   ```sh at=MACHINE                  a script, which must exit with 0 (at=a,b: on each machine)
 *   ```console at=MACHINE within=60   a command after "$ " and its output; the command is repeated until
 *                                     it prints that output, for at most 60 seconds
 *   ```console at=M background=yes    the same for a command that keeps running; it is started once
 *   ```yaml at=MACHINE file=PATH      a file to be written (yaml, json, ini, ...)
 *   ```yaml from=PATH                 an exact copy of a file in this repository
 *   ```text, ```mermaid               ignored by the test
 *   <!-- test: NAME ARGUMENTS -->     an action of the test itself, such as cutting a link
 *   <!-- test: guide NAME -->         runs another guide at this point
 */
export type Block =
  | { readonly kind: 'run'; readonly line: number; readonly at: string; readonly text: string }
  | {
      readonly kind: 'console';
      readonly line: number;
      readonly at: string;
      readonly text: string;
      readonly expected: readonly string[];
      readonly withinSeconds: number;
    }
  | {
      readonly kind: 'file';
      readonly line: number;
      readonly at: string;
      readonly path: string;
      readonly text: string;
    }
  | { readonly kind: 'copy'; readonly line: number; readonly path: string; readonly text: string }
  | { readonly kind: 'action'; readonly line: number; readonly words: readonly string[] };

type ConsoleBlock = Extract<Block, { kind: 'console' }>;

const IGNORED = ['text', 'mermaid'];
const WITHIN_S = 180;
export const BACKGROUND_OUTPUT = '/run/background.out';

/** Parses the `key=value` words of a fence. */
function attributes(words: readonly string[]): Map<string, string> {
  return new Map(
    words.map((word) => {
      const equals = word.indexOf('=');
      return [word.slice(0, equals), word.slice(equals + 1)];
    }),
  );
}

/**
 * Returns one block for each command. The lines after a command are its output. A backslash at the end
 * continues a command in the next line.
 */
function consoleBlocks(
  line: number,
  at: string,
  body: readonly string[],
  withinSeconds: number,
): ConsoleBlock[] {
  const found: { line: number; command: string[]; expected: string[] }[] = [];
  let continued = false;
  body.forEach((text, i) => {
    const last = found.at(-1);
    if (continued && last !== undefined) last.command.push(text);
    else if (text.startsWith('$ '))
      found.push({ line: line + 1 + i, command: [text.slice(2)], expected: [] });
    else if (last === undefined) throw new Error(`line ${line}: a console block must start with "$ COMMAND"`);
    else if (text.trim() !== '') last.expected.push(text);
    continued = text.endsWith('\\') && (continued || text.startsWith('$ '));
  });
  return found.map((one) => ({
    kind: 'console',
    line: one.line,
    at,
    text: one.command.join('\n'),
    expected: one.expected,
    withinSeconds,
  }));
}

const inBackground = (block: ConsoleBlock): Block[] => [
  { kind: 'run', line: block.line, at: block.at, text: `${block.text} >${BACKGROUND_OUTPUT} 2>&1 &` },
  { ...block, text: `cat ${BACKGROUND_OUTPUT}` },
];

/**
 * Returns all blocks of a guide, in order. Throws if a block has no instructions, so that nothing is left
 * untested by accident.
 */
export function blocksOf(markdown: string): Block[] {
  const blocks: Block[] = [];
  const lines = markdown.split('\n');
  for (let i = 0; i < lines.length; i++) {
    const line = i + 1;
    const action = /^<!-- test: (.*) -->$/.exec(lines[i] ?? '')?.[1];
    if (action !== undefined) blocks.push({ kind: 'action', line, words: action.trim().split(/\s+/) });
    const fence = /^```(.*)$/.exec(lines[i] ?? '')?.[1];
    if (fence === undefined) continue;
    const end = lines.indexOf('```', i + 1);
    if (end < 0) throw new Error(`line ${line}: the block is not closed`);
    const body = lines.slice(i + 1, end);
    const [language = '', ...words] = fence.trim().split(/\s+/);
    const given = attributes(words);
    i = end;
    if (IGNORED.includes(language)) continue;
    const from = given.get('from');
    if (from !== undefined) {
      blocks.push({ kind: 'copy', line, path: from, text: `${body.join('\n')}\n` });
      continue;
    }
    const at = given.get('at');
    if (at === undefined)
      throw new Error(`line ${line}: the block needs at=MACHINE, unless it is \`\`\`text`);
    const path = given.get('file');
    const text = `${body.join('\n')}\n`;
    const machines = at.split(',');
    if (path !== undefined)
      blocks.push(...machines.map((machine): Block => ({ kind: 'file', line, at: machine, path, text })));
    else if (language === 'console')
      blocks.push(
        ...machines
          .flatMap((machine) => consoleBlocks(line, machine, body, Number(given.get('within') ?? WITHIN_S)))
          .flatMap((block) => (given.has('background') ? inBackground(block) : [block])),
      );
    else if (language === 'sh')
      blocks.push(...machines.map((machine): Block => ({ kind: 'run', line, at: machine, text })));
    else throw new Error(`line ${line}: cannot run a \`\`\`${language} block without file=PATH`);
  }
  return blocks;
}

const escape = (text: string): string => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');

/** A number with or without a unit, or a time as kubectl or a log prints it. */
const FIGURE = /^-?\d+(\.\d+)?(%|[KMG]i?B?|[µmn]?s)?$|^(\d+[dhms])+$|^\d{4}-\d\d-\d\dT[\d:.]+Z?$/;
const ID = /([0-9a-f]{8,})/;

/**
 * A regular expression for one line of output. Numbers and IDs may differ, columns may have any width, and …
 * stands for any text.
 */
function pattern(line: string): RegExp {
  const word = (text: string): string =>
    FIGURE.test(text)
      ? '\\S*\\d\\S*'
      : text
          .split('…')
          .map((part) =>
            part
              .split(ID)
              .map((piece, i) => (i % 2 === 1 ? '[0-9a-f]{8,}' : escape(piece)))
              .join(''),
          )
          .join('.*');
  return new RegExp(`^\\s*${line.trim().split(/\s+/).map(word).join('\\s+')}\\s*$`);
}

/**
 * Returns the first expected line that the output does not contain in this order; null if it contains all.
 */
export function firstMissing(expected: readonly string[], printed: string): string | null {
  const lines = printed.split('\n');
  let from = 0;
  for (const wanted of expected) {
    const found = lines.findIndex((line, i) => i >= from && pattern(wanted).test(line));
    if (found < 0) return wanted;
    from = found + 1;
  }
  return null;
}
