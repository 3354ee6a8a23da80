/** What a user writes: flags, environment variables, config files, merge policies and files with secrets. */
import { configure } from '../../../config/config.ts';
import { fromFile } from '../../../config/config-file.ts';
import { ConfigError } from '../../../config/errors.ts';
import { environmentName, type Option } from '../../../config/option.ts';
import { options } from '../../../config/options.ts';
import { settingsFrom } from '../../../config/settings.ts';
import { fromFlags } from '../../../config/sources.ts';
import { PolicyError, parsePolicy } from '../../../merge/policy/file.ts';
import { parsePeerSecrets } from '../../../server/peer-secret.ts';
import type { SimRandom } from '../../sim-random.ts';
import { mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

const values: Readonly<Record<Option['type']['syntax'], readonly string[]>> = {
  text: [
    '',
    'a',
    'n0',
    'n0=http://127.0.0.1:2380',
    'new',
    'existing',
    'info',
    'periodic',
    'example.com',
    '3',
  ],
  boolean: ['true', 'false', 'T', '0', ''],
  integer: ['0', '1', '0x10', '1_000', '255', '9007199254740991', '-1'],
  duration: ['0', '10s', '1h30m', '1.5ms', '300us', '-1s'],
  list: ['http://127.0.0.1:2379', 'http://127.0.0.1:2379,https://[::1]:1', '/registry/,b', '10.0.0.1:53', ''],
};

const bytesOf = (texts: readonly string[]): Buffer[] => texts.map((text) => Buffer.from(text));
const allValues = bytesOf(Object.values(values).flat());

const policies = bytesOf([
  'extends: default\nkinds:\n- kinds: [Pod, apps/Deployment]\n  merge: field\n' +
    '  fields: { spec.nodeName: later }\n',
  '{"common":{"metadata.labels.*":"later"},"kinds":[{"kinds":["ConfigMap"],"merge":"whole","light":true}]}',
  'kinds: &a\n- kinds: [x]\n  merge: field\n  wholeIfTrue: [spec.a]\nextends: default\n',
]);
const secrets = bytesOf(['0123456789abcdef0123456789abcdef\nfedcba9876543210fedcba9876543210\n']);

const changed = (
  random: SimRandom,
  text: string | Buffer,
  others: readonly Buffer[],
  share: number,
): string => (random.chance(share) ? mutate(random, Buffer.from(text), others).toString() : text.toString());

function randomValue(random: SimRandom, { type, default: usual }: Option): string {
  const text = random.chance(0.3) ? usual : random.pick(values[type.syntax]);
  return changed(random, text === '' ? ' ' : text, allValues, 0.2);
}

/** As YAML, which is also how JSON is read. */
function configFile(random: SimRandom): string {
  const lines = Array.from({ length: random.below(8) }, () => {
    const option = random.pick(options);
    const value = randomValue(random, option);
    const shown = random.pick([
      value,
      JSON.stringify(value),
      `[${value}, ${value}]`,
      `&a ${value}`,
      '*a',
      '{}',
    ]);
    return option.file === undefined
      ? `${option.name}: ${shown}`
      : `${option.file.section}:\n  ${option.file.key}: ${shown}`;
  });
  return changed(random, `${lines.join('\n')}\n`, allValues, 0.3);
}

function parse(random: SimRandom): void {
  const way = random.below(10);
  if (way === 0) return void parsePolicy(changed(random, random.pick(policies), policies, 0.9));
  if (way === 1) return void parsePeerSecrets(changed(random, secrets[0]!, secrets, 0.9), 'f');
  if (way < 6) return void settingsFrom(fromFile(configFile(random)).values);
  const flags: string[] = [];
  const environment: Record<string, string> = {};
  for (let count = random.below(6); count > 0; count--) {
    const option = random.pick(options);
    const name = changed(random, option.name, allValues, 0.03);
    if (random.chance(0.02)) environment[environmentName('ETCD', name)] = randomValue(random, option);
    else if (random.chance(0.5)) flags.push(`--${name}=${randomValue(random, option)}`);
    else flags.push(`-${name}`, randomValue(random, option));
  }
  // The environment is read for each option, which takes most of the time.
  if (Object.keys(environment).length > 0) configure(flags, environment, () => '');
  else settingsFrom(fromFlags(flags).values);
}

export const configuration: Parser = {
  name: 'config',
  description: 'flags, environment variables, config files, merge policies, secrets',
  open: () => ({
    feed(random) {
      try {
        parse(random);
        return 'accepted';
      } catch (error) {
        if (error instanceof ConfigError || error instanceof PolicyError) return 'refused';
        throw error;
      }
    },
  }),
};
