/** Requests to the command that serves the page. */

const TIMEOUT_MS = 60_000;

/** Rejects with a message for the user. */
export async function call<T>(
  method: 'GET' | 'POST',
  name: string,
  query: Record<string, string> = {},
): Promise<T> {
  const response = await fetch(`api/${name}?${new URLSearchParams(query)}`, {
    method,
    headers: { authorization: `Bearer ${location.hash.slice(1)}` },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).catch(() => {
    throw new Error('the command that serves this page does not answer');
  });
  const body = (await response.json()) as T & { error?: string };
  if (!response.ok) throw new Error(body.error);
  return body;
}
