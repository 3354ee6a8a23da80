import { describe, expect, test } from '@jest/globals';
import { fromFile } from './config-file.ts';
import { settingsFrom } from './settings.ts';

const settings = (text: string) => settingsFrom(fromFile(text).values, { fromFile: true });

describe('config file', () => {
  test("etcd's YAML, with its sections", () => {
    const { values, ignored } = fromFile(`
name: n1
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
quota-backend-bytes: 0
watch-progress-notify-interval: 5000000000
log-outputs: [stderr]
discovery:
proxy: 'off'
client-transport-security:
  cert-file: /c
  client-cert-auth: true
peer-transport-security:
  key-file: /k
`);
    expect(Object.fromEntries(values)).toEqual({
      name: 'n1',
      'listen-client-urls': 'http://127.0.0.1:1,http://127.0.0.1:2',
      'quota-backend-bytes': '0',
      'watch-progress-notify-interval': '5000000000ns',
      'log-outputs': 'stderr',
      'cert-file': '/c',
      'client-cert-auth': 'true',
      'peer-key-file': '/k',
    });
    expect([...ignored.keys()]).toEqual(['proxy']);
  });

  test('sections in sections', () => {
    const file =
      'discovery-config: {token: t, client: {endpoints: [a, b], secure: {cacert: /ca}, auth: null}}';
    expect(Object.fromEntries(fromFile(file).values)).toEqual({
      'discovery-token': 't',
      'discovery-endpoints': 'a,b',
      'discovery-cacert': '/ca',
    });
  });

  test("a list may end at the indentation of its key, as in etcd's sample file", () => {
    const text = 'cipher-suites: [\n  A,\n  B\n]\npeer-transport-security:\n  allowed-cn: [\n    c\n  ]\n';
    expect([...fromFile(text).values.values()]).toEqual(['A,B', 'c']);
  });

  test('JSON', () =>
    expect([...fromFile('{"name": "a", "strict-reconfig-check": false}').values]).toEqual([
      ['name', 'a'],
      ['strict-reconfig-check', 'false'],
    ]));
  test('an empty file', () => expect(fromFile('# nothing\n').values.size).toBe(0));

  test.each([
    ['a byte order mark and CRLF', '\uFEFFname: a\r\nmax-txn-ops: 7\r\n', { name: 'a', maxTxnOps: 7 }],
    ['keys in another case', 'Name: a\nMAX-TXN-OPS: 7', { name: 'a', maxTxnOps: 7 }],
    ['a repeated key', 'name: a\nname: b', { name: 'b' }],
    ['booleans of YAML 1.1', 'enable-grpc-gateway: Off\nname: no', { gateway: false, name: 'no' }],
    ['octal', 'max-txn-ops: 0200\nslot: 010', { maxTxnOps: 128, slot: 10 }],
    ['other numbers', 'max-txn-ops: 1_000\nquota-backend-bytes: 8e9', { maxTxnOps: 1000, quotaBytes: 8e9 }],
    ['a merge key', 'x: &x {name: a}\n<<: *x', { name: 'a' }],
    ['JSON with tabs', '{\n\t"name":\t"a"\n}', { name: 'a' }],
    ['a text that goes on unindented', 'local-keys: "/a/,\n/b/"\nname: a', { localKeys: ['/a/', '/b/'] }],
    [
      'empty values',
      "log-level: ''\ninitial-cluster-state: ''\nname:",
      { logLevel: 'info', name: 'default' },
    ],
    ['a week in nanoseconds', 'evict-after: 604800000000000', { evictAfterMs: 604_800_000 }],
    ['a duration of 0', 'evict-after: 0', { evictAfterMs: 0 }],
    ['a short duration with a unit', 'evict-after: 2s', { evictAfterMs: 2_000 }],
  ])('%s', (_, text, expected) => expect(settings(text)).toMatchObject(expected));

  test.each([
    ['evict-after: 3600', 'evict-after: 3600 would be nanoseconds; add a unit: 3600s for seconds'],
    ['evict-after: 604800000', 'add a unit'],
    ["evict-after: '3600'", 'add a unit: 3600s'],
    ['evict-after: 7d', 'write 168h'],
    ['evict-after: -1', 'must not be negative'],
    ['quarantine-retention: 86400', 'add a unit'],
    ['flush-timeout: 3', 'add a unit'],
    ['max-connection-age: 3600000', 'add a unit'],
    ['max-connection-age-grace: 0.5', 'add a unit'],
    ['grpc-keepalive-timeout: 20', 'add a unit'],
  ])('%s cannot be meant', (text, message) => expect(() => settings(text)).toThrow(message));

  test.each([
    ['nmae: a', 'the unknown key nmae is ignored (did you mean name?)'],
    ['client-transport-security: {ca-file: x}', 'client-transport-security.trusted-ca-file?'],
    ['peer-transport-security: {data-dir: x}', '(did you mean data-dir?)'],
    ['client-transport-securty: {cert-file: x}', '(did you mean client-transport-security?)'],
    ['name: 007', 'name: 007 is read as 7; write "007"'],
    ['name: "007"\nmax-txn-ops: 0x10\ndata-dir: 1.10', 'data-dir: 1.10 is read as 1.1;'],
    ['initial-cluster-token: 12345678901234567890', 'is read as 12345678901234567000'],
    ['peer-transport-security: {allowed-cn: [a, 7, 1e3]}', '1e3 is read as 1000'],
    ['name: True', 'True is read as true'],
    ['# nothing', 'it is empty'],
    ['backend-batch-interval: 100', 'would be nanoseconds'],
  ])('%s causes a warning', (text, warning) =>
    expect(fromFile(text).warnings).toEqual([expect.stringContaining(warning)]),
  );

  test('common names that clients may have are not ignored', () =>
    expect(
      settings('client-transport-security: {cert-file: c, key-file: k, trusted-ca-file: a, allowed-cn: [x]}')
        .clientTls?.allowedCommonNames,
    ).toEqual(['x']));

  test.each([
    ['name: {a: b}', 'config file: name has a value of the wrong type'],
    ['pre-vote: perhaps', 'config file: pre-vote must be true or false'],
    ['- a', 'config file: not a map of options'],
    ['a: [', 'config file: '],
  ])('%s is rejected', (text, message) => expect(() => fromFile(text)).toThrow(message));
});
