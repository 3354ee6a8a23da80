/** Shows how far a long command is, in one line of the terminal. */
const INTERVAL_MS = 200;

/** Prints a line of a command's output. */
export type Print = (text: string) => void;

export interface Terminal {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

export class ProgressLine {
  readonly #terminal: Terminal;
  #nextMs = 0;
  #width = 0;

  /** Prints nothing if this is not a terminal. */
  constructor(terminal: Terminal = process.stderr) {
    this.#terminal = terminal;
  }

  /** @param text called only if the line is due */
  show(text: () => string): void {
    if (this.#terminal.isTTY !== true || performance.now() < this.#nextMs) return;
    this.#nextMs = performance.now() + INTERVAL_MS;
    const line = text();
    this.#terminal.write(`\r${line.padEnd(this.#width)}`);
    this.#width = line.length;
  }

  /** Removes the line. */
  clear(): void {
    if (this.#width > 0) this.#terminal.write(`\r${' '.repeat(this.#width)}\r`);
    this.#width = 0;
  }
}

export const percent = (done: number, all: number): string =>
  `${all === 0 ? 100 : Math.floor((100 * done) / all)} %`;
