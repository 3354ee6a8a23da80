/**
 * Compares the verifier of certificate chains (datastore/host/trust/) with Go's crypto/x509, on seeded random
 * chains. They leave out the intended differences, which docs/operations/certificates.md lists.
 *
 *   node e2e/compatibility/chains/main.ts [--seed FIRST] [--count N]
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Certificate } from '../../../datastore/host/trust/certificate.ts';
import { CertificateError } from '../../../datastore/host/trust/errors.ts';
import { verifyChain } from '../../../datastore/host/trust/verify.ts';
import { run } from '../../support/process.ts';
import { step } from '../../support/steps.ts';

/** See generate.go. Certificates are in Base64. */
interface Trial {
  readonly seed: number;
  readonly presented: readonly [string, ...string[]];
  readonly authorities: readonly string[];
  readonly host: string;
  readonly nowMs: number;
  readonly refusal: string;
}

/** Go must refuse some chains for each of these reasons, or the generator has stopped covering it. */
const REASONS = [
  'has expired',
  'cannot sign this kind',
  'path length',
  'incompatible key usage',
  'is not permitted',
  'is excluded',
  'unhandled critical extension',
  'invalid policies',
  'insecure algorithm',
  'verification failure',
  'is valid for',
];

const parse = (text: string): Certificate => new Certificate(Buffer.from(text, 'base64'));

/** @returns '' if it succeeds */
function refusalOf(attempt: () => unknown): string {
  try {
    attempt();
    return '';
  } catch (error) {
    if (error instanceof CertificateError) return error.message;
    throw error;
  }
}

function verify({ presented: [own, ...others], authorities: trusted, host, nowMs }: Trial): void {
  const authorities = trusted.filter((text) => refusalOf(() => parse(text)) === '').map(parse);
  const role = host === '' ? ({ usage: 'client' } as const) : ({ usage: 'server', host } as const);
  verifyChain([parse(own), ...others.map(parse)], { ...role, authorities }, nowMs);
}

const { seed, count } = parseArgs({
  options: { seed: { type: 'string', default: '1' }, count: { type: 'string', default: '5000' } },
}).values;

await step(`${count} chains from seed ${seed} get the verdict of Go`, async () => {
  const { code, stdout, stderr } = await run(
    'go',
    ['run', join(import.meta.dirname, 'generate.go'), seed, count],
    {
      env: { CGO_ENABLED: '0' },
      timeoutMs: 600_000,
    },
  );
  assert.equal(code, 0, stderr);
  const trials = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Trial);
  const differences = trials.flatMap((trial) => {
    const ours = refusalOf(() => verify(trial));
    if ((ours === '') === (trial.refusal === '')) return [];
    // Go lets an IPv4 address in the form of IPv6 evade an excluded subnet.
    if (ours.includes('sign for the name "0000:0000:0000:0000:0000:ffff:')) return [];
    return `seed ${trial.seed}: only ${ours === '' ? 'Go' : 'EdgeStore'} refuses: ${ours || trial.refusal}`;
  });
  for (const line of differences) console.log(line);
  assert.equal(differences.length, 0, `${differences.length} verdicts differ`);
  const accepted = trials.filter(({ refusal }) => refusal === '').length;
  if (trials.length >= 1_000) {
    assert.ok(accepted > trials.length / 4, `only ${accepted} chains are valid`);
    assert.deepEqual(
      REASONS.filter((reason) => !trials.some(({ refusal }) => refusal.includes(reason))),
      [],
    );
  }
  return `both accept ${accepted}, and refuse ${trials.length - accepted}`;
});
