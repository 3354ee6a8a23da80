/** Comments and documents refer only to documents, files, decisions and protocol rules that exist. */
import { expect, test } from '@jest/globals';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ROOT, filesBelow, fromRoot } from './files.ts';

const sources = filesBelow(ROOT, '.ts', '.js', '.sh');
const pages = filesBelow(ROOT, '.md');
const everything = new Set([...sources, ...pages].map(fromRoot));
const rules = new Set(
  [...readFileSync(join(ROOT, 'docs/replication-protocol.md'), 'utf8').matchAll(/^#+ Rule (\d+)\b/gm)].map(
    ([, number]) => Number(number),
  ),
);

/** The comments of a source, and the lines of a document: [line, text]. */
function prose(path: string): [number, string][] {
  const lines = readFileSync(path, 'utf8').split('\n');
  if (path.endsWith('.md')) return lines.map((text, i) => [i + 1, text]);
  const mark = path.endsWith('.sh') ? /^\s*#(.*)/ : /^\s*(?:\/\*\*?|\*(?!\/)|\/\/)(.*)|\s\/\/ (.*)/;
  return lines.flatMap((text, i): [number, string][] => {
    const found = mark.exec(text);
    return found === null ? [] : [[i + 1, found[1] ?? found[2] ?? '']];
  });
}

/** A path may begin at the root, at the file's own folder or one above it, or have only the last parts. */
function exists(from: string, path: string): boolean {
  for (let folder = dirname(from); folder.startsWith(ROOT); folder = dirname(folder)) {
    if (existsSync(resolve(folder, path))) return true;
  }
  return [...everything].some((file) => file.endsWith(`/${path}`));
}

function broken(find: (path: string, text: string) => readonly string[]): string[] {
  return [...sources, ...pages].flatMap((path) =>
    prose(path).flatMap(([line, text]) =>
      find(path, text).map((what) => `${fromRoot(path)}:${line}: ${what}`),
    ),
  );
}

/** Files of other projects that comments name as the source of a behaviour. */
const FOREIGN = /etcd|k8s|apiserver|kubernetes|client-go|yjs|lib0|node_modules/i;

/** Documents of other projects: the specification of OCI images. */
const FOREIGN_DOCUMENTS = new Set(['config.md']);
/** Part of a name that stands for any text: `dist/reports/wan-DATE.md`. */
const PLACEHOLDER = /\b(DATE|ALERT)\b/;

test('documents that are named exist', () => {
  const named = /(?<![\w/.-])((?:\.{0,2}\/)?[\w.-]+(?:\/[\w.-]+)*\.md)\b/g;
  expect(
    broken((path, text) =>
      [...text.replace(/https?:\/\/\S+/g, '').matchAll(named)]
        .map(([, name = '']) => name)
        .filter((name) => !FOREIGN_DOCUMENTS.has(name) && !PLACEHOLDER.test(name) && !exists(path, name)),
    ),
  ).toEqual([]);
});

test('source files that are named exist', () => {
  const named = /(?<![\w/.*-])((?:\.{0,2}\/)?[\w.-]+(?:\/[\w.-]+)*\.ts)\b/g;
  expect(
    broken((path, text) =>
      FOREIGN.test(text)
        ? []
        : [...text.matchAll(named)].map(([, name = '']) => name).filter((name) => !exists(path, name)),
    ),
  ).toEqual([]);
});

test('rules of the replication protocol that are named exist', () => {
  expect(rules.size).toBeGreaterThan(10);
  expect(
    broken((_path, text) =>
      [...text.matchAll(/protocol rules? (\d+)(?:(?:, | and | to )(\d+))*/g)].flatMap(([all]) =>
        [...all.matchAll(/\d+/g)].map(([number]) => number).filter((number) => !rules.has(Number(number))),
      ),
    ),
  ).toEqual([]);
});

test('decisions that are named exist', () => {
  const decisions = new Set(
    [...everything].flatMap((file) => /^docs\/decisions\/(\d{4})-/.exec(file)?.[1] ?? []),
  );
  expect(
    broken((_path, text) =>
      [...text.matchAll(/decisions?[ /](\d{4})\b/g)].map(([, n = '']) => n).filter((n) => !decisions.has(n)),
    ),
  ).toEqual([]);
});
