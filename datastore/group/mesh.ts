/**
 * Carries messages between the members of a group, in order, and around broken links (group rule 4). So
 * the rest of the group need not care who has a link to whom. Messages can be lost, but not unnoticed.
 *
 *     u8 0, varuint n × { u8 slot, u8 distance }, u8 1 if the sender hears the receiver        a beacon
 *     u8 1, u8 hops left, u8 to, u8 from, u32 process, varuint number, messages                a packet
 *     u8 2, the same                                           a packet soon after a change of its route
 */
import { MalformedError, Reader, Writer } from '../base/bytes.ts';
import { groupLimits } from '../base/group-limits.ts';
import type { GroupLinks } from '../replication/gossip/group-links.ts';
import type { Clock, Host } from '../host/host.ts';
import { readMessage, writeMessage, type Message } from './messages.ts';

const Kind = { beacon: 0, packet: 1, rerouted: 2 } as const;
const HOPS_MAX = 8;
/**
 * How long a packet waits for those that it has overtaken. A slow member looks like a broken link at
 * first.
 */
const OVERTAKEN_TICKS = 4;

export interface MeshEvents {
  receive(from: number, message: Message): void;
  /** Messages of this member are missing, or it has restarted. */
  interrupted(from: number): void;
  /** A packet of this member has come, but must wait for an earlier one. */
  alive(from: number): void;
  /** Called before what has been queued is sent. It may queue more. */
  beforeSend(): void;
  afterSend(): void;
}

interface Beacon {
  readonly heardMs: number;
  /** In links, by slot. */
  readonly distances: ReadonlyMap<number, number>;
  readonly hearsUs: boolean;
}

interface Route {
  readonly via: number;
  readonly distance: number;
}

interface Outgoing {
  readonly packet: Writer;
  number: number;
  via: number;
  reroutedTick: number;
}

interface Incoming {
  readonly process: number;
  /** The number of the packet that is delivered next. */
  next: number;
  /** Later packets by their numbers, and for how many ticks there have been any. */
  readonly early: Map<number, readonly Message[]>;
  ticks: number;
}

export class Mesh {
  readonly #clock: Clock;
  readonly #links: Pick<GroupLinks, 'send'>;
  readonly #slot: number;
  readonly #process: number;
  readonly #events: MeshEvents;
  readonly #beacons = new Map<number, Beacon>();
  readonly #routes = new Map<number, Route>();
  readonly #outgoing = new Map<number, Outgoing>();
  readonly #incoming = new Map<number, Incoming>();
  /** When a packet was last passed on to a neighbour. */
  readonly #relayedMs = new Map<number, number>();
  #isScheduled = false;
  #ticks = 0;

  constructor(
    host: Pick<Host, 'clock' | 'random'>,
    links: Pick<GroupLinks, 'send'>,
    slot: number,
    events: MeshEvents,
  ) {
    this.#clock = host.clock;
    this.#links = links;
    this.#slot = slot;
    this.#process = host.random.uint32();
    this.#events = events;
  }

  /** The neighbour through which a member is reached: usually that member itself. */
  via(slot: number): number {
    return this.#routes.get(slot)?.via ?? slot;
  }

  hasRoute(slot: number): boolean {
    return this.#routes.has(slot);
  }

  /** The neighbours that hear some member only through this replica. */
  get dependents(): Iterable<number> {
    return this.#relayedMs.keys();
  }

  /** The messages of one turn of the event loop go together. */
  send(to: number, message: Message): void {
    let outgoing = this.#outgoing.get(to);
    if (outgoing === undefined)
      this.#outgoing.set(
        to,
        (outgoing = { packet: new Writer(), number: 0, via: to, reroutedTick: -Infinity }),
      );
    const { packet } = outgoing;
    if (packet.length === 0)
      packet.u8(Kind.packet).u8(HOPS_MAX).u8(to).u8(this.#slot).u32(this.#process).varuint(++outgoing.number);
    writeMessage(packet, message);
    if (packet.length >= groupLimits.packet_bytes) this.#sendPacket(to, outgoing);
    this.schedule();
  }

  /** Has `flush` called soon. */
  schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => this.flush());
  }

  flush(): void {
    this.#events.beforeSend();
    this.#isScheduled = false;
    for (const [to, outgoing] of this.#outgoing)
      if (outgoing.packet.length > 0) this.#sendPacket(to, outgoing);
    this.#events.afterSend();
  }

  /** Sends beacons. @param silentSinceMs links on which none has come since then count as broken */
  tick(slots: Iterable<number>, silentSinceMs: number): void {
    this.#ticks++;
    for (const incoming of this.#incoming.values()) if (incoming.early.size > 0) incoming.ticks++;
    for (const [slot, { heardMs }] of this.#beacons) if (heardMs < silentSinceMs) this.#beacons.delete(slot);
    for (const [slot, atMs] of this.#relayedMs) if (atMs < silentSinceMs) this.#relayedMs.delete(slot);
    this.#findRoutes();
    for (const slot of slots) this.sendBeacon(slot);
  }

  sendBeacon(to: number): void {
    const routes = [...this.#routes].filter(([, { via }]) => via !== to);
    const w = new Writer().u8(Kind.beacon).varuint(routes.length);
    for (const [slot, { distance }] of routes) w.u8(slot).u8(distance);
    this.#links.send(to, w.u8(Number(this.#beacons.has(to))).view());
  }

  unlinked(slot: number): void {
    this.#beacons.delete(slot);
    this.#findRoutes();
    for (const neighbour of this.#beacons.keys()) this.sendBeacon(neighbour);
  }

  /** @throws MalformedError */
  receive(neighbour: number, bytes: Uint8Array): void {
    const r = new Reader(bytes);
    const kind = r.u8();
    if (kind === Kind.beacon) return this.#receiveBeacon(neighbour, r);
    if (kind > Kind.rerouted) throw new MalformedError(`packet of kind ${kind}`);
    const hopsLeft = r.u8();
    const to = r.u8();
    if (to === this.#slot) return this.#receivePacket(r, kind === Kind.rerouted);
    if (hopsLeft === 0) return;
    this.#relayedMs.set(this.via(to), this.#clock.monotonicMs());
    this.#links.send(this.via(to), bytes.with(1, hopsLeft - 1));
  }

  #receivePacket(r: Reader, mayOvertake: boolean): void {
    const from = r.u8();
    const process = r.u32();
    const number = r.varuint();
    let incoming = this.#incoming.get(from);
    // It has been counted as lost.
    if (incoming?.process === process && number < incoming.next) return;
    const messages: Message[] = [];
    while (r.left > 0) messages.push(readMessage(r));
    if (incoming?.process !== process) {
      this.#incoming.set(from, (incoming = { process, next: number, early: new Map(), ticks: 0 }));
      this.#events.interrupted(from);
    }
    incoming.early.set(number, messages);
    if (number === incoming.next) this.#deliver(from, incoming);
    else if (mayOvertake && incoming.ticks < OVERTAKEN_TICKS) this.#events.alive(from);
    else while (incoming.early.size > 0) this.#skipGap(from, incoming);
  }

  #deliver(from: number, incoming: Incoming): void {
    incoming.ticks = 0;
    for (let messages; (messages = incoming.early.get(incoming.next)) !== undefined;) {
      incoming.early.delete(incoming.next++);
      for (const message of messages) this.#events.receive(from, message);
    }
  }

  #skipGap(from: number, incoming: Incoming): void {
    incoming.next = [...incoming.early.keys()].reduce((a, b) => Math.min(a, b));
    this.#events.interrupted(from);
    this.#deliver(from, incoming);
  }

  #receiveBeacon(neighbour: number, r: Reader): void {
    const distances = new Map(Array.from({ length: r.count(2) }, () => [r.u8(), r.u8()] as const));
    const isNew = !this.#beacons.has(neighbour);
    this.#beacons.set(neighbour, { heardMs: this.#clock.monotonicMs(), distances, hearsUs: r.u8() === 1 });
    this.#findRoutes();
    if (isNew) this.sendBeacon(neighbour);
  }

  #findRoutes(): void {
    this.#routes.clear();
    for (const [via, { distances, hearsUs }] of this.#beacons) {
      if (!hearsUs) continue;
      this.#routes.set(via, { via, distance: 1 });
      for (const [slot, distance] of distances)
        if (slot !== this.#slot && distance + 1 < (this.#routes.get(slot)?.distance ?? HOPS_MAX))
          this.#routes.set(slot, { via, distance: distance + 1 });
    }
  }

  #sendPacket(to: number, outgoing: Outgoing): void {
    const via = this.via(to);
    if (via !== outgoing.via) outgoing.reroutedTick = this.#ticks;
    outgoing.via = via;
    const bytes = outgoing.packet.view();
    if (this.#ticks - outgoing.reroutedTick <= OVERTAKEN_TICKS) bytes[0] = Kind.rerouted;
    this.#links.send(via, bytes);
    outgoing.packet.reset();
  }
}
