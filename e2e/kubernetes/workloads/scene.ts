/** A schedule runs in a namespace of its own, under the checks. Several schedules can share one cut. */
import { edgestoreMain } from '../../support/edgestore.ts';
import { run } from '../../support/process.ts';
import { secondsUntil } from '../../support/until.ts';
import { Checks, type Violation } from './checks.ts';
import type { Container } from './containers.ts';
import { clock } from './history.ts';
import { SITES, pathOf, type Item, type Kind, type SiteName } from './objects.ts';
import { Round } from './round.ts';
import type { Sites } from './sites.ts';
import type { Change } from './view.ts';

/** Slow pods take half a minute. */
const PATIENCE_SECONDS = 90;
/** The workloads are at rest if no container has started or ended for this long. */
const REST_MS = 2_000;

export interface Schedule {
  /** Also the name of its namespace. */
  readonly name: string;
  readonly description: string;
  /** Whether it would disturb others, and needs a cut of its own. */
  readonly alone?: boolean;
  readonly needsThirdSite?: boolean;
  run(scene: Scene): Promise<void>;
}

/** A state that the workloads must come to. It returns what is still wrong, or undefined. */
export type Goal = () => string | undefined;

export class Scene {
  readonly sites: Sites;
  readonly namespace: string;
  readonly checks: Checks;
  /** By the name of the workload. `settle` waits for them. */
  readonly goals = new Map<string, Goal>();
  /** Measurements, which are printed with the result. */
  readonly remarks: string[] = [];
  private readonly round: Round;
  private readonly listeners: ((change: Change) => void)[] = [];
  private lastEventMs = 0;

  constructor(sites: Sites, namespace: string, round: Round) {
    this.sites = sites;
    this.namespace = namespace;
    this.round = round;
    this.checks = new Checks(namespace, sites);
  }

  /** Starts the checks. The returned function ends them. */
  observe(): () => void {
    const { views, containers } = this.sites;
    const changed = (change: Change): void => {
      this.checks.changed(change);
      if (change.item.metadata.namespace === this.namespace) for (const one of this.listeners) one(change);
    };
    const happened = (container: Container): void => {
      if (container.pod.metadata.namespace === this.namespace) this.lastEventMs = performance.now();
      if (container.ending === undefined) this.checks.started(container);
      else this.checks.ended(container);
    };
    for (const site of SITES) views[site].on('change', changed);
    containers.on('start', happened).on('end', happened);
    return () => {
      for (const site of SITES) views[site].off('change', changed);
      containers.off('start', happened).off('end', happened);
    };
  }

  /** Calls `listener` for each change in the namespace, at either site. */
  onChange(listener: (change: Change) => void): void {
    this.listeners.push(listener);
  }

  /** Does something that affects all schedules of the round, once, when all have come to `point`. */
  together(point: string, action: () => void | Promise<void>): Promise<void> {
    return this.round.meet(this.namespace, point, action);
  }

  /** Waits for the goals, and cuts the link when all schedules are ready. `lastly` runs just before that. */
  async cut(lastly?: () => Promise<void>, only?: SiteName): Promise<void> {
    await this.reachGoals();
    await this.together('prepared', () => undefined);
    await lastly?.();
    await this.together('cut', async () => {
      await this.sites.exchange();
      this.sites.cut(only);
    });
  }

  /** Cuts the link, and waits until each site has given up the other's nodes. */
  async separate(lastly?: () => Promise<void>): Promise<void> {
    await this.cut(lastly);
    await this.sites.untilLost();
  }

  /** Mends the link when all schedules are ready, starts what has died, and lets the workloads settle. */
  async heal(): Promise<void> {
    await this.together('heal', async () => {
      await this.sites.restore();
      await this.sites.untilOneLeads();
    });
    await this.settle();
  }

  /** Waits until the goals are reached and the containers are at rest. A missed goal is a violation. */
  async settle(): Promise<void> {
    const missed = (): [string, string | undefined][] =>
      [...this.goals]
        .map(([name, goal]): [string, string | undefined] => [name, goal()])
        .filter(([, text]) => text);
    await this.until('', () => missed().length === 0 && performance.now() - this.lastEventMs > REST_MS).catch(
      () => {
        for (const [name, text] of missed())
          this.checks.report('does not settle', [name], `${name}: ${text}`);
        if (missed().length === 0) this.checks.report('does not settle', [''], 'containers start and end');
      },
    );
  }

  async reachGoals(): Promise<void> {
    for (const [name, goal] of this.goals)
      await this.until(`${name} is ready`, () => goal() === undefined).catch((error: unknown) => {
        throw new Error(`${(error as Error).message}: ${goal()}`);
      });
  }

  /** Waits for a state without which the schedule cannot go on. Returns the seconds that it took. */
  until(what: string, done: () => boolean | Promise<boolean>, seconds = PATIENCE_SECONDS): Promise<number> {
    return secondsUntil(what, seconds, async () => done());
  }

  /** Records a violation, with the history of the objects whose names contain `name`, and goes on. */
  expect(holds: boolean, name: string, expected: string): void {
    if (!holds) this.checks.report(`expected: ${expected}`, [name], name);
  }

  /** As `expect`, for something that takes a while. */
  async eventually(
    holds: () => boolean | Promise<boolean>,
    name: string,
    expected: string,
    seconds = 15,
  ): Promise<void> {
    await this.until(expected, holds, seconds).catch(() => this.expect(false, name, expected));
  }

  /** Expects that `edgestore conflicts` at both sites prints all of `patterns`. */
  async expectListed(name: string, ...patterns: RegExp[]): Promise<void> {
    for (const site of SITES) {
      const listed = async (): Promise<boolean> => {
        const text = await this.edgestore(site, 'conflicts');
        return patterns.every((pattern) => pattern.test(text));
      };
      await this.eventually(listed, name, `edgestore conflicts at ${site} shows ${patterns.join(' ')}`, 3);
    }
  }

  /** The output of a command of `edgestore` for the replica of a site. */
  async edgestore(site: SiteName, ...args: string[]): Promise<string> {
    const endpoint = new URL(this.sites.cells[site].store.endpoint).host;
    const { stdout, stderr } = await run(process.execPath, [
      edgestoreMain(),
      ...args,
      '--endpoints',
      endpoint,
    ]);
    return stdout + stderr;
  }

  /** Writes what a person does into the history. */
  note(name: string, text: string): void {
    this.sites.history.note(`>>> ${text}`, this.namespace, name);
  }

  async create(site: SiteName, kind: Kind, name: string, body: object = {}): Promise<Item> {
    this.note(name, `${kind} ${name} is created at ${site}`);
    const { metadata = {} } = body as { metadata?: object };
    const object = { ...body, metadata: { ...metadata, name } };
    return (await this.sites.api(site).create(pathOf(kind, this.namespace), object)) as Item;
  }

  /** A strategic merge patch. */
  async patch(site: SiteName, kind: Kind, name: string, patch: object): Promise<void> {
    this.note(name, `${kind} ${name} is patched at ${site}: ${JSON.stringify(patch).slice(0, 110)}`);
    await this.sites.api(site).patchStrategic(pathOf(kind, this.namespace, name), patch);
  }

  /** Asks the apiserver. */
  async read(site: SiteName, kind: Kind, name: string): Promise<Item> {
    return (await this.sites.api(site).get(pathOf(kind, this.namespace, name))) as Item;
  }

  /** What the watch of a site has shown. */
  seen(site: SiteName, kind: Kind, name: string): Item | undefined {
    return this.sites.views[site].get(kind, this.namespace, name);
  }

  /** The pods of a workload, as a site sees them. */
  pods(site: SiteName, app: string): Item[] {
    return this.sites.views[site]
      .list('Pod', this.namespace)
      .filter((pod) => pod.metadata.labels?.['app'] === app);
  }

  running(app?: string): Container[] {
    return this.sites.containers.running(this.namespace, app);
  }

  /** Creates a namespace, and waits until pods can be created in it at both sites. */
  async createNamespace(name: string): Promise<void> {
    await this.sites.api('a').create(pathOf('Namespace'), { metadata: { name } });
    for (const site of SITES)
      await this.until(`${name} has its ServiceAccount`, async () =>
        Boolean(await this.sites.api(site).get(pathOf('ServiceAccount', name, 'default'))),
      );
  }

  /** A scene for a further namespace, which is there to be deleted. No check applies to it. */
  async scratch(suffix: string): Promise<Scene> {
    const scene = new Scene(this.sites, `${this.namespace}-${suffix}`, this.round);
    await this.createNamespace(scene.namespace);
    return scene;
  }
}

export interface Outcome {
  readonly schedule: Schedule;
  readonly seconds: number;
  readonly remarks: readonly string[];
  readonly problems: readonly { readonly summary: string; readonly history: readonly string[] }[];
}

/** Runs schedules side by side. They share the cut and the reconnection. */
export async function play(sites: Sites, schedules: readonly Schedule[]): Promise<Outcome[]> {
  const round = new Round(schedules.map(({ name }) => name));
  const fromMs = performance.now();
  return Promise.all(
    schedules.map(async (schedule) => {
      const scene = new Scene(sites, schedule.name, round);
      const stop = scene.observe();
      try {
        await scene.createNamespace(schedule.name);
        await schedule.run(scene);
      } catch (error) {
        scene.checks.report('the schedule broke off', [''], String(error));
      }
      const seconds = (performance.now() - fromMs) / 1000;
      round.leave(schedule.name);
      await scene.together('end', () => sites.untilReconnected());
      stop();
      const explain = ({ check, text, names, atMs }: Violation): Outcome['problems'][number] => ({
        summary: `${check}: ${text} (at ${clock(atMs)})`,
        history: sites.history.around(atMs, fromMs, schedule.name, names, check.includes('endpoint')),
      });
      const problems = scene.checks.violations().map(explain);
      return { schedule, seconds, remarks: scene.remarks, problems };
    }),
  );
}
