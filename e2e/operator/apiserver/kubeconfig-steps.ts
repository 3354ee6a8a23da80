/** With the same kubeconfig, plugin and operator arrive where the real kubectl does, as the same user. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { authority, member, renewed } from '../../../datastore/testing/certificates.ts';
import { createClient, type KubeClient } from '../../../operator/runtime/client.ts';
import { connectLikeKubectl } from '../../../operator/runtime/connection.ts';
import type { KubeconfigFlags } from '../../../datastore/host/kubeconfig-files.ts';
import { ROOT } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';
import type { TempDir } from '../../support/temp.ts';
import { tool } from '../../tools/tools.ts';
import { Witnesses } from './witnesses.ts';

/** `arrives`: proxy, server, namespace and identity; empty if the client must refuse. */
type Case = readonly [name: string, arrives: string, env: Record<string, string>, flags?: KubeconfigFlags];

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Prints a token that shows what the plugin was given. */
const PLUGIN = `#!/bin/sh
case $KUBERNETES_EXEC_INFO in *'"server"'*) info=cluster ;; *ExecCredential*) info=plain ;; esac
echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential",'
echo '"status":{"token":"'"$1-$TEAM-$info"'"}}'
`;

async function casesIn(root: string, witnesses: Witnesses): Promise<Case[]> {
  const ports = { staging: await witnesses.apiserver('staging'), prod: await witnesses.apiserver('prod') };
  const plain = `127.0.0.1:${await witnesses.apiserver('plain', false)}`;
  const proxy = `127.0.0.1:${await witnesses.httpProxy()}`;
  const socks = `socks5://127.0.0.1:${await witnesses.socksProxy()}`;
  let count = 0;
  const file = (content: object | string, name = `configs/${count++}`): string => {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    const bytes = typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content);
    writeFileSync(path, bytes, { mode: 0o700 });
    return path;
  };
  const config = (name: keyof typeof ports, user: object = { token: name }, cluster: object = {}) => ({
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: 'admin', namespace: `in-${name}` } }],
    clusters: [
      {
        name,
        cluster: {
          server: `https://127.0.0.1:${ports[name]}`,
          'certificate-authority-data': base64(authority),
          ...cluster,
        },
      },
    ],
    users: [{ name: 'admin', user }],
  });
  const list = (...paths: string[]) => ({ KUBECONFIG: paths.join(':') });
  const only = (user?: object, cluster?: object) => list(file(config('prod', user, cluster)));
  const [staging, prod] = [file(config('staging')), file(config('prod'), '.kube/config')];
  const inStaging = 'staging in-staging Bearer staging';
  const inProd = 'prod in-prod Bearer prod';
  const exec = (command: string, more: object = {}) => ({
    exec: { apiVersion: 'client.authentication.k8s.io/v1', interactiveMode: 'Never', command, ...more },
  });
  const team = { args: ['a'], env: [{ name: 'TEAM', value: 'b' }] };
  const status = { clientCertificateData: renewed.cert, clientKeyData: renewed.key };
  const credential = { apiVersion: 'client.authentication.k8s.io/v1', kind: 'ExecCredential', status };
  const context = (fields: object) => file({ contexts: [{ name: 'prod', context: fields }] });
  // This machine, but neither loopback, which is never proxied, nor a name in the certificate.
  const unnamed = { server: `https://0.0.0.0:${ports.prod}`, 'tls-server-name': 'localhost' };
  const files = { 'ca.crt': authority, crt: member.cert, key: member.key, token: 'filed\n', plugin: PLUGIN };
  for (const [name, content] of Object.entries(files)) file(content, `configs/files/${name}`);
  const relative = only(
    { 'client-certificate': 'files/crt', 'client-key': './files/key' },
    { 'certificate-authority-data': '', 'certificate-authority': 'files/ca.crt' },
  );
  const impersonating = { token: 't', as: 'x', 'as-uid': '7', 'as-groups': ['g', 'h'] };
  const twice = { ...config('prod'), users: [...config('prod').users, ...config('staging').users] };
  return [
    ['the first file wins', inStaging, list(staging, prod)],
    [
      'of equal names, the first counts',
      'prod in-prod Bearer staging',
      list(staging, prod),
      { context: 'prod' },
    ],
    [
      'missing, empty and repeated files',
      inProd,
      list('', join(root, 'none'), file(''), file('# a\n'), prod, prod),
    ],
    ['an empty current-context', inStaging, list(file({ 'current-context': '', users: null }), staging)],
    [
      'a file with only a current-context',
      'prod in-prod Bearer staging',
      list(file('current-context: prod'), staging, prod),
    ],
    [
      'entries are not mixed',
      'prod default Bearer prod',
      list(context({ cluster: 'prod', user: 'admin' }), prod),
    ],
    ['an empty KUBECONFIG', inProd, list()],
    ['--kubeconfig', inStaging, list(prod), { kubeconfig: staging }],
    [
      '--cluster and --user',
      'prod in-staging Bearer b',
      list(staging, prod, file({ users: [{ name: 'b', user: { token: 'b' } }] })),
      { cluster: 'prod', user: 'b' },
    ],
    ['UTF-16', inProd, list(file(Buffer.from(`\ufeff${JSON.stringify(config('prod'))}`, 'utf16le')))],
    ['a missing --kubeconfig', '', list(prod), { kubeconfig: join(root, 'none') }],
    ['an unknown --context', '', list(prod), { context: 'staging' }],
    ['an unknown current-context', '', list(file('current-context: gone'), prod)],
    ['a damaged file', '', list(file('users: ['), prod)],
    ['a name twice in a file', '', list(file(twice))],
    ['relative paths', 'prod in-prod member', list(file('', 'elsewhere/config'), relative.KUBECONFIG)],
    ['tokenFile', 'prod in-prod Bearer filed', only({ tokenFile: 'files/token', token: 'stale' })],
    ['a password', `prod in-prod Basic ${base64('u:p')}`, only({ username: 'u', password: 'p' })],
    [
      'impersonation',
      'prod in-prod Bearer t extra-a%2fb=c group=g+h uid=7 user=x',
      only({ ...impersonating, 'as-user-extra': { 'a/b': ['c'] } }),
    ],
    ['a plugin', 'prod in-prod Bearer a-b-plain', only(exec('./files/plugin', team))],
    [
      'provideClusterInfo',
      'prod in-prod Bearer --cluster',
      only(exec('files/plugin', { args: null, env: null, provideClusterInfo: true })),
    ],
    ['a certificate from a plugin', 'prod in-prod renewed', only(exec('cat', { args: [file(credential)] }))],
    ['a token beside a plugin', inProd, only({ token: 'prod', ...exec('false') })],
    ['a plugin that fails', '', only(exec('false'))],
    [
      'a server with a path',
      'prod/k8s/c1 in-prod Bearer prod',
      only(undefined, { server: `https://127.0.0.1:${ports.prod}/k8s/c1/` }),
    ],
    ['plain HTTP gets no credentials', 'plain in-prod', only(undefined, { server: `http://${plain}` })],
    ['tls-server-name', inProd, only(undefined, unnamed)],
    ['a wrong tls-server-name', '', only(undefined, { 'tls-server-name': 'other' })],
    ['an unknown CA', '', only(undefined, { 'certificate-authority-data': '' })],
    [
      'insecure-skip-tls-verify',
      inProd,
      only(undefined, { 'certificate-authority-data': '', 'insecure-skip-tls-verify': true }),
    ],
    ['proxy-url', `proxy; ${inProd}`, only(undefined, { 'proxy-url': `http://${proxy}` })],
    [
      'a SOCKS proxy',
      `socks by name; ${inProd}`,
      only(undefined, { server: `https://localhost:${ports.prod}`, 'proxy-url': socks }),
    ],
    ['HTTPS_PROXY', `proxy; ${inProd}`, { ...only(undefined, unnamed), HTTPS_PROXY: proxy }],
    ['NO_PROXY', inProd, { ...only(undefined, unnamed), HTTPS_PROXY: proxy, NO_PROXY: '0.0.0.0/8' }],
  ];
}

/** The library connects in different ways for these. */
const uses: Record<string, (client: KubeClient, path: string) => Promise<unknown>> = {
  request: (client, path) => client.call({ method: 'GET', path }),
  watch: (client, path) =>
    client.watch({ path, query: {}, silenceMs: 30_000, signal: new AbortController().signal, onEvent() {} }),
};

export async function kubeconfigSteps(dir: TempDir): Promise<void> {
  using witnesses = new Witnesses();
  const home = dir.mkdir('kubeconfig');
  const cases = await casesIn(home, witnesses);
  const unset = ['HTTPS_PROXY', 'HTTP_PROXY', 'NO_PROXY'].flatMap((name) => [name, name.toLowerCase()]);
  const common = { ...Object.fromEntries(unset.map((name) => [name, ''])), HOME: home, TEAM: '' };
  const argsOf = (flags: KubeconfigFlags): string[] =>
    Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);

  for (const [name, arrives, variables, flags = {}] of cases)
    await step(`kubeconfig: ${name}`, async () => {
      const env = { ...common, ...variables };
      const { stderr } = await run(tool('kubectl'), [...argsOf(flags), 'create', 'configmap', 'a'], { env });
      assert.equal(witnesses.take(), arrives, `kubectl: ${stderr}`);
      for (const [what, use] of Object.entries(uses)) {
        const outcome = await connectLikeKubectl(flags, env)
          .then((connection) => {
            const path = `/api/v1/namespaces/${connection.namespace ?? 'default'}/configmaps`;
            return use(createClient(connection, 'test'), path);
          })
          .catch(String);
        const seen = witnesses.take();
        assert.equal(seen, arrives, `a ${what} arrived as "${seen}": ${JSON.stringify(outcome)}`);
      }
    });

  await step('kubeconfig: kubectl edgestore repair follows KUBECONFIG and --context', async () => {
    for (const [, arrives, variables, flags = {}] of cases.slice(0, 2)) {
      const args = [`${ROOT}/operator/kubectl/main.ts`, 'repair', 'a-0', '--force', ...argsOf(flags)];
      await run(process.execPath, args, { env: { ...common, ...variables } });
      assert.equal(witnesses.take(), arrives);
    }
  });
}
