/** Runs Helm with the chart of this project. */
import { loadAll } from 'js-yaml';
import type { KubeObject } from '../../kubernetes/kube-api.ts';
import { ROOT } from '../../support/edgestore.ts';
import { run, type RunResult } from '../../support/process.ts';
import { tool } from '../../tools/tools.ts';

export const CHART = `${ROOT}/charts/edgestore`;

/** Runs helm without the HELM_* variables of the user. */
export function helm(
  args: readonly string[],
  env: Record<string, string> = {},
  timeoutMs = 60_000,
): Promise<RunResult> {
  return run(tool('helm'), args, {
    env: {
      HELM_CACHE_HOME: '/nonexistent',
      HELM_CONFIG_HOME: '/nonexistent',
      HELM_DATA_HOME: '/nonexistent',
      ...env,
    },
    timeoutMs,
  });
}

/** Runs helm and returns its output. Throws with the output if it fails. */
export async function mustHelm(args: readonly string[], env: Record<string, string> = {}): Promise<string> {
  const { code, stdout, stderr } = await helm(args, env);
  if (code !== 0) throw new Error(`helm ${args.join(' ')}: exit code ${code}:\n${stderr}${stdout}`);
  return stdout;
}

export interface RenderedChart {
  readonly text: string;
  readonly objects: readonly KubeObject[];
  /** The only object of this kind whose name ends with `nameEnd`. Throws if there is none, or several. */
  one(kind: string, nameEnd?: string): KubeObject;
  all(kind: string): readonly KubeObject[];
}

/** Renders the chart. Values are given by path, for example `a.b`. Throws with the error of Helm. */
export async function render(
  values: Readonly<Record<string, unknown>> = {},
  chart = CHART,
  flags: readonly string[] = [],
): Promise<RenderedChart> {
  const set = Object.entries(values).flatMap(([path, value]) => [
    '--set-json',
    `${path}=${JSON.stringify(value)}`,
  ]);
  const text = await mustHelm(['template', 'rel', chart, '--namespace', 'edgestore', ...flags, ...set]);
  const objects = loadAll(text).filter(
    (object): object is KubeObject => object !== null && typeof object === 'object',
  );
  const all = (kind: string): KubeObject[] => objects.filter((object) => object.kind === kind);
  return {
    text,
    objects,
    all,
    one(kind, nameEnd = '') {
      const found = all(kind).filter(({ metadata }) => metadata.name.endsWith(nameEnd));
      if (found.length !== 1 || found[0] === undefined)
        throw new Error(`expected one ${kind} with a name that ends in "${nameEnd}", found ${found.length}`);
      return found[0];
    },
  };
}

/** The value at a path such as `a.b.0.c`; undefined if it does not exist. */
export function at(object: unknown, path: string): unknown {
  return path
    .split('.')
    .reduce<unknown>(
      (value, key) =>
        value === null || typeof value !== 'object' ? undefined : (value as Record<string, unknown>)[key],
      object,
    );
}
