/** Users and roles that must survive a move to another store. */
import assert from 'node:assert/strict';
import { etcdctl, isRefused } from './commands.ts';

export const ROOT_USER = 'root:secret';
export const READER = 'reader:pässword';

/** Also enables authentication. */
export async function addUsers(endpoint: string): Promise<void> {
  for (const line of [
    'put /app/a visible',
    `user add ${ROOT_USER}`,
    `user add ${READER}`,
    'user add by-certificate --no-password',
    'role add root',
    'role add app',
    'role grant-permission app --prefix read /app/',
    'user grant-role root root',
    'user grant-role reader app',
    'user grant-role by-certificate app',
    'auth enable',
  ])
    await etcdctl(endpoint, line);
}

export async function checkUsers(endpoint: string): Promise<void> {
  for (const [line, output] of [
    [`--user ${READER} get /app/a`, 'visible'],
    [`--user ${ROOT_USER} user get by-certificate`, 'Roles: app'],
  ] as const)
    assert.ok((await etcdctl(endpoint, line)).includes(output), `${line} does not print "${output}"`);
  for (const [line, message] of [
    ['get /app/a', 'user name is empty'],
    ['--user reader:another get /app/a', 'authentication failed'],
    [`--user ${READER} put /app/a b`, 'permission denied'],
    [`--user ${READER} get /other`, 'permission denied'],
  ] as const)
    assert.ok(await isRefused(endpoint, line, message), `${line} does not fail with "${message}"`);
}

/** Works with and without authentication. */
export const revisionOf = async (endpoint: string): Promise<string> =>
  /"revision":(\d+)/.exec(await etcdctl(endpoint, `--user ${ROOT_USER} get /app/a -w json`))![1]!;
