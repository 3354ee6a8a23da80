/** How this replica and its peers prove to each other that they are members. */
import { readFile } from 'node:fs/promises';
import { ConfigError } from '../config/errors.ts';
import type { Settings } from '../config/settings.ts';
import { provenNetwork } from '../replication/gossip/proven-network.ts';
import type { Host } from '../host/host.ts';
import { decodeText } from '../host/text-file.ts';

/** A shorter secret could be guessed by a host that has seen one handshake. */
const SECRET_CHARACTERS_MIN = 32;

/**
 * Comments of any style, and rules such as `=====`. They are the same in the files of many stores, so none
 * may count as a secret. A secret in base64 can begin with `//` or `--`, but has no spaces.
 */
const COMMENT = /^[#;]|^[^\p{L}\p{N}].*\s|^[^\p{L}\p{N}]+$/u;

/**
 * The secrets in a file, one a line. Comments, and spaces around secrets, are ignored.
 * @throws ConfigError
 */
export function parsePeerSecrets(text: string, path: string): Uint8Array[] {
  const problem = (reason: string): ConfigError => new ConfigError(`--peer-secret-file ${path} ${reason}`);
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '');
  if (lines.length === 0) throw problem('is empty');
  // The first lines of many keys are equal.
  if (lines.some((line) => line.startsWith('-----BEGIN ')))
    throw problem('is a PEM file. It must have one secret a line, for example of "openssl rand -hex 32"');
  // A generated password can begin with any character.
  const isPassword = lines.length === 1 && /^\S*\d\S*$/.test(lines[0]!);
  const secrets = isPassword ? lines : lines.filter((line) => !COMMENT.test(line));
  if (secrets.length === 0) throw problem('has only comments, and no secret');
  if (new Set(secrets.map((secret) => /\s/.test(secret))).size > 1)
    throw problem(
      'has a line with spaces beside a secret without: begin it with # if it is a comment. To replace a ' +
        'secret that has spaces, give the new one a space, too',
    );
  if (secrets.some((secret) => secret.length < SECRET_CHARACTERS_MIN))
    throw new ConfigError(
      `--peer-secret-file ${path}: a secret needs at least ${SECRET_CHARACTERS_MIN} characters, ` +
        'for example those of "openssl rand -hex 32"',
    );
  return secrets.map((secret) => new TextEncoder().encode(secret));
}

/**
 * The host with a network that requires peers to prove that they are members, if the settings ask for it.
 * @throws ConfigError if the secret cannot be read
 */
export async function withPeerProof(
  host: Host,
  { peerSecretFile: path, peerInsecure, peersExposed }: Settings,
): Promise<Host> {
  if (path === '' && (peerInsecure || !peersExposed)) return host;
  let secrets: Uint8Array[] = [];
  if (path !== '') {
    const bytes = await readFile(path).catch((error: Error) => {
      throw new ConfigError(`--peer-secret-file ${path} cannot be read: ${error.message}`);
    });
    secrets = parsePeerSecrets(decodeText(bytes), path);
  }
  const { clock, random, net } = host;
  return { ...host, net: provenNetwork(net, { clock, random, secrets, acceptUnproven: peerInsecure }) };
}
