/** The syntax of domains, mailboxes and URIs in certificates, as strict as Go's crypto/x509. */

/** No label is empty, and so there is no dot at the end. */
export const isDomain = (name: string): boolean =>
  name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label));

/** A name that a wildcard can stand for. In lower case. */
export const isHostName = (name: string): boolean =>
  name.split('.').every((label) => /^\w[\w-]*$/.test(label));

export interface Mailbox {
  /** Without quotes. Its case matters. */
  readonly local: string;
  readonly domain: string;
}

const ATOM = /^[\w!#$%&'*+/=?^`{|}~-]+$/;

/** null if it is malformed, or has escapes. */
export function mailboxOf(text: string): Mailbox | null {
  const [, quoted, plain = '', domain = ''] = /^(?:"([ !#-[\]-~]*)"|([^@]+))@(.+)$/.exec(text) ?? [];
  const isValid = quoted !== undefined || plain.split('.').every((atom) => ATOM.test(atom));
  return isValid && isDomain(domain) ? { local: quoted ?? plain, domain: domain.toLowerCase() } : null;
}

const AUTHORITY = /^(?:[\w.:~!$&'()*+,;=%@-]*@)?(\[[\da-f:.]+\]|[\w.~!$&'()*+,;=-]*)(?::\d*)?$/;

/**
 * Not by `URL`, which repairs what it reads as a browser would, and so may find another host than Go.
 * @param uri in lower case
 * @returns '' if it has no host; null if it is malformed
 */
export function hostOfUri(uri: string): string | null {
  const rest = uri.replace(/^[a-z][a-z\d+.-]*:/, '');
  if (/[^ -~]/.test(uri) || /%(?![\da-f]{2})/.test(uri)) return null;
  if (rest === uri && /^[^/?#]*:/.test(uri)) return null;
  const host = AUTHORITY.exec(/^\/\/([^/?#]*)/.exec(rest)?.[1] ?? '')?.[1];
  return host !== undefined && isDomain(host) ? host : null;
}
