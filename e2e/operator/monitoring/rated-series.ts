/** A rate misses the increase with which a series appears. This finds such series in a running program. */
import { expressionOf } from '../../../charts/monitoring/alerts.ts';
import { ratedMetricsOf } from '../../../charts/monitoring/expressions.ts';
import { monitoredCharts } from '../../../charts/monitoring/files.ts';
import { fetch } from '../../support/fetch.ts';
import { until } from '../../support/until.ts';

const RATED: ReadonlySet<string> = new Set(
  monitoredCharts
    .flatMap(({ dashboards, alerts }) => [
      ...Object.values(dashboards)
        .flatMap(({ rows }) => rows.flatMap(({ panels }) => panels))
        .flatMap(({ queries }) => queries.map(({ expr }) => expr)),
      ...alerts.map(expressionOf),
    ])
    .flatMap(ratedMetricsOf),
);
/** The queries for durations select the unary calls. */
const UNSELECTED = /^grpc_server_handling_seconds.*grpc_type="\w+_stream"/;

async function scrape(url: string): Promise<string[]> {
  return (await (await fetch(url)).text())
    .split('\n')
    .map((line) => line.slice(0, line.lastIndexOf(' ')))
    .filter((series) => RATED.has(series.split('{')[0]!) && !UNSELECTED.test(series));
}

export class RatedSeries {
  readonly #url: string;
  readonly #first: ReadonlySet<string>;

  private constructor(url: string, first: readonly string[]) {
    this.#url = url;
    this.#first = new Set(first);
  }

  /** Scrapes a program that has just been started, as soon as it answers. */
  static async first(url: string): Promise<RatedSeries> {
    return new RatedSeries(url, await until(`${url} answers`, 120, () => scrape(url)));
  }

  /** The series that have appeared since, without the buckets of histograms. */
  async late(): Promise<string[]> {
    const late = (await scrape(this.#url)).filter((series) => !this.#first.has(series));
    return [...new Set(late.map((series) => series.replace(/\ble="[^"]*",?/, '')))];
  }
}
