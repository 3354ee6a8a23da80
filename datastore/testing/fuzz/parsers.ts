/** All parsers of foreign bytes, for main.ts and fuzz.test.ts. */
import { admin } from './parsers/admin.ts';
import { grpc, json } from './parsers/api.ts';
import { backup } from './parsers/backup.ts';
import { configuration } from './parsers/configuration.ts';
import { checkpoint, journal, snapshot } from './parsers/files.ts';
import { groupPackets } from './parsers/group-packets.ts';
import { hpack, http2 } from './parsers/http2.ts';
import { objects } from './parsers/objects.ts';
import { peerFrames } from './parsers/peer-frames.ts';
import { peerMessages, peerProof } from './parsers/peer-messages.ts';
import { tls } from './parsers/tls.ts';
import { tlsRecords } from './parsers/tls-records.ts';
import { tokens } from './parsers/tokens.ts';
import type { Parser } from './runner.ts';

export const parsers: readonly Parser[] = [
  tls,
  tlsRecords,
  hpack,
  http2,
  grpc,
  json,
  admin,
  tokens,
  objects,
  peerProof,
  peerMessages,
  peerFrames,
  groupPackets,
  journal,
  checkpoint,
  snapshot,
  backup,
  configuration,
];
