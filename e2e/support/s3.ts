/** A real S3 server: the Versity gateway, which keeps each object as a file. It uses TLS with its own CA. */
import { readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { once } from 'node:events';
import { issue, makeCa } from '../../operator/certificates/issue.ts';
import { tool } from '../tools/tools.ts';
import { LOOPBACK, freePort } from './ports.ts';
import { Program } from './process.ts';
import type { TempDir } from './temp.ts';
import { until } from './until.ts';

export const BUCKET = 'backups';
export const S3_CREDENTIALS = { AWS_ACCESS_KEY_ID: 'e2e', AWS_SECRET_ACCESS_KEY: 'secret-of-the-tests' };

export interface S3Server extends AsyncDisposable {
  readonly program: Program;
  readonly url: string;
  readonly port: number;
  readonly caFile: string;
  /** The directory of the bucket. */
  readonly folder: string;
  /** The keys of all backups, sorted. */
  backups(): string[];
  /** The number of parts of incomplete uploads. */
  parts(): number;
}

export async function startS3(dir: TempDir, host = LOOPBACK): Promise<S3Server> {
  const folder = dir.mkdir('s3', BUCKET);
  const file = (name: string, text: string): string => {
    writeFileSync(dir.join(name), text);
    return dir.join(name);
  };
  const ca = await makeCa('S3', Date.now());
  const { certPem, keyPem } = await issue(ca, 's3', [host], Date.now());
  const port = await freePort();
  const program = new Program({
    name: 'versitygw',
    command: tool('versitygw'),
    args: [
      `--port=${host}:${port}`,
      `--access=${S3_CREDENTIALS.AWS_ACCESS_KEY_ID}`,
      `--secret=${S3_CREDENTIALS.AWS_SECRET_ACCESS_KEY}`,
      `--cert=${file('s3.crt', certPem)}`,
      `--key=${file('s3.key', keyPem)}`,
      'posix',
      // Not all file systems have extended attributes.
      `--sidecar=${dir.mkdir('metadata-of-s3')}`,
      dir.join('s3'),
    ],
    logFile: dir.join('s3.log'),
  });
  program.start();
  await program.waitForLine('listening on');
  await until('the S3 server listens', 60, async () => {
    const socket = connect(port, host);
    await once(socket, 'connect').finally(() => socket.destroy());
    return true;
  });
  const files = (pattern: RegExp): string[] =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => pattern.test(path));
  return {
    program,
    port,
    folder,
    url: `https://${host}:${port}`,
    caFile: file('s3-ca.crt', ca.certPem),
    backups: () => files(/^[^.].*\.db$/).sort(),
    parts: () => files(/^\.sgwtmp\/multipart\/.*\/\d+$/).length,
    [Symbol.asyncDispose]: async () => void (await program.stop(1_000)),
  };
}
