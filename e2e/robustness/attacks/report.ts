/** The report of a run, in Markdown. */
import { availableParallelism, loadavg } from 'node:os';

export interface AttackRun {
  readonly name: string;
  /** What the attacker has done, in words. */
  readonly said: string;
  readonly slowestCheckMs: number;
  readonly slowestWriteMs: number;
  /** Of the largest replica, when the attack had ended. */
  readonly residentMiB: number;
}

/** @param findings lines about the whole run */
export function reportOf(runs: readonly AttackRun[], findings: readonly string[]): string {
  const rows = [...new Set(runs.map(({ name }) => name))].map((name) => {
    const own = runs.filter((run) => run.name === name);
    const highest = (figure: 'slowestCheckMs' | 'slowestWriteMs' | 'residentMiB'): string =>
      Math.max(...own.map((run) => run[figure])).toFixed(0);
    const said = own[0]!.said.replaceAll('\n', ' ');
    const figures = [highest('slowestCheckMs'), highest('slowestWriteMs'), highest('residentMiB')];
    return `| ${[name, own.length, said, ...figures].join(' | ')} |`;
  });
  return `# Attacks

All attacks take turns on three replicas, beside a kube-apiserver and a writer at each replica.

\`\`\`sh
node e2e/robustness/attacks/main.ts ${process.argv.slice(2).join(' ')}
\`\`\`

The health checks are kubeadm's: a probe every second with a timeout of 15 s, and a check fails if three
probes in a row do. Memory is given for each replica in MiB, as heap with buffers / resident. Times include
waiting for a processor: all programs shared ${availableParallelism()} cores, at a load average of
${loadavg()[2]!.toFixed(1)}.

## Results of ${new Date().toISOString().slice(0, 10)}

${findings.map((line) => `- ${line}`).join('\n')}

| attack | runs | the first run | slowest probe, ms | slowest write, ms | largest replica afterwards, MiB |
| --- | --: | --- | --: | --: | --: |
${rows.join('\n')}
`;
}
