/**
 * Generates docs/reference/log-messages.md, the list of the warnings and errors of replicas and the
 * operator. It searches the sources for calls of a logger. That is possible because messages are constant
 * strings, which generate.test.ts checks.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import type { Level } from '../../datastore/host/log.ts';
import { ROOT, filesBelow, fromRoot, isProduct } from '../files.ts';
import { code, prose, table } from './reference/markdown.ts';

export interface LogCall {
  /** `file:line`. */
  readonly place: string;
  /** The directory of the file, for example `datastore/replication/gossip`. */
  readonly component: string;
  /** `any` if the level is chosen at run time. */
  readonly level: Level | 'any';
  /** null if the message is not a constant string. */
  readonly message: string | null;
  readonly fields: readonly string[];
}

const LEVELS: readonly string[] = ['debug', 'info', 'warn', 'error'] satisfies Level[];
/** Other variables with methods of the same names. */
const OTHERS = new Set(['console', 'metrics']);

const isLevel = (name: string): name is Level => LEVELS.includes(name);

/** All calls of a logger in the product files. */
export function logCalls(): LogCall[] {
  return ['datastore', 'operator']
    .flatMap((folder) => filesBelow(join(ROOT, folder), '.ts'))
    .filter((path) => isProduct(fromRoot(path)))
    .flatMap((path) => callsIn(fromRoot(path), readFileSync(path, 'utf8')));
}

export function callsIn(file: string, text: string): LogCall[] {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const component = file.split('/').slice(0, -1).join('/');
  const calls: LogCall[] = [];
  const visit = (node: ts.Node): void => {
    const level = ts.isCallExpression(node) ? levelOf(node.expression) : null;
    const [message, fields] = level === null ? [] : (node as ts.CallExpression).arguments;
    if (level !== null && message !== undefined)
      calls.push({
        place: `${file}:${source.getLineAndCharacterOfPosition(node.getStart()).line + 1}`,
        component,
        level,
        message: constantText(message),
        fields: fields === undefined ? [] : fieldNames(source, fields),
      });
    ts.forEachChild(node, visit);
  };
  visit(source);
  return calls;
}

/** The level of `log.info` or `log[level]`; null if this is not a call of a logger. */
function levelOf(called: ts.Expression): Level | 'any' | null {
  if (!ts.isPropertyAccessExpression(called) && !ts.isElementAccessExpression(called)) return null;
  const { expression: receiver } = called;
  const variable = ts.isPropertyAccessExpression(receiver) ? receiver.name.text : receiver.getText();
  if (ts.isElementAccessExpression(called)) return /^#?log$/.test(variable) ? 'any' : null;
  return isLevel(called.name.text) && !OTHERS.has(variable) ? called.name.text : null;
}

/** The text of a string literal, or of several literals that are joined with `+`; null for anything else. */
function constantText(node: ts.Expression): string | null {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== ts.SyntaxKind.PlusToken) return null;
  const left = constantText(node.left);
  const right = constantText(node.right);
  return left === null || right === null ? null : left + right;
}

/** The names of the fields in an object literal, or in the variable that contains it. */
function fieldNames(source: ts.SourceFile, fields: ts.Expression): string[] {
  if (ts.isIdentifier(fields)) {
    const value = initialValue(source, fields.text);
    return value === undefined ? [] : fieldNames(source, value);
  }
  if (!ts.isObjectLiteralExpression(fields)) return [];
  return fields.properties.flatMap((property) =>
    ts.isSpreadAssignment(property) ? fieldNames(source, property.expression) : property.name.getText(),
  );
}

function initialValue(node: ts.Node, name: string): ts.Expression | undefined {
  if (ts.isVariableDeclaration(node) && node.name.getText() === name) return node.initializer;
  return ts.forEachChild(node, (child) => initialValue(child, name));
}

const MEANINGS: Readonly<Record<LogCall['level'], string>> = {
  error: 'something has failed, and an operator should look at it',
  warn: 'something is wrong, and EdgeStore copes with it',
  any: 'the level depends on the cause',
  info: 'what an operator wants to see when nothing is wrong',
  debug: 'for developers',
};

/** The other messages ask nothing of the reader, and explain themselves. */
const LISTED_LEVELS = ['error', 'warn', 'any'];

const byText = (a: string, b: string): number => (a.toLowerCase() < b.toLowerCase() ? -1 : 1);

function rows(calls: readonly LogCall[]): string[][] {
  return [...Map.groupBy(calls, ({ message }) => message ?? '')]
    .sort(([a], [b]) => byText(a, b))
    .map(([message, same]) => {
      const names = [...new Set(same.flatMap(({ fields }) => fields))].map(code);
      return [prose(message), names.join(', ')];
    });
}

/** Returns the contents by path. */
export function logMessages(calls = logCalls()): Map<string, string> {
  const sectionsOf = (program: string): string =>
    LISTED_LEVELS.flatMap((level) => {
      const found = rows(calls.filter((call) => call.level === level && call.component.startsWith(program)));
      return found.length === 0 ? [] : [`### ${level}\n\n${table(['Message', 'Fields'], found)}`];
    }).join('\n\n');
  const levels = Object.entries(MEANINGS).map(([level, meaning]) => [code(level), meaning]);
  return new Map([
    [
      'docs/reference/log-messages.md',
      `<!-- Generated from the sources by npm run generate. Do not edit. -->
# Log messages

Replicas and the operator log to stderr, one JSON object per line, with the keys of etcd: \`level\`, \`ts\`,
\`caller\` (a file and a line) and \`msg\`. That is a constant text; all that varies is in the fields.
This page lists the warnings and errors.

${table(['Level', 'Meaning'], levels)}

## Replica

Messages about the link to a peer also have the field \`peer\`.

${sectionsOf('datastore')}

## Operator

${sectionsOf('operator')}
`,
    ],
  ]);
}
