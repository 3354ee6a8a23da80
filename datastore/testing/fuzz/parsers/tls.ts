/** The inspection of TLS handshakes. Each input is changed in one layer: certificate, message or record. */
import { HandshakeInspector, MessageType, RecordType } from '../../../host/inspection/handshake-inspector.ts';
import { HandshakeRefusal } from '../../../host/inspection/refusal.ts';
import * as madeUp from '../../made-up-handshakes.ts';
import { chunks, mutate } from '../mutate.ts';
import type { Parser } from '../runner.ts';

const { der, dnsName, madeUpCertificate, record } = madeUp;
const certificates = [
  madeUpCertificate(madeUp.p256Key(), madeUp.altNames(madeUp.sequence(dnsName)), madeUp.nameConstraints(2)),
  madeUpCertificate(madeUp.rsaKey(64), madeUp.distributionPoint(der(0xa0, dnsName))),
];

export const tls: Parser = {
  name: 'tls',
  description: 'TLS handshakes up to the certificates; what is passed on is unchanged',
  open: () => ({
    feed(random) {
      const isTls13 = random.pick([false, true]);
      const sender = random.pick(['client', 'server'] as const);
      const changed = random.pick(['certificate', 'message', 'record']);
      const layer = (name: string, bytes: Buffer): Buffer =>
        name === changed ? mutate(random, bytes, certificates).subarray(0, 20_000) : bytes;
      const chain = [layer('certificate', random.pick(certificates)), random.pick(certificates)];
      const message = layer('message', madeUp.certificateMessage(chain, isTls13));
      const hello = record(RecordType.handshake, madeUp.message(MessageType[`${sender}Hello`]));
      const last = isTls13 ? madeUp.sealed(0, message) : record(RecordType.handshake, message);
      const input = layer('record', Buffer.concat([hello, last]));
      let passed = 0;
      const inspector = new HandshakeInspector(sender, (bytes) => {
        if (!bytes.equals(input.subarray(passed, passed + bytes.length)))
          throw new Error('bytes were changed');
        if (isTls13 && passed === 0) inspector.decryptWith(madeUp.SUITE, madeUp.SECRET);
        passed += bytes.length;
      });
      try {
        for (const chunk of chunks(random, input)) inspector.receive(chunk);
      } catch (error) {
        if (error instanceof HandshakeRefusal) return error.message;
        throw error;
      }
      return passed === input.length ? 'passed' : 'incomplete';
    },
  }),
};
