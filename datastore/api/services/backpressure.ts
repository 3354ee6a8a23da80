import type { StreamCall } from '../grpc/types.ts';

/** Calls `fn` later, when the client has read what was sent, and has memory left for more. */
export function onRoom(call: StreamCall, fn: () => void): void {
  call.onDrain(() =>
    call.memory.congested && !call.ended ? call.memory.onRelief(call, () => onRoom(call, fn)) : fn(),
  );
}
