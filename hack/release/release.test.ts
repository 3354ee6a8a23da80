import { expect, test } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { bashCompletion, zshCompletion } from './completion.ts';
import { billOfMaterials, npmComponent, provenance } from './documents.ts';
import { manualPage } from './manual.ts';
import { usages } from './usages.ts';

test('the manual page and the completions have every command', () => {
  const [page, bash, zsh] = [manualPage('1.2.3'), bashCompletion(), zshCompletion()];
  for (const { name } of usages) {
    expect(page).toContain(`\n.B ${name}\n`);
    expect(bash).toMatch(new RegExp(`"".*\\b${name}\\b`));
    expect(zsh).toContain(`'${name}:`);
  }
  expect(usages.find(({ name }) => name === 'status')?.flags).toContain('--endpoints');
});

test('systemd does not give up a replica that cannot start', () => {
  const unit = readFileSync(new URL('./edgestore.service', import.meta.url), 'utf8');
  expect(unit).toMatch(/^\[Unit\]$[^[]*^StartLimitIntervalSec=0$/m);
});

test('no text of the manual page is taken for a request of troff', () => {
  const requests = manualPage('1.2.3')
    .split('\n')
    .filter((line) => /^[.']/.test(line) && !/^\.(TH|SH|SS|TP|B|nf|fi)\b/.test(line));
  expect(requests).toEqual([]);
});

test('the bill of materials lists each package once, in order', () => {
  const [a, b] = ['b', '@scope/a'].map((name) =>
    npmComponent({ name, version: '1.0.0', license: 'MIT', notices: [] }),
  );
  const { components } = JSON.parse(billOfMaterials('1.2.3', [a!, b!, a!])) as {
    components: { purl: string }[];
  };
  expect(components.map(({ purl }) => purl)).toEqual(['pkg:npm/%40scope/a@1.0.0', 'pkg:npm/b@1.0.0']);
});

test('the provenance names the files, the commit, and whether the sources were changed', () => {
  const text = provenance(
    new Map([['a.tar', 'abc']]),
    { repository: '', commit: 'def', modified: true },
    '24.0.0',
  );
  expect(JSON.parse(text)).toMatchObject({
    subject: [{ name: 'a.tar', digest: { sha256: 'abc' } }],
    predicate: {
      buildDefinition: {
        externalParameters: { modifiedSources: true },
        resolvedDependencies: [{ digest: { gitCommit: 'def' } }],
      },
    },
  });
});

test('the provenance does not publish credentials in the URL of the repository', () => {
  const source = { repository: 'https://ci:secret@git.example/a.git', commit: 'def', modified: false };
  expect(provenance(new Map(), source, '24.0.0')).toContain('"git+https://git.example/a.git"');
});
