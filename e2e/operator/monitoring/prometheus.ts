/** A real Prometheus with the rules of the chart. */
import { writeFileSync } from 'node:fs';
import { ROOT } from '../../support/edgestore.ts';
import { fetch } from '../../support/fetch.ts';
import { freePort } from '../../support/ports.ts';
import { Program } from '../../support/process.ts';
import type { TempDir } from '../../support/temp.ts';
import { until } from '../../support/until.ts';
import { tool } from '../../tools/tools.ts';

export interface ScrapeTarget {
  /** The host and port of /metrics. */
  readonly address: string;
  readonly job: string;
  readonly instance: string;
  /** The label that a PodMonitor would add. Some metrics have their own. */
  readonly namespace?: string;
}

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: number;
}

interface PrometheusResponse<T> {
  readonly status: string;
  readonly error?: string;
  readonly data: T;
}

export class Prometheus implements AsyncDisposable {
  private readonly program: Program;
  private readonly url: string;

  private constructor(program: Program, url: string) {
    this.program = program;
    this.url = url;
  }

  static start(dir: TempDir, targets: readonly ScrapeTarget[]): Promise<Prometheus> {
    const groups = targets.map(({ address, ...labels }) => ({ targets: [address], labels }));
    return Prometheus.withJobs(dir, [{ job_name: 'all', honor_labels: true, static_configs: groups }]);
  }

  static async withJobs(dir: TempDir, jobs: readonly object[]): Promise<Prometheus> {
    const port = await freePort();
    const file = dir.join('prometheus.json'); // JSON is valid YAML
    writeFileSync(
      file,
      JSON.stringify({
        global: { scrape_interval: '1s', scrape_timeout: '1s', evaluation_interval: '1s' },
        rule_files: [`${ROOT}/charts/edgestore/rules/edgestore.yaml`],
        scrape_configs: jobs,
      }),
    );
    const program = new Program({
      name: 'prometheus',
      // Debian's build cannot discover pods.
      command: tool('prometheus'),
      logFile: dir.join('prometheus.log'),
      args: [
        `--config.file=${file}`,
        `--storage.tsdb.path=${dir.join('tsdb')}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
    });
    const prometheus = new Prometheus(program, `http://127.0.0.1:${port}`);
    program.start();
    await prometheus.until(
      'Prometheus is ready',
      60,
      async () => (await fetch(`${prometheus.url}/-/ready`)).ok,
    );
    return prometheus;
  }

  /**
   * The value of each series. Throws if Prometheus refuses the expression.
   * @param at in seconds since 1970; undefined: now
   */
  async query(expr: string, at?: number): Promise<Series[]> {
    const { data } = await this.get<{
      resultType: string;
      result: { metric: Record<string, string>; value: [number, string] }[] | [number, string];
    }>(`/api/v1/query?query=${encodeURIComponent(expr)}${at === undefined ? '' : `&time=${at}`}`);
    if (data.resultType === 'scalar')
      return [{ metric: {}, value: Number((data.result as [number, string])[1]) }];
    return (data.result as { metric: Record<string, string>; value: [number, string] }[]).map(
      ({ metric, value }) => ({ metric, value: Number(value[1]) }),
    );
  }

  /** The loaded rules with the result of their evaluation. */
  async rules(): Promise<
    readonly { readonly name: string; readonly health: string; readonly lastError?: string }[]
  > {
    const { data } = await this.get<{
      groups: { rules: { name: string; health: string; lastError?: string }[] }[];
    }>('/api/v1/rules');
    return data.groups.flatMap((group) => group.rules);
  }

  async until(what: string, timeoutSeconds: number, done: () => Promise<boolean>): Promise<void> {
    await until(what, timeoutSeconds, done).catch((error: unknown) => {
      console.error(this.program.tail());
      throw error;
    });
  }

  private async get<T>(path: string): Promise<PrometheusResponse<T>> {
    const answer = (await (await fetch(this.url + path)).json()) as PrometheusResponse<T>;
    if (answer.status !== 'success') throw new Error(`${decodeURIComponent(path)}: ${answer.error}`);
    return answer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program.stop();
  }
}
