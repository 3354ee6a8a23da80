import { expect, test } from '@jest/globals';
import { ServiceGroup, type Service } from './service.ts';

function recorder(): { calls: string[]; service: (name: string, fails?: keyof Service) => Service } {
  const calls: string[] = [];
  return {
    calls,
    service: (name, fails) => {
      const call = (method: keyof Service) => (): Promise<void> => {
        calls.push(`${method} ${name}`);
        return method === fails ? Promise.reject(new Error(`${method} ${name}`)) : Promise.resolve();
      };
      return { run: call('run'), drain: call('drain'), stop: call('stop') };
    },
  };
}

test('services drain and stop in the reverse order of their start', async () => {
  const { calls, service } = recorder();
  const group = new ServiceGroup();
  await group.start(service('a'));
  group.add({ stop: () => void calls.push('stop b') });
  await group.start(service('c'));
  expect(group.ending).toBe(false);
  const drained = group.drain();
  expect(group.ending).toBe(true);
  await drained;
  await group.stop();
  await group.stop();
  expect(calls).toEqual(['run a', 'run c', 'drain c', 'drain a', 'stop c', 'stop b', 'stop a']);
});

test('a service that fails to start is stopped with those before it', async () => {
  const { calls, service } = recorder();
  const group = new ServiceGroup();
  await group.start(service('a'));
  await expect(group.start(service('b', 'run'))).rejects.toThrow('run b');
  await group.stop();
  expect(calls).toEqual(['run a', 'run b', 'stop b', 'stop a']);
});

test('a service that fails to stop does not keep the others running', async () => {
  const { calls, service } = recorder();
  const group = new ServiceGroup();
  for (const each of [service('a', 'stop'), service('b', 'stop'), service('c')]) await group.start(each);
  await expect(group.stop()).rejects.toThrow('stop b');
  expect(calls.slice(3)).toEqual(['stop c', 'stop b', 'stop a']);
});
