/** Loaded before a replica, to lower the limits that would take minutes or gigabytes to reach. */
import { limits } from '../../../datastore/base/limits.ts';

Object.assign(limits, JSON.parse(process.env['LOWERED_LIMITS'] ?? '{}'));
