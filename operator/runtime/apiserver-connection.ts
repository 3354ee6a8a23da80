/** The address of an apiserver, and the credentials for it. */
import type { Agent } from 'node:http';
import type { KubeObject } from './objects.ts';

export type CredentialHeaders = Readonly<Record<string, string | string[]>>;

export type QueryParameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** The object of an ERROR is a metav1.Status, and that of a BOOKMARK has only a resourceVersion. */
export type WatchEventType = 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';

export interface WatchRequest {
  readonly path: string;
  readonly query: QueryParameters;
  /** The watch fails if it delivers nothing for this time. */
  readonly silenceMs: number;
  readonly signal: AbortSignal;
  /** If it throws, the watch fails with that error, and delivers no further event. */
  readonly onEvent: (type: WatchEventType, object: KubeObject) => void;
}

export interface ApiserverConnection {
  readonly server: string;
  readonly agent: Agent;
  /** To be called before each request, since credentials expire. */
  headers(): Promise<CredentialHeaders>;
  /**
   * Resolves when the server ends the watch.
   * @param onOpen is called when the server has accepted the watch
   * @throws ApiError, or a network error
   */
  watch(request: WatchRequest, userAgent: string, onOpen: () => void): Promise<void>;
  /** The namespace of the pod, or of the kubeconfig's context. */
  readonly namespace: string | undefined;
  /** The service account of the pod. */
  readonly account?: ServiceAccount | undefined;
}

export interface ServiceAccount {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}
