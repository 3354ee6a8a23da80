import { describe, expect, test } from '@jest/globals';
import { fromEnvironment, fromFlags } from './sources.ts';

const flags = (...args: string[]) => Object.fromEntries(fromFlags(args).values);

describe('flags', () => {
  test.each([
    ['two dashes and a value', ['--name', 'a'], { name: 'a' }],
    ['one dash and =', ['-name=a'], { name: 'a' }],
    ['a value that holds =', ['--initial-cluster=a=http://x:1'], { 'initial-cluster': 'a=http://x:1' }],
    ['an empty value', ['--name='], { name: '' }],
    [
      'a boolean without a value',
      ['--client-cert-auth', '--name', 'a'],
      { 'client-cert-auth': 'true', name: 'a' },
    ],
    ['a boolean with =', ['--strict-reconfig-check=false'], { 'strict-reconfig-check': 'false' }],
    ['a repeated flag', ['--name', 'a', '--name', 'b'], { name: 'b' }],
    ['a value that looks like a flag', ['--quota-backend-bytes', '-1'], { 'quota-backend-bytes': '-1' }],
    [
      'the experimental name of a flag',
      ['--experimental-watch-progress-notify-interval=1s'],
      { 'watch-progress-notify-interval': '1s' },
    ],
  ])('%s', (_, args, expected) => expect(flags(...args)).toEqual(expected));

  test.each([
    [['--nmae', 'a'], 'flag provided but not defined: --nmae (did you mean --name?)'],
    [
      ['--listen-client-url=x'],
      'flag provided but not defined: --listen-client-url (did you mean --listen-client-urls?)',
    ],
    [['--xyzzyxyzzyxyzzy'], 'flag provided but not defined: --xyzzyxyzzyxyzzy'],
    [['--name'], 'flag needs an argument: --name'],
    [['serve'], '"serve" is not a valid flag'],
    [['--client-cert-auth', 'true'], '"true" is not a valid flag'],
  ])('%j is rejected', (args, message) => expect(() => fromFlags(args)).toThrow(new Error(message)));

  test('flags that etcd has removed are ignored, with their values', () => {
    const { values, ignored } = fromFlags([
      '--experimental-gone',
      'x',
      '--experimental-other',
      '--max-retry-attempts=1',
      '--name',
      'a',
    ]);
    expect([...ignored.keys()]).toEqual(['experimental-gone', 'experimental-other', 'max-retry-attempts']);
    expect([...values]).toEqual([['name', 'a']]);
  });
});

describe('environment', () => {
  const none = new Map<string, string>();

  test('EDGESTORE_ takes precedence over ETCD_', () => {
    const { values } = fromEnvironment(
      {
        ETCD_NAME: 'a',
        EDGESTORE_NAME: 'b',
        ETCD_LISTEN_CLIENT_URLS: 'http://127.0.0.1:1',
        ETCD_DATA_DIR: '',
        HOME: '/',
      },
      none,
    );
    expect(Object.fromEntries(values)).toEqual({ name: 'b', 'listen-client-urls': 'http://127.0.0.1:1' });
  });

  test('the experimental names of etcd 3.5 count', () => {
    const { values, warnings } = fromEnvironment(
      {
        ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: '5s',
        ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: '1',
      },
      none,
    );
    expect([[...values], warnings]).toEqual([[['watch-progress-notify-interval', '5s']], []]);
  });

  test('an option given as a variable and as a flag is an error', () => {
    expect(() => fromEnvironment({ ETCD_NAME: 'a' }, new Map([['name', 'b']]))).toThrow(
      'ETCD_NAME is shadowed by the flag --name',
    );
  });

  test('warns of mistyped names, but not of service links of Kubernetes and variables of tools', () => {
    const { warnings } = fromEnvironment(
      {
        ETCD_NAMES: 'a',
        EDGESTORE_SLOT_BSAE: '1',
        EDGESTORE_TOOLS: '/x',
        ETCDCTL_API: '3',
        EDGESTORE_SERVICE_HOST: '10.0.0.1',
        EDGESTORE_PORT_2379_TCP_ADDR: '10.0.0.1',
        ETCD_SERVICE_PORT: '2379',
      },
      none,
    );
    expect(warnings).toEqual([
      'unrecognized environment variable ETCD_NAMES (did you mean ETCD_NAME?)',
      'unrecognized environment variable EDGESTORE_SLOT_BSAE (did you mean EDGESTORE_SLOT_BASE?)',
    ]);
  });
});
