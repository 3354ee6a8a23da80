/**
 * Jest compares byte arrays like objects, with a string for each index. Node's own comparison is much faster
 * and at least as strict. If it finds a difference, Jest decides as usual.
 */
import { isDeepStrictEqual } from 'node:util';
import { expect } from '@jest/globals';

expect.addEqualityTesters([(a, b) => (a instanceof Uint8Array && isDeepStrictEqual(a, b)) || undefined]);
