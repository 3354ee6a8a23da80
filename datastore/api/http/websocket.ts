/**
 * Gives the gateway a WebSocket as the request and response of one call, as grpc-websocket-proxy does in
 * etcd: the client's messages are the body, and each line of the response is a message.
 */
import { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { type WebSocket, WebSocketServer } from 'ws';
import type { ClientMemory } from '../overload.ts';
import { parseTarget } from './router.ts';
import type { HttpRequest, HttpResponse } from './types.ts';
import { type WebAccess, isWebSocket, mayOpenWebSocket, refusedHost, trustsCookies } from './web-access.ts';

/** Serves the requests for a WebSocket at a port. */
export interface WebSocketDoor {
  /** If not, it is answered as an ordinary request. */
  accepts(request: IncomingMessage): boolean;
  open(request: IncomingMessage, memory: ClientMemory, head: Buffer): void;
}

export interface WebSocketOptions {
  readonly handle: (request: HttpRequest, response: HttpResponse) => void;
  readonly access: WebAccess;
  readonly messageBytesMax: number;
}

const NEWLINE = 0x0a;
const NORMAL_CLOSURE = 1000;
/** Browsers cannot set headers, so they offer the subprotocols `Bearer` and their token. */
const BEARER = 'Bearer';

export function webSocketDoor({ handle, access, messageBytesMax }: WebSocketOptions): WebSocketDoor {
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    maxPayload: messageBytesMax,
    handleProtocols: (protocols) => (protocols.has(BEARER) ? BEARER : false),
  });
  return {
    accepts(request) {
      const { method, url = '' } = request;
      // As the router sees it: /v3/../admin/ must not turn a GET into the POST of an admin request.
      const path = parseTarget(url)?.pathname ?? '';
      const isGateway = method === 'GET' && /^\/v3(beta)?\//.test(path) && isWebSocket(request);
      return isGateway && refusedHost(request, access) === null && mayOpenWebSocket(request, access);
    },
    open(upgrade, memory, head) {
      const { socket } = memory;
      const token = tokenOf(upgrade, access);
      const headers = { ...upgrade.headers, ...(token === undefined ? {} : { authorization: token }) };
      server.handleUpgrade(upgrade, socket, head, (webSocket) => {
        // ws closes the connection after an error, with a code that says why.
        webSocket.on('error', () => {});
        // A client that does not read must not fill the memory with the answers to its pings.
        webSocket.on('ping', (data) => void (socket.writableNeedDrain || webSocket.pong(data)));
        countIncompleteMessages(webSocket, memory);
        const body = new EventEmitter();
        webSocket.on('message', (data) => body.emit('data', data));
        const request: HttpRequest = {
          method: 'POST',
          url: upgrade.url,
          headers,
          socket,
          isWebSocket: true,
          on: body.on.bind(body),
          pause: () => webSocket.pause(),
          resume: () => webSocket.resume(),
        };
        handle(request, new WebSocketResponse(webSocket, memory));
      });
    },
  };
}

function tokenOf({ headers }: IncomingMessage, access: WebAccess): string | undefined {
  const offered = /^Bearer, *(.+)$/.exec(headers['sec-websocket-protocol'] ?? '')?.[1];
  const cookie = /(?:^|; *)token="?([^;"]+)/.exec(headers.cookie ?? '')?.[1];
  return offered ?? headers.authorization ?? (trustsCookies({ headers }, access) ? cookie : undefined);
}

/** ws holds them. What follows a message in the same chunk is not counted, which is at most one read. */
function countIncompleteMessages(webSocket: WebSocket, memory: ClientMemory): void {
  let heldBytes = 0;
  const hold = (bytes: number): void => {
    memory.add(bytes - heldBytes);
    heldBytes = bytes;
  };
  memory.socket.prependListener('data', (chunk: Buffer) => hold(heldBytes + chunk.length));
  // The header and the mask of such a frame take 6 bytes.
  const forgetControl = (data: Buffer): void => hold(Math.max(0, heldBytes - data.length - 6));
  webSocket.on('ping', forgetControl).on('pong', forgetControl);
  webSocket.on('message', () => hold(0)).on('close', () => hold(0));
}

class WebSocketResponse extends EventEmitter implements HttpResponse {
  /** Neither the status nor the headers reach the client. */
  statusCode = 200;
  readonly #webSocket: WebSocket;
  readonly #memory: ClientMemory;
  #isInMessage = false;

  constructor(webSocket: WebSocket, memory: ClientMemory) {
    super();
    this.#webSocket = webSocket;
    this.#memory = memory;
    memory.socket.on('drain', () => this.emit('drain'));
    webSocket.once('close', () => this.emit('close'));
  }

  setHeader(): void {}

  /** @param chunk a line, or a part of one */
  write(chunk: string | Uint8Array): boolean {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
    const fin = bytes.at(-1) === NEWLINE;
    this.#send(fin ? bytes.subarray(0, -1) : bytes, fin);
    this.#isInMessage = !fin;
    return !this.#memory.socket.writableNeedDrain;
  }

  end(chunk: string | Uint8Array = ''): void {
    if (chunk.length > 0 || this.#isInMessage) this.#send(chunk, true);
    const close = (): void => {
      this.#webSocket.resume();
      this.#webSocket.close(NORMAL_CLOSURE);
    };
    // ws gives the client only 30 s after that.
    if (this.#memory.socket.writableNeedDrain) this.#memory.socket.once('drain', close);
    else close();
  }

  #send(data: string | Uint8Array, fin: boolean): void {
    const { length } = data;
    this.#memory.addUnsent(length);
    this.#webSocket.send(data, { binary: false, fin }, () => this.#memory.addUnsent(-length));
  }
}
