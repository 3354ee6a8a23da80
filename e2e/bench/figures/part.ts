/** What the parts of `npm run bench` have in common. */
import type { Launcher } from '../../support/member.ts';

export const QUORUM_GROUP = ['--group=a', '--without-quorum=stop'];

export interface BenchOptions {
  readonly etcd: Launcher;
  readonly edgestore: Launcher;
  /** Another version of EdgeStore. */
  readonly earlier: Launcher | null;
  /** Where the replicas leave their CPU profiles. */
  readonly profileDir: string | null;
  readonly rounds: number;
  /** Applies --scale. */
  readonly scaled: (count: number) => number;
  /** Whether --only has named this step of a part, or the whole part. */
  readonly wants: (step: string) => boolean;
}

export interface Findings {
  /** Markdown, by the name of its place in the pages. */
  readonly text: Readonly<Record<string, string>>;
  /** SVG, by the name of its file. */
  readonly plots?: Readonly<Record<string, string>>;
}

export type Part = (options: BenchOptions) => Promise<Findings>;

/** Measurements take minutes, so each one is shown when it is known. */
export const progress = (text: string): void => console.error(`${Math.round(process.uptime())} s: ${text}`);
