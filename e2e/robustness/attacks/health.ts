/** Health checks as a kubelet makes them for static pods. */
import { setTimeout as sleep } from 'node:timers/promises';

// As kubeadm's readiness probe of kube-apiserver has them: `periodSeconds`, `timeoutSeconds`,
// `failureThreshold`.
const INTERVAL_MS = 1_000;
const TIMEOUT_MS = 15_000;
const FAILURES_MAX = 3;

export class HealthChecks {
  readonly #checks: ReadonlyMap<string, () => Promise<boolean>>;
  /** Each is several failed checks in a row. */
  readonly failures: string[] = [];
  /** The slowest response of each check since the last call of `takeSlowest`, in milliseconds. */
  #slowestMs = new Map<string, number>();
  count = 0;
  /** Single probes that have failed. */
  failedProbes = 0;
  #running = true;
  #done: Promise<unknown> = Promise.resolve();

  constructor(checks: ReadonlyMap<string, () => Promise<boolean>>) {
    this.#checks = checks;
  }

  start(): void {
    this.#done = Promise.all([...this.#checks].map(([name, check]) => this.#repeat(name, check)));
  }

  async stop(): Promise<void> {
    this.#running = false;
    await this.#done;
  }

  get slowestMs(): number {
    return Math.max(0, ...this.#slowestMs.values());
  }

  takeSlowest(): string {
    const text = [...this.#slowestMs].map(([name, ms]) => `${name} ${ms.toFixed(0)}`).join(', ');
    this.#slowestMs = new Map();
    return text;
  }

  async #repeat(name: string, check: () => Promise<boolean>): Promise<void> {
    let inARow = 0;
    while (this.#running) {
      const startMs = performance.now();
      const result = await Promise.race([
        check().then(
          (healthy) => (healthy ? '' : 'not healthy'),
          // kube-apiserver lists all its checks.
          (error: unknown) => String(error).replace(/\n?\[\+\].*/g, ''),
        ),
        sleep(TIMEOUT_MS, `no response within ${TIMEOUT_MS / 1_000} s`, { ref: false }),
      ]);
      const tookMs = performance.now() - startMs;
      this.count++;
      this.#slowestMs.set(name, Math.max(tookMs, this.#slowestMs.get(name) ?? 0));
      inARow = result === '' ? 0 : inARow + 1;
      if (result !== '') {
        this.failedProbes++;
        console.log(`health check of ${name}, failure ${inARow}: ${result}`);
      }
      if (inARow === FAILURES_MAX) this.failures.push(`${name}: ${result}`);
      await sleep(INTERVAL_MS);
    }
  }
}

/** @returns whether a URL of a replica responds with 200 */
export const isHealthy = async (url: string): Promise<boolean> => {
  // A kubelet opens a new connection for each probe, which has to wait behind those of an attacker.
  const response = await fetch(url, { headers: { connection: 'close' } });
  await response.arrayBuffer();
  return response.ok;
};
