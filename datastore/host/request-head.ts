import type { Socket } from 'node:net';

/** More than the request for a WebSocket has, even behind proxies. */
const LINES_MAX = 64;
const NEWLINE = 10;

/**
 * Closes a connection to the peer port that sends too many lines before it becomes a WebSocket. node:http
 * would parse thousands of pipelined requests of each connection in one turn.
 * @returns a function that lifts the limit
 */
export function limitRequestHead(socket: Socket): () => void {
  let lines = 0;
  const count = (chunk: Buffer): void => {
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) {
      if (++lines <= LINES_MAX) continue;
      // node:http gets this chunk in any case, and stops at the first invalid byte.
      chunk.fill(0, at);
      socket.destroy();
      return;
    }
  };
  socket.prependListener('data', count);
  return () => void socket.off('data', count);
}
