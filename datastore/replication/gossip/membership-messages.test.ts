import { expect, jest, test } from '@jest/globals';
import { closeReasons, type CloseReason } from './close-codes.ts';
import { receiveConfiguration } from './membership-messages.ts';
import type { Session } from './session.ts';
import type { MembershipPort } from './types.ts';

test.each([
  ['notices a second store', closeReasons.otherDisk, closeReasons.otherDisk],
  ['takes no other configuration', null, closeReasons.wrongCertificate],
])('with mutual TLS, a single member that knows no names of peers %s', (_name, judgement, reason) => {
  const membership = { checkStore: () => judgement, receiveConfiguration: jest.fn() };
  const reasons: CloseReason[] = [];
  const session = {
    hello: { clusterId: 'c', memberId: 2n },
    certificate: { names: (name: string) => name === 'n-1' },
    dialled: false,
    state: 'hello',
    close(why: CloseReason): void {
      this.state = 'closed';
      reasons.push(why);
    },
  };
  const options = {
    membership: membership as unknown as MembershipPort,
    self: { clusterId: 'c', memberId: 1n, name: 'n-0', slot: 0 },
    acceptsUnnamedCertificates: false,
  };
  receiveConfiguration(options, new Map(), session as unknown as Session, new Uint8Array());
  expect(reasons).toEqual([reason]);
  expect(membership.receiveConfiguration).not.toHaveBeenCalled();
});
