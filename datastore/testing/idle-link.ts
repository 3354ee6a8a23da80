import type { Link } from '../host/host.ts';

/** A link to a proven peer that does nothing, apart from what a test replaces. */
export const idleLink = (replaced: Partial<Link> = {}): Link => ({
  remote: '',
  path: '/',
  certificate: null,
  proven: true,
  bufferedBytes: 0,
  send() {},
  allow() {},
  close() {},
  onMessage() {},
  onClose() {},
  ...replaced,
});
