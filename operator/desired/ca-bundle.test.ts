import { expect, test } from '@jest/globals';
import { edgestore } from '../testing.ts';
import { caBundle } from './ca-bundle.ts';

const block = (type: string, body: string): string =>
  `-----BEGIN ${type}-----\n${body}\n-----END ${type}-----\n`;

test("a private key in a user's ca.crt is not published", () => {
  const [first, second] = [block('CERTIFICATE', 'YQ=='), block('CERTIFICATE', 'Yg==')];
  const key = block('EC PRIVATE KEY', 'Yw==');
  expect(caBundle(edgestore(), first + key + second)?.object['data']).toEqual({ 'ca.crt': first + second });
  expect(caBundle(edgestore(), key)).toBeNull();
});
