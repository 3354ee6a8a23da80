import { expect, test } from '@jest/globals';
import { percent, ProgressLine } from './progress.ts';

test('progress is shown in one line of a terminal, and not in a file', () => {
  let written = '';
  const write = (text: string): void => void (written += text);
  const line = new ProgressLine({ isTTY: true, write });
  line.show(() => percent(1, 3));
  line.show(() => 'too soon');
  line.clear();
  line.clear();
  expect(written).toBe('\r33 %\r    \r');
  new ProgressLine({ write }).show(() => 'no terminal');
  expect(written).toHaveLength(11);
});
