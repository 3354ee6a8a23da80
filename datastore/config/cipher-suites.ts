/** TLS cipher suites by the IANA names that etcd takes. OpenSSL, and so Node, has other names for them. */
import { ConfigError } from './errors.ts';
import { didYouMean } from './suggest.ts';
import { list, refined } from './value-types.ts';

/** Suites of TLS 1.3 have one name. They cannot be chosen in Go, but etcd accepts their names. */
const tls13 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

const opensslNames: Readonly<Record<string, string>> = {
  ...Object.fromEntries(tls13.map((name) => [name, name])),
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
};

/** Go still has these suites. The OpenSSL of Node does not. */
const BROKEN = /^TLS_(RSA|ECDHE_RSA|ECDHE_ECDSA)_WITH_(3DES_EDE_CBC|RC4_128)_SHA$/;

/** The suites by OpenSSL's names, which are accepted, too. Unknown names stay, for `checkCipherSuites`. */
export const cipherSuites = refined(list, (suites, option, _, warn): readonly string[] => {
  const broken = suites.filter((suite) => BROKEN.test(suite));
  if (broken.length > 0) warn(`--${option}: 3DES and RC4 are not offered: ${broken.join(', ')}`);
  const usable = suites.filter((suite) => !broken.includes(suite));
  // An empty list would permit all suites of TLS 1.2.
  if (usable.length === 0 && broken.length > 0) return tls13;
  return usable.map((suite) => (Object.hasOwn(opensslNames, suite) ? opensslNames[suite]! : suite));
});

/** @throws ConfigError */
export function checkCipherSuites(suites: readonly string[]): void {
  const unknown = suites.find((suite) => suite.startsWith('TLS_') && !tls13.includes(suite));
  if (unknown !== undefined)
    throw new ConfigError(
      `unexpected TLS cipher suite "${unknown}"${didYouMean(unknown, Object.keys(opensslNames))}`,
    );
}
