/** Metrics of gRPC calls, with the names and labels of go-grpc-prometheus, which etcd uses. */
import type { CallObserver, MethodSignature } from '../../api/grpc/types.ts';
import type { Code } from '../../base/errors.ts';
import { Histogram, type MetricRegistry, type MetricSample } from './metrics.ts';

/** gRPC's status codes, as its Go library spells them. */
const CODES = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
] as const;

class MethodFigures {
  started = 0;
  received = 0;
  sent = 0;
  readonly handled = new Float64Array(CODES.length);
  readonly seconds: Histogram | undefined;
  readonly labels: readonly string[];

  constructor({ type, service, name }: MethodSignature, bounds: readonly number[] | undefined) {
    this.labels = [name, service, type];
    this.seconds = bounds && new Histogram(bounds);
  }
}

export class CallMetrics implements CallObserver {
  /** The API passes the same object for every call of a method. */
  readonly #methods = new Map<MethodSignature, MethodFigures>();
  readonly #bounds: readonly number[] | undefined;
  #receivedBytes = 0;
  #sentBytes = 0;

  /** @param extensive also measure the duration of calls (--metrics extensive) */
  constructor(metrics: MetricRegistry, extensive: boolean) {
    this.#bounds = extensive ? metrics.bounds('grpc_server_handling_seconds') : undefined;
    const each = (value: (figures: MethodFigures) => number) => (): MetricSample[] =>
      [...this.#methods.values()].map((figures) => [figures.labels, value(figures)]);
    metrics.readEach(
      'grpc_server_started_total',
      each(({ started }) => started),
    );
    metrics.readEach(
      'grpc_server_msg_received_total',
      each(({ received }) => received),
    );
    metrics.readEach(
      'grpc_server_msg_sent_total',
      each(({ sent }) => sent),
    );
    metrics.readEach('grpc_server_handled_total', () => this.#handledSamples());
    metrics.read('etcd_network_client_grpc_received_bytes_total', () => this.#receivedBytes);
    metrics.read('etcd_network_client_grpc_sent_bytes_total', () => this.#sentBytes);
    metrics.read('etcd_mvcc_range_total', () => this.#succeeded('Range') + this.#succeeded('RangeStream'));
    metrics.read('etcd_mvcc_txn_total', () => this.#succeeded('Txn'));
    if (extensive) {
      metrics.histograms('grpc_server_handling_seconds', () =>
        // Nothing takes a rate of the duration of streams, so their series may appear late.
        [...this.#methods].flatMap(([{ type }, { labels, seconds, started }]) =>
          seconds === undefined || (started === 0 && type !== 'unary') ? [] : [[labels, seconds] as const],
        ),
      );
    }
  }

  /** Creates the series of these methods with the value 0, so that a rate includes the first calls. */
  declare(methods: Iterable<MethodSignature>): void {
    for (const method of methods) this.#figures(method);
  }

  /** What clients have read since the start. */
  get reading(): { readonly reads: number; readonly sentBytes: number } {
    const ranges = [...this.#methods].filter(([{ name }]) => name.startsWith('Range'));
    return { reads: ranges.reduce((sum, [, { started }]) => sum + started, 0), sentBytes: this.#sentBytes };
  }

  started(method: MethodSignature): void {
    this.#figures(method).started++;
  }

  handled(method: MethodSignature, code: Code, seconds: number): void {
    const { handled, seconds: histogram } = this.#figures(method);
    handled[code] = (handled[code] ?? 0) + 1;
    histogram?.observe(seconds);
  }

  received(method: MethodSignature, bytes: number): void {
    this.#figures(method).received++;
    this.#receivedBytes += bytes;
  }

  sent(method: MethodSignature, bytes: number): void {
    this.#figures(method).sent++;
    this.#sentBytes += bytes;
  }

  #succeeded(name: string): number {
    return [...this.#methods].find(([method]) => method.name === name)?.[1].handled[0] ?? 0;
  }

  #figures(method: MethodSignature): MethodFigures {
    let figures = this.#methods.get(method);
    if (figures === undefined) {
      figures = new MethodFigures(method, this.#bounds);
      this.#methods.set(method, figures);
    }
    return figures;
  }

  /** All codes, as in etcd: a rate misses the increase with which a series appears. */
  #handledSamples(): MetricSample[] {
    return [...this.#methods.values()].flatMap(({ labels, handled }) =>
      CODES.map((code, i): MetricSample => [[code, ...labels], handled[i] ?? 0]),
    );
  }
}
