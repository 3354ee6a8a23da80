/**
 * A node for `edgestore fleet dev` that runs no containers and only reports on its pods: they become ready, or
 * complete if they are meant to. An image with the tag `bad` cannot be pulled, so that rollouts can fail.
 */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { jsonBody, messageOf, type ApiRequest } from '../../fleet/apiserver/requests.ts';
import { timeText } from '../../fleet/hub/edge-site.ts';
import { ApiserverClient } from '../../fleet/transport/apiserver-client.ts';
import type { KeyPair } from '../../host/certificates.ts';
import { nodeClock } from '../../host/node-clock.ts';

const NODE = 'simulated';
const ADDRESS = '127.0.0.1';
const HEARTBEAT_MS = 10_000;
const RETRY_MS = 1_000;

interface Container {
  readonly name: string;
  readonly image: string;
}

interface Pod {
  readonly metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  readonly spec: { containers: readonly Container[]; restartPolicy: string };
  readonly status: {
    containerStatuses?: readonly Container[];
    conditions?: readonly { type: string; status: string }[];
    phase: string;
  };
}

const isBad = ({ image }: Container): boolean => image.endsWith(':bad');
const backOff = ({ image }: Container): string => `Back-off pulling image "${image}"`;
const phaseOf = ({ spec }: Pod): string =>
  spec.containers.some(isBad) ? 'Pending' : spec.restartPolicy === 'Always' ? 'Running' : 'Succeeded';

function statusOf(pod: Pod): object {
  const [now, phase] = [timeText(Date.now()), phaseOf(pod)];
  const ready = phase === 'Running';
  const stateOf = (container: Container): object => {
    if (isBad(container)) return { waiting: { reason: 'ImagePullBackOff', message: backOff(container) } };
    if (phase !== 'Succeeded') return { running: { startedAt: now } };
    return { terminated: { exitCode: 0, reason: 'Completed', startedAt: now, finishedAt: now } };
  };
  const conditions = { PodScheduled: true, Initialized: true, ContainersReady: ready, Ready: ready };
  return {
    phase,
    startTime: now,
    conditions: Object.entries(conditions).map(([type, holds]) => ({
      type,
      status: holds ? 'True' : 'False',
      lastTransitionTime: now,
    })),
    containerStatuses: pod.spec.containers.map((one) => ({
      name: one.name,
      image: one.image,
      imageID: '',
      restartCount: 0,
      ready,
      state: stateOf(one),
    })),
  };
}

/** The controller manager marks pods as not ready after the machine has slept. */
const isReported = ({ spec, status }: Pod): boolean =>
  spec.containers.every(({ image }, i) => status.containerStatuses?.[i]?.image === image) &&
  (status.phase !== 'Running' ||
    status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true);

export class SimulatedNode {
  readonly #client: ApiserverClient;
  readonly #stopping = new AbortController();

  constructor(kubeconfig: string) {
    this.#client = new ApiserverClient(kubeconfig, nodeClock);
  }

  /** Resolves when the node is ready. @param own for the port on which the apiserver asks for logs */
  async run(own: KeyPair): Promise<void> {
    const logs = createServer({ cert: own.certPem, key: own.keyPem }, (_request, response) =>
      response.end('This pod is simulated: no container runs.\n'),
    );
    await once(logs.listen({ host: ADDRESS, port: 0, signal: this.#stopping.signal }), 'listening');
    const { port } = logs.address() as AddressInfo;
    const labels = { 'kubernetes.io/hostname': NODE, 'kubernetes.io/os': 'linux' };
    await this.#send('POST', '/api/v1/nodes', { metadata: { name: NODE, labels } });
    await this.#heartbeat(port);
    void this.#repeat(() => this.#heartbeat(port), HEARTBEAT_MS);
    void this.#repeat(() => this.#watchPods(), RETRY_MS);
  }

  stop(): void {
    this.#stopping.abort();
    this.#client.close();
  }

  async #repeat(work: () => Promise<void>, pauseMs: number): Promise<void> {
    const { signal } = this.#stopping;
    // As a kubelet does, it outlasts a failure of the apiserver.
    while (!signal.aborted) {
      await work().catch(() => {});
      await sleep(pauseMs, null, { signal }).catch(() => {});
    }
  }

  #heartbeat(port: number): Promise<void> {
    const status = {
      capacity: { cpu: '64', memory: '256Gi', 'ephemeral-storage': '1Ti', pods: '250' },
      addresses: [{ type: 'InternalIP', address: ADDRESS }],
      daemonEndpoints: { kubeletEndpoint: { Port: port } },
      conditions: [
        { type: 'Ready', status: 'True', reason: 'Simulated', lastHeartbeatTime: timeText(Date.now()) },
      ],
    };
    return this.#send('PATCH', `/api/v1/nodes/${NODE}/status`, { status });
  }

  async #watchPods(): Promise<void> {
    const url = `/api/v1/pods?watch=true&fieldSelector=spec.nodeName%3D${NODE}`;
    const input = await this.#client.open({ method: 'GET', url }, this.#stopping.signal);
    try {
      for await (const line of createInterface({ input })) {
        const { type, object } = JSON.parse(line) as { type: string; object: Pod };
        if (type === 'ADDED' || type === 'MODIFIED') await this.#report(object);
      }
    } finally {
      input.destroy();
    }
  }

  async #report(pod: Pod): Promise<void> {
    const { name, namespace, uid, deletionTimestamp } = pod.metadata;
    const url = `/api/v1/namespaces/${namespace}/pods/${name}`;
    if (deletionTimestamp !== undefined)
      return this.#send('DELETE', url, { gracePeriodSeconds: 0, preconditions: { uid } });
    if (isReported(pod)) return;
    await this.#send('PATCH', `${url}/status`, { status: statusOf(pod) });
    for (const container of pod.spec.containers.filter(isBad))
      await this.#send('POST', `/api/v1/namespaces/${namespace}/events`, {
        metadata: { generateName: `${name}-` },
        involvedObject: { apiVersion: 'v1', kind: 'Pod', namespace, name, uid },
        type: 'Warning',
        reason: 'Failed',
        message: backOff(container),
        source: { component: 'simulated-node' },
        firstTimestamp: timeText(Date.now()),
      });
  }

  async #send(method: ApiRequest['method'], url: string, value: object): Promise<void> {
    const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const answer = await this.#client.send({ method, url, body: jsonBody(value), contentType });
    // The node is there from an earlier run, or the pod has gone meanwhile.
    if (answer.status >= 300 && ![404, 409].includes(answer.status)) throw new Error(messageOf(answer));
  }
}
