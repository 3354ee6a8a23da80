/**
 * `fetch` with a new connection for each request. The global one reuses connections, and fails if the server
 * has closed one meanwhile: after a restart, or at the end of its idle time.
 */
export function fetch(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set('connection', 'close');
  return globalThis.fetch(url, { ...init, headers });
}
