/** The raw data of the experiment: a file with one line of JSON for each run. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import type { Measurement } from '../benchmark.ts';
import type { System } from '../round.ts';
import type { RequestTimes } from './request-times.ts';

export const MACHINE = `${cpus().length} × ${cpus()[0]!.model}`;

interface RunOfCluster {
  readonly system: System;
  readonly members: number;
  /** One way, between any two members. */
  readonly delayMs: number;
  readonly repetition: number;
}

export type LoadRun = RunOfCluster & { readonly part: 'load'; readonly operations: number };
export type PartitionRun = RunOfCluster & { readonly part: 'partition' };
export type KubernetesRun = RunOfCluster & {
  readonly part: 'kubernetes';
  readonly nodes: number;
  readonly pods: number;
};
export type ExperimentRun = LoadRun | PartitionRun | KubernetesRun;

export interface Outcomes {
  readonly load: {
    /** 1,000 clients, spread over all members. */
    readonly puts: Measurement;
    readonly ranges: Measurement;
    /** From the last acknowledged put until every member has all of them. */
    readonly catchUpS: number;
    /** One client, at a member that is not etcd's leader. */
    readonly singlePuts: Measurement;
  };
  readonly partition: {
    /** The puts whose acknowledgement arrived in each second. */
    readonly cutOff: readonly number[];
    readonly connected: readonly number[];
    /** The puts at the site that is cut off, from the cut until one timeout before its end. */
    readonly whileCut: { readonly sent: number; readonly acknowledged: number };
  };
  readonly kubernetes: {
    readonly boundS: number;
    /** The processor time of each program meanwhile. */
    readonly cpuS: Readonly<Record<string, number>>;
    /** In the whole run. The scheduler and the controller manager exit if they cannot renew their Leases. */
    readonly restarts: number;
    readonly requests: Readonly<Record<string, RequestTimes>>;
  };
}

type Part = keyof Outcomes;
export interface RunResult<P extends Part = Part> {
  readonly run: Extract<ExperimentRun, { part: P }>;
  readonly outcome: Outcomes[P];
  readonly machine: string;
  /** The commit of EdgeStore that was measured. */
  readonly commit: string;
}

export class Results {
  readonly #file: string;
  readonly #all: RunResult[];

  constructor(file: string) {
    this.#file = file;
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
    this.#all = lines.filter((line) => line !== '').map((line) => JSON.parse(line) as RunResult);
  }

  find<P extends Part>(run: Extract<ExperimentRun, { part: P }>): RunResult<P> | undefined {
    return this.#all.find((result) => JSON.stringify(result.run) === JSON.stringify(run)) as
      RunResult<P> | undefined;
  }

  add(result: RunResult): void {
    this.#all.push(result);
    appendFileSync(this.#file, `${JSON.stringify(result)}\n`);
  }
}
