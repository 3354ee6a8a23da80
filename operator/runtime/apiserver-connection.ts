/** The address of an apiserver, and the credentials for it. */
import type { Agent } from 'node:http';

export type CredentialHeaders = Readonly<Record<string, string | string[]>>;

export interface ApiserverConnection {
  readonly server: string;
  readonly agent: Agent;
  /** To be called before each request, since credentials expire. */
  headers(): Promise<CredentialHeaders>;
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

export const AGENT_OPTIONS = { keepAlive: true, keepAliveMsecs: 15_000, scheduling: 'fifo' } as const;
