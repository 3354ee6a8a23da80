/** The socket on which systemd waits for READY=1. Like systemd, it learns from the kernel who has sent. */
import { closeSync } from 'node:fs';
import { createRequire } from 'node:module';

const koffi = createRequire(import.meta.url)(`@koromix/koffi-linux-${process.arch}`) as {
  load(path: null): { func(declaration: string): (...args: unknown[]) => number };
  address(buffer: Buffer): bigint;
};
const libc = koffi.load(null);
const socket = libc.func('int socket(int, int, int)');
const bind = libc.func('int bind(int, const void *, unsigned int)');
const setsockopt = libc.func('int setsockopt(int, int, int, const void *, unsigned int)');
const recvmsg = libc.func('long recvmsg(int, void *, int)');

const [AF_UNIX, SOCK_DGRAM, SOCK_CLOEXEC, SOL_SOCKET, SO_PASSCRED, MSG_DONTWAIT] = [
  1, 2, 0x80000, 1, 16, 0x40,
];

/** A struct of 64-bit fields. A buffer stands for its address. */
const struct = (...fields: (Buffer | number)[]): Buffer =>
  Buffer.from(
    BigUint64Array.from(fields, (f) => (typeof f === 'number' ? BigInt(f) : koffi.address(f))).buffer,
  );

export class NotifySocket implements Disposable {
  readonly #descriptor = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  readonly #data = Buffer.alloc(4_096);
  readonly #control = Buffer.alloc(4_096);
  readonly #vector = struct(this.#data, this.#data.length);

  /** @param name a path, or an abstract name that begins with @ */
  constructor(name: string) {
    const address = Buffer.concat([Buffer.from([AF_UNIX, 0]), Buffer.from(name.replace(/^@/, '\0'))]);
    if (bind(this.#descriptor, address, address.length) !== 0) throw new Error(`cannot bind ${name}`);
    setsockopt(this.#descriptor, SOL_SOCKET, SO_PASSCRED, Buffer.from([1, 0, 0, 0]), 4);
  }

  /** The next message, if there is one. */
  receive(): { readonly text: string; readonly pid: number } | undefined {
    const header = struct(0, 0, this.#vector, 1, this.#control, this.#control.length, 0);
    const length = recvmsg(this.#descriptor, header, MSG_DONTWAIT);
    if (length < 0) return undefined;
    // `struct ucred` follows the 16 bytes of `struct cmsghdr`.
    return { text: this.#data.toString('utf8', 0, length), pid: this.#control.readInt32LE(16) };
  }

  [Symbol.dispose](): void {
    closeSync(this.#descriptor);
  }
}
