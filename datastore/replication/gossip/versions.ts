/** The versions of the protocol between replicas. wire.ts lists the messages that each has added. */

/**
 * Release 0.4.0 announces 7, and sends messages 24 and 25 (wire.ts) to every peer that announces 7 or more.
 * So a higher version must either understand them, or refuse links to that release.
 */
export const WIRE_VERSION = 6;
export const WIRE_VERSION_MIN = 1;

/** The first protocol version with the messages of the membership. */
export const MEMBERSHIP_VERSION = 2;
/** The first protocol version with `made`. */
export const MADE_VERSION = 3;
/** The first protocol version with `pulse` and `reportChange`. */
export const PULSE_VERSION = 4;
/** The first protocol version with longer messages. They are sent in parts. */
export const LONG_MESSAGE_VERSION = 4;
/** The first protocol version with `clockRequest` and `clock`. */
export const CLOCK_VERSION = 5;
/** Replicas with this version check the permissions of users. */
export const AUTH_VERSION = 5;
/** The first protocol version with `packed` and `drain`. */
export const PACKED_VERSION = 5;
/** The first protocol version with `bandwidth` and `bundle`. */
export const METERED_VERSION = 6;
