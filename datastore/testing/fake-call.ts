/** A call to a service without a network. Its client takes everything at once. */
import { PassThrough } from 'node:stream';
import type { MethodSignature, StreamCall } from '../api/grpc/types.ts';
import { Overload } from '../api/overload.ts';
import { silent } from '../host/log.ts';
import { nodeClock } from '../host/node-clock.ts';

export class FakeCall implements StreamCall {
  readonly method: MethodSignature;
  readonly metadata = {};
  readonly client = { address: '', commonName: null };
  readonly memory = new Overload(Infinity, nodeClock, silent).of(new PassThrough());
  readonly bufferedBytes = 0;
  ended = false;
  frames = 0;
  readonly #onEnded: (() => void)[] = [];

  constructor(method: MethodSignature) {
    this.method = method;
  }
  onEnded(fn: () => void): void {
    this.#onEnded.push(fn);
  }
  hold(bytes: number): void {
    this.memory.add(bytes);
  }
  send(): void {
    this.frames++;
  }
  onDrain(fn: () => void): void {
    nodeClock.soon(fn);
  }
  end(): void {
    this.ended = true;
    for (const fn of this.#onEnded.splice(0)) fn();
  }
}
