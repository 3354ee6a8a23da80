import { expect, test } from '@jest/globals';
import { helpFlag, helpOf, outputFlag, usage } from './flags.ts';

test('the help of a command describes every flag, with its default', () => {
  const flags = {
    endpoints: { type: 'string', value: 'HOST:PORT,...', help: 'A long text. '.repeat(8).trim() },
    ...outputFlag,
    ...helpFlag,
  } as const;
  expect(helpOf(usage('edgestore x [flags]', ['Does x.', '  a  kept as it is'], flags))).toBe(
    `Usage: edgestore x [flags]

Does x.

  a  kept as it is

Flags:
      --endpoints HOST:PORT,...  A long text. A long text. A long text. A long text. A long text. A
                                 long text. A long text. A long text.
  -o, --output FORMAT            Output format: table or json. Default: table.
  -h, --help                     Print this help.`,
  );
});
