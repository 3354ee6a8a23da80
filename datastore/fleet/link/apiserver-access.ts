/** A link's way to the site's apiserver. It keeps checking it, because it may start late, fail or move. */
import type { Timer } from '../../host/host.ts';
import { ApiserverObjects } from '../apiserver/objects.ts';
import { SiteApiserver } from '../apiserver/site-apiserver.ts';
import type { Site } from '../carrier/site.ts';
import { ApiserverClient } from '../transport/apiserver-client.ts';

const CHECK_MS = { usable: 15_000, unusable: 2_000 };

export interface ApiserverSettings {
  readonly kubeconfig: string;
  readonly sendsEncrypted: boolean;
  readonly sendsLogs: boolean;
}

export class ApiserverAccess {
  /** The same site, but written through its apiserver. */
  readonly site: Site;
  /** '' while it can be used. */
  problem = "the site's apiserver has not answered yet";
  readonly #client: ApiserverClient;
  readonly #api: SiteApiserver;
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(site: Site, { kubeconfig, sendsEncrypted, sendsLogs }: ApiserverSettings) {
    const client = (this.#client = new ApiserverClient(kubeconfig, site.clock));
    this.#api = new SiteApiserver(site, (request) =>
      this.#isStopped ? Promise.reject(new Error('the replica is stopping')) : client.send(request),
    );
    const openLog: Site['openLog'] = async (url, signal) => {
      const body = await client.open({ method: 'GET', url, accept: `application/json, */*` }, signal);
      return { status: body.statusCode!, body };
    };
    const objects = new ApiserverObjects(this.#api, sendsEncrypted ? 'sent' : 'kept');
    this.site = { ...site, objects, ...(sendsLogs && { openLog }) };
  }

  /** @param onUsable is called each time that a problem has ended */
  run(onUsable: () => void): void {
    const checked = (problem: string): void => {
      if (this.#isStopped) return;
      if (problem === '' && this.problem !== '') onUsable();
      this.problem = problem;
      this.#timer = this.site.clock.after(problem === '' ? CHECK_MS.usable : CHECK_MS.unusable, () =>
        this.run(onUsable),
      );
    };
    this.#api.check().then(
      () => checked(''),
      (error: Error) => checked(error.message),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#client.close();
  }
}
