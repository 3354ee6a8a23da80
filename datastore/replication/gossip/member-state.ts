/**
 * How far a member has come.
 *
 *     new        empty data directory; the cluster is said to be new
 *     existing   empty data directory; must not serve before it has caught up
 *     ready      has the cluster's data, or has bootstrapped the cluster; serves clients
 */
export type MemberState = 'new' | 'existing' | 'ready';

const states: readonly MemberState[] = ['new', 'existing', 'ready'];
/** The state's number on the wire. */
export const stateNumber = (state: MemberState): number => states.indexOf(state);
/** An unknown number, of a later version, counts as a member without data. */
export const stateByNumber = (number: number): MemberState => states[number] ?? 'existing';
