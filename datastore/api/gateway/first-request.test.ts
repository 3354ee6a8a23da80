import { expect, jest, test } from '@jest/globals';
import type { GatewayOptions } from './gateway.ts';

test('the descriptors are parsed before the first request', async () => {
  const descriptors = jest.fn();
  jest.unstable_mockModule('../descriptors.ts', () => ({ descriptors }));
  const { gateway } = await import('./gateway.ts');
  gateway({ methods: [] } as unknown as GatewayOptions);
  expect(descriptors).toHaveBeenCalled();
});
