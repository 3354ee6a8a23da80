/** A TCP connection to the hub: direct, or through the HTTP proxy that the environment names. */
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { connect, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { parseHubUrl } from '../../config/fleet-options.ts';
import { proxyFromEnvironment } from '../../host/proxy.ts';

/** Other loopback addresses follow NO_PROXY, since they may stand for the far end of a tunnel. */
const THIS_MACHINE = ['127.0.0.1', '::1'];

/** Errors never repeat the URL of the proxy, which may have a password. */
async function connectThrough(proxyUrl: string, authority: string, signal: AbortSignal): Promise<Socket> {
  const proxy = URL.parse(proxyUrl);
  if (proxy === null || !['http:', 'https:'].includes(proxy.protocol))
    throw new Error('HTTPS_PROXY must be a URL with http or https');
  const headers: Record<string, string> = { host: authority };
  if (proxy.username !== '') {
    const user = `${unescape(proxy.username)}:${unescape(proxy.password)}`;
    headers['proxy-authorization'] = `Basic ${Buffer.from(user).toString('base64')}`;
  }
  const request = proxy.protocol === 'https:' ? httpsRequest : httpRequest;
  // Node would otherwise expect the hub's name, from the header, in the certificate of the proxy.
  const servername = /^[\d.]+$|:/.test(proxy.hostname) ? '' : proxy.hostname;
  const options = { method: 'CONNECT', path: authority, headers, agent: false, servername, signal };
  const sent = request(proxy.origin, options).on('error', () => {});
  const [{ statusCode }, socket] = (await once(sent.end(), 'connect').catch(
    (error: NodeJS.ErrnoException) => {
      throw new Error(`cannot reach the proxy ${proxy.host}: ${error.message || error.code}`);
    },
  )) as [IncomingMessage, Socket];
  socket.on('error', () => {});
  signal.addEventListener('abort', () => socket.destroy());
  if (statusCode === 200) return socket.setNoDelay();
  socket.destroy();
  throw new Error(`the proxy ${proxy.host} does not connect to ${authority}: HTTP status ${statusCode}`);
}

/** @param signal closes the connection, also after it was made */
export async function connectToHub(url: string, signal: AbortSignal): Promise<Socket> {
  const { host, port } = parseHubUrl(url);
  const authority = `${new URL(url).hostname}:${port}`;
  const proxy = proxyFromEnvironment(new URL(`https://${authority}`), process.env, THIS_MACHINE);
  if (proxy !== undefined) return connectThrough(proxy, authority, signal);
  const socket = connect({ host, port, noDelay: true, signal }).on('error', () => {});
  await once(socket, 'connect');
  return socket;
}
