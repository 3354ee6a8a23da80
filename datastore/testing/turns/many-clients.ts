/** The clients of mass-ends.ts, in a process of their own. It reports when it has carried out a command. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';
import { authority } from '../certificates.ts';

export type Command =
  | {
      readonly do: 'connect';
      readonly port: number;
      readonly count: number;
      /** With TLS, the protocol to negotiate. */
      readonly alpn: string | null;
      /** In Latin-1. Each client sends it, and waits for an answer. */
      readonly greeting: string;
    }
  /** The file is created afterwards: the other process waits for it without running its event loop. */
  | { readonly do: 'close' | 'reset'; readonly doneFile: string }
  | { readonly do: 'send'; readonly text: string; readonly doneFile: string };

const AT_ONCE = 50;
const secureContext = tls.createSecureContext({ ca: authority });
const clients: { raw: net.Socket; socket: net.Socket }[] = [];

async function connect({ port, alpn, greeting }: Command & { do: 'connect' }): Promise<void> {
  const host = '127.0.0.1';
  const raw = net.connect(port, host);
  const socket =
    alpn === null ? raw : tls.connect({ socket: raw, host, secureContext, ALPNProtocols: [alpn] });
  clients.push({ raw, socket });
  socket.on('error', () => {}).resume();
  socket.write(greeting, 'latin1');
  await once(socket, greeting === '' ? 'connect' : 'data');
}

async function carryOut(command: Command): Promise<void> {
  if (command.do === 'connect') {
    const connectMore = async (): Promise<void> => {
      while (clients.length < command.count) await connect(command);
    };
    await Promise.all(Array.from({ length: AT_ONCE }, connectMore));
    return;
  }
  for (const { raw, socket } of clients) {
    if (command.do === 'send') socket.write(command.text, 'latin1');
    else if (command.do === 'reset') raw.resetAndDestroy();
    else raw.destroy();
  }
  writeFileSync(command.doneFile, '');
}

process.on('message', (command: Command) => void carryOut(command).then(() => process.send!('done')));
process.on('disconnect', () => process.exit());
