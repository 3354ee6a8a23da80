/** What the Versity gateway cannot show: how requests are signed, and where Amazon S3 and MinIO differ. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { S3Folder } from '../../../datastore/cli/backup/s3.ts';
import { LOOPBACK } from '../../support/ports.ts';
import { step } from '../../support/steps.ts';
import type { TempDir } from '../../support/temp.ts';

type Backup = (code: number, args: readonly string[], variables: object) => Promise<string>;

const CONFIG = `[default]
region = eu-west-1
[profile edge]
region = eu-north-1
`;
const CREDENTIALS = `[default]
aws_access_key_id = of-default
aws_secret_access_key = a
[edge]
aws_access_key_id = of-edge
aws_secret_access_key = b
`;
const UPLOADS = ['site/mine.db', 'site/other.txt', 'site-2/mine.db'];

export async function otherServerSteps(dir: TempDir, backup: Backup): Promise<void> {
  let signedAs = '';
  const aborted: string[] = [];
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://s3');
    const [, key, region] = /Credential=(.*?)\/\d+\/(.*?)\//.exec(request.headers.authorization ?? '') ?? [];
    signedAs = `${key} ${region}`;
    if (pathname.startsWith('/moved') && region !== 'sa-east-1')
      return void response.writeHead(301, { 'x-amz-bucket-region': 'sa-east-1' }).end();
    if (request.method === 'DELETE') aborted.push(pathname);
    // MinIO takes a prefix for a whole key (cmd/erasure-multipart.go).
    const uploads = UPLOADS.filter((each) => each === (searchParams.get('prefix') || each));
    const listed = uploads.map((each) => `<Upload><Key>${each}</Key><UploadId>1</UploadId></Upload>`);
    response.end(`<Result>${searchParams.has('uploads') ? listed.join('') : ''}</Result>`);
  }).unref();
  await once(server.listen(0, LOOPBACK), 'listening');
  const endpoint = `http://${LOOPBACK}:${(server.address() as AddressInfo).port}`;

  await step('region and keys are those that the AWS CLI would use', async () => {
    const files = { AWS_CONFIG_FILE: dir.join('config'), AWS_SHARED_CREDENTIALS_FILE: dir.join('keys') };
    writeFileSync(files.AWS_CONFIG_FILE, CONFIG);
    writeFileSync(files.AWS_SHARED_CREDENTIALS_FILE, CREDENTIALS);
    const noKeys = { ...files, AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' };
    for (const [bucket, variables, expected] of [
      ['b', {}, 'e2e us-east-1'],
      ['b', noKeys, 'of-default eu-west-1'],
      ['b', { ...noKeys, AWS_DEFAULT_PROFILE: 'edge' }, 'of-edge eu-north-1'],
      ['b', { ...files, AWS_PROFILE: 'edge' }, 'e2e eu-north-1'],
      ['b', { ...files, AWS_DEFAULT_REGION: 'garage' }, 'e2e garage'],
      ['b', { AWS_REGION: 'auto', AWS_DEFAULT_REGION: 'garage' }, 'e2e auto'],
      ['moved', {}, 'e2e sa-east-1'],
    ] as const) {
      await backup(0, ['list', `s3://${bucket}/`], { ...variables, AWS_ENDPOINT_URL: endpoint });
      assert.equal(signedAs, expected);
    }
  });

  await step('unfinished uploads are removed from a server that lists none by folder', async () => {
    const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
    const folder = new S3Folder('b', 'site/', { endpoint, forcePathStyle: true, region: 'r', credentials });
    await folder.removePartial((name) => name.endsWith('.db'));
    assert.deepEqual(aborted, ['/b/site/mine.db']);
  });
}
