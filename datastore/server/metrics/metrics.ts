/**
 * The registry of metrics. On the hot path a counter is a number in an object and a histogram is an array;
 * the exposition text is made at each scrape. prom-client provides the format and the metrics of the process.
 */
import {
  Registry,
  collectDefaultMetrics,
  type Histogram as ProcessHistogram,
  type Metric,
} from 'prom-client';
import { metricDefinitions, type MetricDefinition, type MetricName } from './definitions.ts';
import { provideEventLoopLag } from './event-loop-lag.ts';

/** Label values, in the order of the definition's labels, and the value of the series. */
export type MetricSample = readonly [labels: readonly string[], value: number];

/** A counter without labels. */
export interface Counter {
  value: number;
}

/** As prom-client takes it. */
interface ExposedSample {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

export class Histogram {
  readonly #bounds: readonly number[];
  readonly #counts: Float64Array;
  #sum = 0;

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    const bounds = this.#bounds;
    const counts = this.#counts;
    let i = 0;
    while (i < bounds.length && value > (bounds[i] as number)) i++;
    counts[i] = (counts[i] as number) + 1;
    this.#sum += value;
  }

  /** The series of a Prometheus histogram: cumulative buckets, sum and count. */
  samples(name: string, labels: Readonly<Record<string, string>>): ExposedSample[] {
    let total = 0;
    const buckets = [...this.#counts].map((count, i) => {
      total += count;
      return {
        metricName: `${name}_bucket`,
        labels: { ...labels, le: String(this.#bounds[i] ?? '+Inf') },
        value: total,
      };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: this.#sum },
      { metricName: `${name}_count`, labels, value: total },
    ];
  }
}

function labelled(definition: MetricDefinition, values: readonly string[]): Record<string, string> {
  if (values.length !== definition.labels.length)
    throw new Error(`${definition.name}: ${values.length} label values, not ${definition.labels.length}`);
  return Object.fromEntries(definition.labels.map((label, i) => [label, values[i] as string]));
}

function definitionOf(name: MetricName): MetricDefinition {
  const definition = metricDefinitions[name];
  if (definition === undefined) throw new Error(`metric ${name} is not in the table`);
  return definition;
}

/**
 * prom-client never stops observing the process. If it knew the registry of a replica, it would keep the
 * whole store in memory after the replica has been started again in the same process.
 */
let processRegistry: Registry | undefined;

/** The metrics of one replica. */
export class MetricRegistry {
  readonly #registry = new Registry();
  #scrape: Promise<string> | null = null;
  #scrapes = 0;

  /** Adds the metrics of the process (CPU, memory, event loop). */
  withProcess(): this {
    if (processRegistry === undefined) {
      processRegistry = new Registry();
      // prom-client's timer for the lag cannot be turned off, only made slow.
      collectDefaultMetrics({ register: processRegistry, eventLoopMonitoringPrecision: 3_600_000 });
      provideEventLoopLag(processRegistry);
      // A rate misses the increase with which a series appears.
      const collections = processRegistry.getSingleMetric('nodejs_gc_duration_seconds') as ProcessHistogram;
      for (const kind of ['major', 'minor', 'incremental', 'weakcb']) collections.zero({ kind });
    }
    for (const { name } of processRegistry.getMetricsAsArray())
      this.#registry.registerMetric(processRegistry.getSingleMetric(name)!);
    return this;
  }

  /** Names of the metrics that have been provided. */
  get provided(): string[] {
    return this.#registry.getMetricsAsArray().map((metric) => (metric as unknown as { name: string }).name);
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** The exposition text. Requests that arrive together share one. */
  text(): Promise<string> {
    if (this.#scrape === null) this.#scrapes++;
    return (this.#scrape ??= this.#registry.metrics().finally(() => (this.#scrape = null)));
  }

  /** For figures that several metrics read: `compute` is called once in each scrape. */
  oncePerScrape<T>(compute: () => T): () => T {
    let computed: { readonly scrape: number; readonly value: T } | null = null;
    return () => {
      if (computed?.scrape !== this.#scrapes) computed = { scrape: this.#scrapes, value: compute() };
      return computed.value;
    };
  }

  /** Provides a metric without labels. `value` is called at each scrape. */
  read(name: MetricName, value: () => number): void {
    this.#provide(name, () => [{ labels: {}, value: value() }]);
  }

  /** Provides a metric with labels. `samples` is called at each scrape. */
  readEach(name: MetricName, samples: () => Iterable<MetricSample>): void {
    const definition = definitionOf(name);
    this.#provide(name, () =>
      Array.from(samples(), ([labels, value]) => ({ labels: labelled(definition, labels), value })),
    );
  }

  /** Provides a metric that is always 1: its labels are the information. */
  info(name: MetricName, ...labels: readonly string[]): void {
    this.readEach(name, () => [[labels, 1]]);
  }

  counter(name: MetricName): Counter {
    const counter = { value: 0 };
    this.read(name, () => counter.value);
    return counter;
  }

  histogram(name: MetricName): Histogram {
    const histogram = new Histogram(this.bounds(name));
    this.#provide(name, () => histogram.samples(name, {}));
    return histogram;
  }

  /** Provides a histogram with labels, from one `Histogram` for each combination of label values. */
  histograms(
    name: MetricName,
    each: () => Iterable<readonly [labels: readonly string[], histogram: Histogram]>,
  ): void {
    const definition = definitionOf(name);
    this.#provide(name, () =>
      Array.from(each(), ([labels, histogram]) =>
        histogram.samples(name, labelled(definition, labels)),
      ).flat(),
    );
  }

  /** Upper bounds of the histogram's buckets. */
  bounds(name: MetricName): readonly number[] {
    return definitionOf(name).buckets ?? [];
  }

  /** @throws Error if the metric has been provided already */
  #provide(name: MetricName, samples: () => ExposedSample[]): void {
    const { type, help } = definitionOf(name);
    // Of a metric, prom-client calls only `get`.
    const metric = {
      name,
      help,
      type,
      aggregator: 'sum',
      reset() {},
      get: () => Promise.resolve({ name, help, type, aggregator: 'sum', values: samples() }),
    };
    this.#registry.registerMetric(metric as unknown as Metric);
  }
}
