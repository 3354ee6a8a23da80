/**
 * A network whose links exist only once the other side has proven that it is a member: by its certificate, or
 * by knowing the secret of the cluster, which is never sent.
 *
 *     dialled → dialler   "EdPr" | version (1 byte) | challenge (32 random bytes)
 *     dialler → dialled   challenge | HMAC(secret, "dialler" | both challenges)
 *     dialled → dialler   HMAC(secret, "dialled" | both challenges)
 *
 * Every later message ends with an HMAC over its number and its content. The keys follow from the secret, the
 * challenges and the direction. So another host can neither insert, change nor repeat messages, even if it
 * forwards the whole exchange. Messages are not encrypted.
 *
 * A replica that has a secret says so in the URL that it dials (`/?proof=1`). Replicas without one, and those
 * of earlier versions, ignore that and begin with their hello.
 */
import { createHmac, createSecretKey, timingSafeEqual, type KeyObject } from 'node:crypto';
import { concatBytes } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { Clock, Link, Network, PeerCertificate, Random } from '../../host/host.ts';
import { closeReasons, type CloseReason } from './close-codes.ts';

export interface ProofOptions {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The first one is used, and peers that use another one are accepted: so a secret can be replaced while the
   * cluster runs. Empty: only certificates count.
   */
  readonly secrets: readonly Uint8Array[];
  /** Accept peers that prove nothing. */
  readonly acceptUnproven: boolean;
}

const OFFER = '/?proof=1';
const MAGIC = new TextEncoder().encode('EdPr');
const VERSION = 1;
const CHALLENGE_BYTES = 32;
const MAC_BYTES = 32;
const HEAD_BYTES = MAGIC.length + 1;
/** Of the HMAC at the end of each message. */
const TAG_BYTES = 16;

type Role = 'dialler' | 'dialled';

const mac = (key: Uint8Array | KeyObject, ...parts: (string | Uint8Array)[]): Uint8Array => {
  const hmac = createHmac('sha256', key);
  for (const part of parts) hmac.update(part);
  return hmac.digest();
};
const equal = (a: Uint8Array, b: Uint8Array): boolean => a.length === b.length && timingSafeEqual(a, b);

/** Wraps a network. Dialling rejects, and accepted links are closed, unless the other side proves itself. */
export function provenNetwork(net: Network, options: ProofOptions): Network {
  const { secrets, acceptUnproven } = options;
  return {
    async dial(url, address, onAnswer) {
      const offers = secrets.length > 0;
      const link = await net.dial(offers ? url + OFFER : url, address, onAnswer);
      if (offers) return proveAsDialler(link, options);
      if (link.proven || acceptUnproven) return link;
      link.close(closeReasons.unproven.code, closeReasons.unproven.text);
      throw new Error(closeReasons.unproven.text);
    },
    listen: (url, onLink) =>
      net.listen(url, (link) => {
        if (secrets.length > 0 && link.path === OFFER) return challenge(link, options, onLink);
        if (link.proven || acceptUnproven) return onLink(link);
        link.close(closeReasons.unproven.code, closeReasons.unproven.text);
      }),
  };
}

/** The side that was dialled: asks for a proof, and answers with its own. */
function challenge(link: Link, { clock, random, secrets }: ProofOptions, onLink: (link: Link) => void): void {
  const own = random.bytes(CHALLENGE_BYTES);
  const refuse = ({ code, text }: CloseReason): void => {
    timer.cancel();
    link.onMessage = () => {};
    link.close(code, text);
  };
  const timer = clock.after(limits.handshake_ms, () => refuse(closeReasons.handshakeTimeout));
  link.onClose = () => timer.cancel();
  link.onMessage = (message) => {
    if (message.length !== CHALLENGE_BYTES + MAC_BYTES) return refuse(closeReasons.unproven);
    const both = concatBytes([own, message.subarray(0, CHALLENGE_BYTES)]);
    const proof = message.subarray(CHALLENGE_BYTES);
    const secret = secrets.find((known) => equal(mac(known, 'dialler', both), proof));
    if (secret === undefined) return refuse(closeReasons.badProof);
    timer.cancel();
    link.allow(limits.unproven_bytes);
    link.send(mac(secret, 'dialled', both));
    onLink(new ProvenLink(link, 'dialled', secret, both));
  };
  link.send(concatBytes([MAGIC, Uint8Array.of(VERSION), own]));
}

/** The side that has dialled. Rejects unless the other side proves itself, too. */
function proveAsDialler(link: Link, { clock, random, secrets, acceptUnproven }: ProofOptions): Promise<Link> {
  const secret = secrets[0]!;
  return new Promise((resolve, reject) => {
    let both: Uint8Array | null = null;
    const refuse = ({ code, text }: CloseReason): void => {
      timer.cancel();
      link.onMessage = () => {};
      link.close(code, text);
      reject(new Error(text));
    };
    const timer = clock.after(limits.handshake_ms, () => refuse(closeReasons.handshakeTimeout));
    link.onClose = (_code, reason) => {
      timer.cancel();
      reject(new Error(reason || 'connection closed during the proof of membership'));
    };
    link.onMessage = (message) => {
      if (both !== null) {
        if (!equal(message, mac(secret, 'dialled', both))) return refuse(closeReasons.badProof);
        timer.cancel();
        link.allow(limits.unproven_bytes);
        return resolve(new ProvenLink(link, 'dialler', secret, both));
      }
      if (!MAGIC.every((byte, i) => message[i] === byte)) {
        // The hello of a replica without a secret.
        if (!link.proven && !acceptUnproven) return refuse(closeReasons.unproven);
        timer.cancel();
        return resolve(new ReopenedLink(link, message));
      }
      if (message.length !== HEAD_BYTES + CHALLENGE_BYTES || message[MAGIC.length] !== VERSION)
        return refuse(closeReasons.version);
      const own = random.bytes(CHALLENGE_BYTES);
      both = concatBytes([message.subarray(HEAD_BYTES), own]);
      link.send(concatBytes([own, mac(secret, 'dialler', both)]));
    };
  });
}

/** A link whose first messages were read by this module. Keeps later ones until there is a handler. */
class ReopenedLink implements Link {
  protected readonly link: Link;
  #early: Uint8Array[];
  #onMessage: ((message: Uint8Array) => void) | null = null;

  /** @param first a message that was read but belongs to the user of the link */
  constructor(link: Link, first?: Uint8Array) {
    this.link = link;
    this.#early = first === undefined ? [] : [first];
    link.onClose = () => {};
    link.onMessage = (message) => this.receive(message);
  }

  get onMessage(): (message: Uint8Array) => void {
    return this.#onMessage ?? (() => {});
  }

  set onMessage(handler: (message: Uint8Array) => void) {
    this.#onMessage = handler;
    const early = this.#early;
    this.#early = [];
    for (const message of early) handler(message);
  }

  get onClose(): (code: number, reason: string) => void {
    return this.link.onClose;
  }

  set onClose(handler: (code: number, reason: string) => void) {
    this.link.onClose = handler;
  }

  get remote(): string {
    return this.link.remote;
  }

  get path(): string {
    return this.link.path;
  }

  get certificate(): PeerCertificate | null {
    return this.link.certificate;
  }

  get proven(): boolean {
    return this.link.proven;
  }

  get bufferedBytes(): number {
    return this.link.bufferedBytes;
  }

  get partialMs(): number {
    return this.link.partialMs ?? -Infinity;
  }

  get isSlow(): boolean {
    return this.link.isSlow === true;
  }

  allow(bytes: number): void {
    this.link.allow(bytes);
  }

  cork(): void {
    this.link.cork?.();
  }

  setKeepalive(enabled: boolean): void {
    this.link.setKeepalive?.(enabled);
  }

  setPaused(paused: boolean): void {
    this.link.setPaused?.(paused);
  }

  send(message: Uint8Array): void {
    this.link.send(message);
  }

  close(code: number, reason: string): void {
    this.link.close(code, reason);
  }

  protected receive(message: Uint8Array): void {
    if (this.#onMessage === null) this.#early.push(message);
    else this.#onMessage(message);
  }
}

/** A link on which every message ends with an HMAC. */
class ProvenLink extends ReopenedLink {
  readonly #sendKey: KeyObject;
  readonly #receiveKey: KeyObject;
  readonly #number = new DataView(new ArrayBuffer(8));
  #sent = 0;
  #received = 0;

  constructor(link: Link, role: Role, secret: Uint8Array, challenges: Uint8Array) {
    super(link);
    // With plain bytes as the key, the HMAC of a short message takes four times as long.
    const keyOf = (sender: Role): KeyObject =>
      createSecretKey(mac(secret, `messages of the ${sender}`, challenges));
    this.#sendKey = keyOf(role);
    this.#receiveKey = keyOf(role === 'dialler' ? 'dialled' : 'dialler');
  }

  override get proven(): boolean {
    return true;
  }

  override send(message: Uint8Array): void {
    const whole = new Uint8Array(message.length + TAG_BYTES);
    whole.set(message);
    whole.set(this.#tag(this.#sendKey, this.#sent++, message), message.length);
    this.link.send(whole);
  }

  protected override receive(whole: Uint8Array): void {
    const message = whole.subarray(0, Math.max(0, whole.length - TAG_BYTES));
    const tag = whole.subarray(message.length);
    if (!equal(tag, this.#tag(this.#receiveKey, this.#received++, message))) {
      // The link may deliver more messages before it is closed.
      this.link.onMessage = () => {};
      return this.close(closeReasons.malformed.code, closeReasons.malformed.text);
    }
    super.receive(message);
  }

  #tag(key: KeyObject, number: number, message: Uint8Array): Uint8Array {
    this.#number.setFloat64(0, number);
    return mac(key, new Uint8Array(this.#number.buffer), message).subarray(0, TAG_BYTES);
  }
}
