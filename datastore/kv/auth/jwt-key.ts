/** The keys and algorithms of --auth-token=jwt,… (etcd: server/auth/options.go). */
import {
  constants,
  createHmac,
  createPrivateKey,
  createPublicKey,
  sign,
  timingSafeEqual,
  verify,
  type KeyObject,
} from 'node:crypto';

export interface JwtKeyFiles {
  /** Content of `pub-key`: a public key or a certificate (PEM); null: not given. */
  readonly publicKey: Buffer | null;
  /** Content of `priv-key`. For HS256 and its like, the whole file is the key. */
  readonly privateKey: Buffer | null;
  /** `RS256` and so on. */
  readonly signMethod: string;
}

/** Signs and verifies with one key and one algorithm. */
export interface JwtKey {
  /** null: there is only a public key. */
  readonly sign: ((text: string) => Buffer) | null;
  verify(text: string, signature: Buffer): boolean;
}

type KeyType = 'rsa' | 'ec' | 'ed25519';
const curves: Readonly<Record<string, string>> = { 256: 'prime256v1', 384: 'secp384r1', 512: 'secp521r1' };

/** @throws Error if the keys are missing or do not fit */
export function jwtKey(files: JwtKeyFiles): JwtKey {
  const [, family, bits = ''] = /^(HS|RS|PS|ES)(256|384|512)$/.exec(files.signMethod) ?? [];
  if (family === 'HS') return secretKey(files.privateKey, `sha${bits}`);
  if (family === undefined && files.signMethod !== 'EdDSA')
    throw new Error('sign-method must be EdDSA, or HS, RS, PS or ES with 256, 384 or 512');
  const type: KeyType = family === undefined ? 'ed25519' : family === 'ES' ? 'ec' : 'rsa';
  const { publicKey, privateKey } = keyPair(files, type);
  if (type === 'ec' && publicKey.asymmetricKeyDetails?.namedCurve !== curves[bits])
    throw new Error(`${files.signMethod} needs a key on the curve ${curves[bits]}`);
  const digest = family === undefined ? null : `sha${bits}`;
  const options = {
    // A JWT has the plain numbers of an ECDSA signature, not their DER encoding.
    ...(family === 'ES' ? { dsaEncoding: 'ieee-p1363' as const } : {}),
    ...(family === 'PS'
      ? { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
      : {}),
  };
  return {
    sign:
      privateKey === null ? null : (text) => sign(digest, Buffer.from(text), { key: privateKey, ...options }),
    verify: (text, signature) => verify(digest, Buffer.from(text), { key: publicKey, ...options }, signature),
  };
}

function secretKey(secret: Buffer | null, digest: string): JwtKey {
  if (secret === null || secret.length === 0) throw new Error('priv-key is missing or empty');
  const mac = (text: string): Buffer => createHmac(digest, secret).update(text).digest();
  return {
    sign: mac,
    verify(text, signature) {
      const expected = mac(text);
      return expected.length === signature.length && timingSafeEqual(expected, signature);
    },
  };
}

function keyPair(
  { publicKey: publicPem, privateKey: privatePem }: JwtKeyFiles,
  type: KeyType,
): { publicKey: KeyObject; privateKey: KeyObject | null } {
  const privateKey = privatePem === null ? null : parsed('priv-key', () => createPrivateKey(privatePem));
  const given = publicPem === null ? null : parsed('pub-key', () => createPublicKey(publicPem));
  const derived = privateKey === null ? null : createPublicKey(privateKey);
  const publicKey = given ?? derived;
  if (publicKey === null) throw new Error('pub-key or priv-key is missing');
  if (given !== null && derived !== null && !given.equals(derived))
    throw new Error('pub-key and priv-key do not belong together');
  if (publicKey.asymmetricKeyType !== type)
    throw new Error(`sign-method needs a key of the type ${type}, not ${publicKey.asymmetricKeyType}`);
  return { publicKey, privateKey };
}

function parsed(option: string, parse: () => KeyObject): KeyObject {
  try {
    return parse();
  } catch {
    throw new Error(`${option} has no key in PEM format`);
  }
}
