import type { StreamCall } from '../grpc/types.ts';
import type { MemoryBudget } from '../memory-budget.ts';

/** Calls `fn` later, when the client has read what was sent, and other clients have left memory for more. */
export function onRoom(call: StreamCall, memory: MemoryBudget, fn: () => void): void {
  call.onDrain(() =>
    memory.congested && !call.ended ? memory.onRelief(() => onRoom(call, memory, fn)) : fn(),
  );
}
