import { expect, test } from '@jest/globals';
import { SimClock } from '../../testing/sim-clock.ts';
import { fleetLimits } from '../limits.ts';
import { LogSender } from './logs.ts';

/** @returns the last status, and all text */
async function answerOf(openLog, request = {}) {
  const [clock, sent] = [new SimClock(), []];
  const sender = new LogSender({ clock, openLog }, { send: (message) => sent.push(message) });
  sender.begin({ id: '1', namespace: 'shop', pod: 'web', query: '', ...request });
  await clock.run(60_000);
  expect(sent.findIndex(({ isLast }) => isLast)).toBe(sent.length - 1);
  return [sent.at(-1).status, Buffer.concat(sent.map(({ data }) => data)).toString()];
}

const echo = async (url) => ({ status: 200, body: [Buffer.from(url)] });

test('a site sends logs only if it has opted in, and only of pods that the hub sees', async () => {
  expect(await answerOf(undefined)).toEqual([
    403,
    'the site does not send logs: its replicas lack --fleet-logs',
  ]);
  for (const request of [{ namespace: 'kube-system' }, { pod: '..' }])
    expect(await answerOf(echo, request)).toEqual([403, 'the hub does not see this pod']);
  expect(await answerOf(echo, { query: 'tailLines=5&insecureSkipTLSVerifyBackend=true' })).toEqual([
    200,
    '/api/v1/namespaces/shop/pods/web/log?tailLines=5',
  ]);
});

test('a long log ends with a line that says so', async () => {
  const [, text] = await answerOf(async () => ({
    status: 200,
    body: Array(40).fill(Buffer.alloc(50_000, 'x')),
  }));
  expect(text.slice(fleetLimits.log_bytes - 1)).toMatch(
    /^x\n\[edgestore: the log is cut off after 1048576 bytes.*\n$/,
  );
});
