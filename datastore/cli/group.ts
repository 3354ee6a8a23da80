/** `edgestore group`: lets the survivor of a quorum group go on without the other voters. */
import { parseArgs } from 'node:util';
import { printable } from '../base/printable.ts';
import { ConfigError } from '../config/errors.ts';
import type { GroupStatus } from '../group/status.ts';
import { confirm } from './confirm.ts';
import { flagNames, helpFlag, helpOf, subcommandOf, usage } from './flags.ts';
import { needlessOverride, OVERRIDE_RISKS, overrideWarning } from './group-text.ts';
import { adminEndpointFlags, adminTokenFlag, requestAdmin, targetFrom } from './target.ts';

const flags = {
  ...adminEndpointFlags,
  ...adminTokenFlag,
  yes: { type: 'boolean', short: 'y', default: false, help: 'Do not ask. Needed without a terminal.' },
  timeout: { type: 'string', value: 'SECONDS', default: '90', help: 'Time that the replica has to respond.' },
  ...helpFlag,
} as const;

export const groupUsage = usage(
  'edgestore group COMMAND [flags]',
  ['Acts on the group of one replica. "edgestore status" shows the kind and the voters of a group.'],
  flags,
  {
    continue: {
      summary: 'Let the survivor of a quorum group go on as its only voter.',
      description: [
        `
          Use this only if most voters are down, and you cannot wait for them. Members that return join the
          survivor, and vote again. The command asks first. It refuses if the replica reaches a quorum, or a
          member with newer writes.`,
        ...OVERRIDE_RISKS,
      ],
      flags: flagNames(flags),
    },
  },
);

/** @returns the exit code @throws ConfigError */
export async function group(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
  print: (text: string) => void,
): Promise<number> {
  const { values, positionals } = parseArgs({ args: [...args], allowPositionals: true, options: flags });
  const [command, operand] = positionals;
  if (values.help || command === undefined) {
    print(helpOf(groupUsage, command));
    return values.help ? 0 : 1;
  }
  subcommandOf(groupUsage, command);
  if (operand !== undefined)
    throw new ConfigError(`unexpected argument "${operand}": name the survivor with --endpoint`);
  const target = targetFrom(values, environment);
  const status = await requestAdmin<{ name: string; group?: GroupStatus | null }>(
    target,
    'GET',
    '/admin/status',
  );
  if (!status.group) throw new ConfigError(`${status.name} is in no group, so it needs no quorum`);
  const refusal = needlessOverride(status.name, status.group);
  if (refusal !== null) throw new ConfigError(refusal);
  print(overrideWarning(status.name, status.group));
  if (!values.yes && !(await confirm('Are the other voters switched off?'))) {
    print('Nothing was changed.');
    return 1;
  }
  const { name } = await requestAdmin<GroupStatus>(target, 'POST', '/admin/group/continue');
  print(printable(`${status.name} serves as the primary of group ${name}.`));
  print(
    'Start the other members when you can. Remove those that are lost with "edgestore member force-remove".',
  );
  return 0;
}
