/**
 * Loaded into replicas with NODE_OPTIONS=--import. Appends the messages of each bundle that the replica sends
 * to a file in the directory BUNDLES_DIR, for profile.ts.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { BundleCodec } from '../../../datastore/replication/gossip/metered/bundles.ts';
import type { RecordedBundle } from './profile.ts';

const file = join(process.env['BUNDLES_DIR'] ?? '.', `${process.pid}.jsonl`);
const { encode } = BundleCodec.prototype;

BundleCodec.prototype.encode = function (messages) {
  const recorded: RecordedBundle = {
    sentMs: Date.now(),
    messages: messages.map((message) => Buffer.from(message).toString('base64')),
  };
  appendFileSync(file, `${JSON.stringify(recorded)}\n`);
  return encode.call(this, messages);
};
