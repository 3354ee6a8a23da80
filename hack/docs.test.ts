/** What the documents say about the repository is true: links, flags, metrics and terms exist. */
import { describe, expect, test } from '@jest/globals';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { options } from '../datastore/config/options.ts';
import { metricDefinitions } from '../datastore/server/metrics/definitions.ts';
import { createMetrics } from '../operator/metrics.ts';
import { operatorOptions } from '../operator/options.ts';
import { commandUsages } from './generate/docs.ts';
import { ROOT, filesBelow, fromRoot as nameOf } from './files.ts';

const read = (path: string): string => readFileSync(path, 'utf8');
const pages = filesBelow(ROOT, '.md');

/** Lines outside of code blocks, with their numbers. */
function prose(text: string): [number, string][] {
  let code = false;
  return text.split('\n').flatMap((line, i): [number, string][] => {
    if (/^\s*```/.test(line)) code = !code;
    return code || /^ {4}/.test(line) ? [] : [[i + 1, line]];
  });
}

/** The anchors of headings, as GitHub derives them: lower case, no punctuation, a number for duplicates. */
function anchorsOf(page: string): Set<string> {
  const found = new Map<string, number>();
  const anchors = new Set<string>();
  for (const [, line] of prose(read(page))) {
    const title = /^#{1,6} (.*)$/.exec(line)?.[1];
    if (title === undefined) continue;
    const plain = title
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .trim()
      .replace(/\s/g, '-');
    const count = found.get(plain) ?? 0;
    found.set(plain, count + 1);
    anchors.add(count === 0 ? plain : `${plain}-${count}`);
  }
  return anchors;
}

/** Links of a page that lead nowhere. */
function brokenLinks(page: string): string[] {
  return prose(read(page)).flatMap(([line, text]) =>
    [...text.replace(/`[^`]*`/g, '').matchAll(/\]\(([^)\s]+)(?: "[^"]*")?\)/g)].flatMap(([, target = '']) => {
      if (/^[a-z]+:/.test(target)) return [];
      const [path = '', anchor] = target.split('#');
      const to = path === '' ? page : resolve(dirname(page), path);
      if (!existsSync(to)) return [`${nameOf(page)}:${line}: ${target}`];
      if (anchor === undefined) return [];
      return statSync(to).isFile() && anchorsOf(to).has(anchor) ? [] : [`${nameOf(page)}:${line}: ${target}`];
    }),
  );
}

test('links between documents lead somewhere', () => {
  expect(pages.length).toBeGreaterThan(40);
  expect(pages.flatMap(brokenLinks)).toEqual([]);
});

test('docs/README.md links to every document in docs/, or to its folder', () => {
  const index = join(ROOT, 'docs/README.md');
  const linked = new Set(
    [...read(index).matchAll(/\]\(([^)#\s]+)/g)].map(([, target = '']) => resolve(dirname(index), target)),
  );
  const missing = pages.filter(
    (page) =>
      page.startsWith(`${ROOT}/docs/`) &&
      page !== index &&
      ![page, dirname(page), join(dirname(page), 'README.md')].some((path) => linked.has(path)),
  );
  expect(missing.map(nameOf)).toEqual([]);
});

/** Flags of other programs that documents mention. */
const OTHERS = new Set(
  `
  --use-largepages --datastore-endpoint --learner
  --all-namespaces --cluster-cidr --pod-cidr --allocate-node-cidrs --etcd-servers --etcd-prefix
  --etcd-cafile --etcd-certfile --etcd-keyfile --node-monitor-grace-period --unhealthy-zone-threshold --keys-only
  --leader-elect-lease-duration --default-unreachable-toleration-seconds
  --default-not-ready-toleration-seconds --etcd-upgrade --service-cluster-ip-range --service-node-port-range
`.split(/\s+/),
);

/** Every long option that the sources define or pass to a program. */
const ours = new Set([
  ...Object.values(commandUsages).flatMap(({ flags }) => Object.keys(flags).map((name) => `--${name}`)),
  ...options.map(({ name }) => `--${name}`),
  ...operatorOptions.map(({ name }) => `--${name}`),
  ...['datastore/cli', 'datastore/testing', 'operator/kubectl', 'hack', 'e2e', 'charts']
    .flatMap((folder) => filesBelow(join(ROOT, folder), '.ts', '.sh'))
    .filter((path) => !path.endsWith('docs.test.ts'))
    .flatMap((path) =>
      [
        ...read(path).matchAll(/(?<![\w-])--[a-z][a-z0-9-]+/g),
        ...read(path).matchAll(/(?<=['\s{,])'?([a-z][a-z-]+)'?: \{ type: '(?:string|boolean)'/g),
      ].map(([text, name]) => (name === undefined ? text : `--${name}`)),
    ),
]);

/** Unknown flags in the prose and tables of a page. Code blocks may contain flags of any program. */
function unknownFlags(page: string): string[] {
  return prose(read(page)).flatMap(([line, text]) =>
    [...text.matchAll(/`[^`]+`/g)]
      .flatMap(([code]) => [...code.matchAll(/(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9]/g)].map(([flag]) => flag))
      .filter((flag) => !ours.has(flag) && !OTHERS.has(flag))
      .map((flag) => `${nameOf(page)}:${line}: ${flag}`),
  );
}

test('each term of the glossary names an existing file', () => {
  const rows = [
    ...read(join(ROOT, 'docs/glossary.md')).matchAll(/^\| (?!-|term )(.*?) +\|.*\| (.*?) +\|$/gm),
  ];
  expect(rows.length).toBeGreaterThan(30);
  const missing = rows.filter(([, , code = '']) => {
    const file = /^`(.*)`$/.exec(code)?.[1];
    return file !== undefined && !existsSync(join(ROOT, 'datastore', file));
  });
  expect(missing.map(([, term]) => term)).toEqual([]);
});

describe('flags', () => {
  test('that documents name exist', () => {
    expect(pages.filter((page) => !/etcd-suite|differential/.test(page)).flatMap(unknownFlags)).toEqual([]);
  });

  test('of a command with subcommands are in the help of at least one', () => {
    for (const { flags, subcommands } of Object.values(commandUsages)) {
      const listed = [...subcommands.values()].flatMap((subcommand) => subcommand.flags);
      if (subcommands.size > 0) expect(new Set([...listed, 'help'])).toEqual(new Set(Object.keys(flags)));
    }
  });

  test('of all commands are described by --help', () => {
    // `usage` describes each flag of the table that `parseArgs` takes (datastore/cli/flags.test.ts).
    for (const command of Object.keys(commandUsages)) {
      const file = command === 'fleet' ? 'fleet/flags' : command;
      const source = read(join(ROOT, `datastore/cli/${file}.ts`));
      expect(source).toMatch(/Usage = usage\([^]*?\n {2}flags,\n/);
      expect(source).toMatch(/parseArgs\(\{[^}]*options: flags/);
    }
  });
});

test('metrics that documents name exist', async () => {
  const operators = (await createMetrics(false).registry.getMetricsAsJSON()).map(({ name }) => name);
  const known = new Set<string>([...Object.values(metricDefinitions).map(({ name }) => name), ...operators]);
  const unknown = pages
    .filter((page) => !/etcd-suite|differential/.test(page))
    .flatMap((page) =>
      read(page)
        .split('\n')
        .flatMap((text, i) =>
          [
            ...text.matchAll(
              /(?<![\w/@.-])(?:edgestore|etcd|grpc_server)_[a-z0-9_]+[a-z0-9](?![\w*/{.-]|_\*)/g,
            ),
          ]
            .map(([name]) => name)
            .filter((name) => !known.has(name) && !known.has(name.replace(/_(bucket|sum|count)$/, '')))
            .map((name) => `${nameOf(page)}:${i + 1}: ${name}`),
        ),
    );
  expect(unknown).toEqual([]);
});

test('no page lets the store trust the CA of Kubernetes, which signs for every kubelet', () => {
  const trusting = pages.filter((page) => /trusted-ca-file[= ]\S*kubernetes\/pki\/ca\.crt/.test(read(page)));
  expect(trusting.map(nameOf)).toEqual([]);
});
