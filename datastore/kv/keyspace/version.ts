import { KeyVersion } from '../../disk/tables/key-version.ts';
import type { KeyValue } from './types.ts';

/** As `kv.value.length`, without reading the value. */
export const valueLengthOf = (kv: KeyValue): number =>
  kv instanceof KeyVersion ? kv.valueLength : kv.value.length;
