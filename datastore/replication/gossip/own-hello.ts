/** The hello that this replica sends. */
import type { Hello } from './hello.ts';
import type { MemberState } from './member-state.ts';
import type { GossipOptions } from './options.ts';
import { WIRE_VERSION, WIRE_VERSION_MIN } from './versions.ts';

export class OwnHello {
  readonly #options: GossipOptions;
  /** Drawn anew at each start: tells a restarted process from a clone. */
  readonly #processId: string;
  readonly #startedWallMs: number;

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#processId = Buffer.from(options.random.bytes(16)).toString('hex');
    this.#startedWallMs = Math.max(0, Math.floor(options.clock.wallMs()));
  }

  current(state: MemberState): Hello {
    const { self, replica, membership } = this.#options;
    return {
      ...self,
      versionMin: WIRE_VERSION_MIN,
      versionMax: WIRE_VERSION,
      log: replica.log,
      run: this.#processId,
      startedWallMs: this.#startedWallMs,
      configNumber: replica.configNumber,
      state,
      compresses: this.#options.compresses,
      group: this.#options.group ?? '',
      revisions: this.#options.countsByOne?.() === true ? 'by one' : 'strides',
      knowsWitnesses: true,
      proof: new Uint8Array(0),
      continuedLog: membership?.continuedLog() ?? null,
    };
  }
}
