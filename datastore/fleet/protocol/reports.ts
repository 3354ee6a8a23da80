/** What a site says about its copy of a shared object. The hub sums these reports up. */
import { fleetLimits } from '../limits.ts';
import { DIFFERENCES_MAX, PATH_MAX } from '../objects/differences.ts';
import { MESSAGE_MAX } from '../objects/health.ts';
import { bytes, count, flag, listOf, oneOf, orNull, struct, text, type TypeOf } from './shapes.ts';

/** Reports in one message. */
export const COPIES_MAX = 100;

export const copyReport = struct({
  key: text(fleetLimits.key_bytes),
  /** Of the version that the site has applied or refused. 0: it has none any more. */
  revision: count,
  /** Why the site has not applied that version; '' if it has. */
  refused: text(MESSAGE_MAX),
  /** The site had the copy, and somebody has deleted it there. */
  isDeleted: flag,
  /** The paths at which somebody has changed the copy. */
  differs: listOf(text(PATH_MAX), DIFFERENCES_MAX),
  health: oneOf('ready', 'progressing', 'failing'),
  message: text(MESSAGE_MAX),
  status: orNull(bytes),
});
export type CopyReport = TypeOf<typeof copyReport>;

/** A connection begins with a list of all copies, from `isFirst` to `isLast`. Later messages have changes. */
export const copies = struct({ isFirst: flag, isLast: flag, copies: listOf(copyReport, COPIES_MAX) });
export type Copies = TypeOf<typeof copies>;
