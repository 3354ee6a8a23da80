/** Helpers for the checks of this suite. */
import { readFileSync } from 'node:fs';
import { edgestoreMain } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import type { EtcdLike } from '../../support/member.ts';
import { run } from '../../support/process.ts';
import { EVERYTHING, type Rpc } from '../shared/rpc.ts';

export interface Edit {
  readonly replicas?: number;
  readonly labels?: Readonly<Record<string, string>>;
}
export const deployment = (name: string, { replicas = 3, labels = {} }: Edit): string =>
  `${JSON.stringify({
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: { name, uid: `uid-of-${name}`, labels },
    spec: {
      replicas,
      selector: null,
      template: { metadata: {}, spec: { containers: [{ name: 'c', image: 'i' }] } },
    },
    status: {},
  })}\n`;

export const cli = async (...args: string[]): Promise<string> =>
  (await run(process.execPath, [edgestoreMain(), ...args], { timeoutMs: 30_000 })).stdout;
export const alarmed = async (member: EtcdLike): Promise<boolean> =>
  (await (await fetch(`${member.endpoint}/metrics`)).text()).includes(
    'edgestore_alarm{type="MERGE-TABLES"} 1',
  );
export const pending = async (member: EtcdLike): Promise<number> =>
  Number(
    /^edgestore_merge_pending_keys (.*)$/m.exec(
      await (await fetch(`${member.endpoint}/metrics`)).text(),
    )?.[1],
  );
export const lines = (member: EtcdLike, text: string): number =>
  readFileSync(member.logFile, 'utf8')
    .split('\n')
    .filter((line) => line.includes(text)).length;
export const DIFFER = 'merge rules differ between replicas';
export const ALIKE = 'merge rules are equal on all replicas again';

export async function conflictsOf(member: EtcdLike, key: string): Promise<{ rule: string; lost: string }[]> {
  const [answer] = JSON.parse(
    await cli('conflicts', '--endpoints', new URL(member.endpoint).host, '--prefix', key, '-o', 'json'),
  ) as { conflicts: { key: string; rule: string; value: string | null }[] }[];
  return answer!.conflicts
    .filter((conflict) => conflict.key === key)
    .map(({ rule, value }) => ({ rule, lost: Buffer.from(value ?? '', 'base64').toString() }));
}

/** All keys with their values. */
export const all = async (rpc: Rpc): Promise<Map<string, string>> =>
  new Map(
    (await rpc.range(EVERYTHING.key, EVERYTHING.end)).kvs
      .map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value).toString()] as const)
      // Each replica has a value of its own.
      .filter(([key]) => key !== 'compact_rev_key'),
  );
