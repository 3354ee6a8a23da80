/**
 * The reports on one link. A report lists every log, but little of it changes from one to the next. So a
 * report is sent as the bytes that differ from the previous one on the link, if both have the same length.
 */
import { MalformedError, Reader, Writer } from '../../base/bytes.ts';
import type { Session } from './session.ts';
import { PULSE_VERSION } from './versions.ts';
import { encodeMessage } from './wire.ts';

/** Equal bytes between two changes that are sent all the same, since another change would take as many. */
const GAP_BYTES = 2;

/** `{ varuint equal bytes, bytes changed }…`; null: the lengths differ. */
export function encodeChanges(from: Uint8Array, to: Uint8Array): Uint8Array | null {
  if (from.length !== to.length) return null;
  const w = new Writer(64);
  let end = 0;
  for (let at = 0; at < to.length; at++) {
    if (from[at] === to[at]) continue;
    const start = at;
    let last = at;
    while (++at < to.length && at - last <= GAP_BYTES + 1) if (from[at] !== to[at]) last = at;
    w.varuint(start - end).bytes(to.subarray(start, last + 1));
    end = last + 1;
    at = last;
  }
  return w.take();
}

/** @throws MalformedError */
export function applyChanges(from: Uint8Array, changes: Uint8Array): Uint8Array {
  const to = from.slice();
  const r = new Reader(changes);
  for (let at = 0; r.left > 0;) {
    at += r.varuint();
    const changed = r.bytes();
    if (at + changed.length > to.length) throw new MalformedError('change beyond the end of a report');
    to.set(changed, at);
    at += changed.length;
  }
  return to;
}

export class ReportStream {
  readonly #session: Session;
  #sent: Uint8Array | null = null;
  #received: Uint8Array | null = null;

  constructor(session: Session) {
    this.#session = session;
  }

  /** @param delayMs how long it may wait on a metered link */
  send(report: Uint8Array, delayMs = 0): void {
    this.#session.metered?.dropReport();
    this.#session.sendEncoded(this.#encode(report), delayMs);
  }

  /** For a report that no client waits for. On a metered link it waits, and the next one replaces it. */
  sendInBackground(report: Uint8Array): void {
    const { metered } = this.#session;
    if (metered === null) this.send(report);
    else metered.setReport(() => this.#encode(report));
  }

  /** Takes a whole report. */
  receive(report: Uint8Array): Uint8Array {
    return (this.#received = report);
  }

  /** @returns the report that the changes lead to. @throws MalformedError */
  receiveChanges(changes: Uint8Array): Uint8Array {
    if (this.#received === null) throw new MalformedError('changes of a report that was never sent');
    return (this.#received = applyChanges(this.#received, changes));
  }

  #encode(report: Uint8Array): Uint8Array {
    const before = this.#sent;
    this.#sent = report;
    const changes =
      before === null || this.#session.hello!.versionMax < PULSE_VERSION
        ? null
        : encodeChanges(before, report);
    const whole = changes === null || changes.length >= report.length;
    return encodeMessage(whole ? { type: 'report', report } : { type: 'reportChange', changes });
  }
}
