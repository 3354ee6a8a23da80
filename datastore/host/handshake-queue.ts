/**
 * Limits the time that strangers can take at a port that asks for certificates.
 *
 * A made-up chain that passes the inspection still takes OpenSSL many times as long as an ordinary one, and
 * a host could send a thousand at once (docs/decisions/0056-made-up-certificates.md). So a host that has not
 * shown a valid certificate has one connection at a time, and after each a pause that grows with its bytes.
 */
import type { Socket } from 'node:net';
import type { Server } from 'node:tls';
import { limits } from '../base/limits.ts';
import type { Clock } from './host.ts';
import { hostOf } from './unproven-sockets.ts';

/** The connections of one host that wait, the oldest first, each with the function that lets it begin. */
type Waiting = Map<Socket, () => void>;

const hostOfSocket = ({ remoteAddress = '' }: Socket): string => hostOf(remoteAddress);

/** It does not limit the number or the time of waiting connections: use it with `UnprovenSockets`. */
export class HandshakeQueue {
  readonly #clock: Clock;
  /** Until when each host is trusted, the earliest first. */
  readonly #trustedUntilMs = new Map<string, number>();
  /** The other hosts, while they have a connection or a pause. */
  readonly #busy = new Map<string, Waiting>();

  /** @param server must have no listener for `connection` yet but Node's own, which begins the handshake */
  constructor(server: Server, clock: Clock) {
    this.#clock = clock;
    const [handshake] = server.listeners('connection') as [(socket: Socket) => void];
    server.off('connection', handshake).on('connection', (socket: Socket) => {
      const host = hostOfSocket(socket);
      const begin = (): void => handshake.call(server, socket);
      if (this.#isTrusted(host)) return begin();
      // Until the handshake begins, Node has no listener, and an error without one would end the process.
      socket.on('error', () => {});
      afterFirstBytes(socket, () => this.#add(host, socket, begin));
    });
  }

  /** The other side has shown a valid certificate, so the connections of its host need not wait. */
  trust(socket: Socket): void {
    const host = hostOfSocket(socket);
    const hosts = this.#trustedUntilMs;
    hosts.delete(host);
    hosts.set(host, this.#clock.monotonicMs() + limits.trusted_host_ms);
    if (hosts.size > limits.trusted_hosts) hosts.delete(hosts.keys().next().value!);
    const waiting = this.#busy.get(host);
    this.#busy.delete(host);
    if (waiting !== undefined) this.#beginAll(waiting);
  }

  #isTrusted(host: string): boolean {
    return this.#clock.monotonicMs() < (this.#trustedUntilMs.get(host) ?? -Infinity);
  }

  #add(host: string, socket: Socket, begin: () => void): void {
    if (this.#isTrusted(host)) return begin();
    const isFirst = !this.#busy.has(host);
    const waiting = this.#busy.get(host) ?? (new Map() as Waiting);
    this.#busy.set(host, waiting.set(socket, begin));
    socket.once('close', () => waiting.delete(socket));
    if (isFirst) this.#beginNext(host, waiting);
  }

  /** Takes the newest: in a long queue, the oldest has too little time left for a handshake. */
  #beginNext(host: string, waiting: Waiting): void {
    if (this.#busy.get(host) !== waiting) return;
    const next = [...waiting].findLast(([socket]) => !socket.destroyed);
    if (next === undefined) return void this.#busy.delete(host);
    const [socket, begin] = next;
    waiting.delete(socket);
    socket.once('close', () => {
      if (this.#busy.get(host) !== waiting) return;
      const pauseMs = Math.min(socket.bytesRead / limits.stranger_bytes_per_ms, limits.stranger_pause_max_ms);
      this.#clock.after(pauseMs, () => this.#beginNext(host, waiting));
    });
    begin();
  }

  /** One in each turn, as Node accepts connections: each handshake needs a signature. */
  #beginAll(waiting: Waiting): void {
    this.#clock.soon(() => {
      const next = waiting.entries().next().value;
      if (next === undefined) return;
      const [socket, begin] = next;
      waiting.delete(socket);
      if (!socket.destroyed) begin();
      this.#beginAll(waiting);
    });
  }
}

/** A silent connection, such as the probe of a load balancer, must not keep others waiting. */
function afterFirstBytes(socket: Socket, fn: () => void): void {
  if (socket.readableLength > 0) fn();
  else socket.once('readable', () => (socket.readableLength > 0 ? fn() : socket.destroy()));
}
