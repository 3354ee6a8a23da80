/** The messages between replicas, decoded. wire.ts describes each of them, and its bytes. */
import type { Hello } from './hello.ts';
import type { MemberState } from './member-state.ts';

export type Message =
  | { readonly type: 'hello'; readonly hello: Hello }
  /** `ackWanted`: a client waits until the frames are durable; report that at once. */
  | { readonly type: 'frames'; readonly ackWanted: boolean; readonly frames: readonly Uint8Array[] }
  /** `full`: respond with everything, whatever the vector says, because digests differed. */
  | {
      readonly type: 'vector';
      readonly request: number;
      readonly full: boolean;
      readonly vector: Uint8Array;
      readonly digest: Uint8Array;
    }
  /** `mismatch`: vectors were equal, but digests were not. An empty piece carries nothing. */
  | {
      readonly type: 'chunk';
      readonly request: number;
      readonly last: boolean;
      readonly mismatch: boolean;
      readonly piece: Uint8Array;
    }
  | { readonly type: 'report'; readonly report: Uint8Array }
  | { readonly type: 'ping'; readonly nonce: number; readonly wallMs: number }
  | { readonly type: 'pong'; readonly nonce: number; readonly wallMs: number }
  | { readonly type: 'made'; readonly clock: number; readonly wallMs: number }
  | { readonly type: 'pulse'; readonly bytes: Uint8Array }
  | { readonly type: 'reportChange'; readonly changes: Uint8Array }
  | { readonly type: 'nudge' }
  | { readonly type: 'group'; readonly bytes: Uint8Array }
  | { readonly type: 'clockRequest' }
  | { readonly type: 'clock'; readonly clock: number }
  /** `of`: the type of the message that it contains, as a number. */
  | { readonly type: 'packed'; readonly of: number; readonly bytes: Uint8Array }
  | { readonly type: 'drain'; readonly draining: boolean }
  | { readonly type: 'bandwidth'; readonly bytesPerS: number }
  | { readonly type: 'bundle'; readonly bytes: Uint8Array }
  | { readonly type: 'compressed'; readonly bytes: Uint8Array }
  | { readonly type: 'status'; readonly state: MemberState }
  | { readonly type: 'part'; readonly last: boolean; readonly bytes: Uint8Array }
  | { readonly type: MembershipType; readonly bytes: Uint8Array };

/** Messages of the membership, opaque to gossip. */
export type MembershipType = 'config' | 'agree' | 'join' | 'joined';
