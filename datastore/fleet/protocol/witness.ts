/** The JSON of `POST /witness`, with which a group at a site uses the hub as its witness. */
import { witnessLimits } from '../../base/witness-store.ts';
import { flag, orNull, struct, text, type TypeOf } from './shapes.ts';

const value = text(witnessLimits.value_characters);
const ticket = text(Infinity);

/** A reading, or a swap, whose answer is empty. */
export const witnessRequest = struct({ group: text(63), swap: orNull(struct({ ticket, value })) });
export type WitnessRequest = TypeOf<typeof witnessRequest>;

export const witnessReading = struct({ value: orNull(value), isIntact: flag, ticket });
