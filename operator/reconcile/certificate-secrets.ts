/**
 * Checks the certificate Secrets that the operator does not create itself: those named in the spec, and those
 * of cert-manager. Pods do not start until these Secrets exist, and only the Events of the pods would say so.
 */
import type { V1Secret } from '@kubernetes/client-node';
import type { Clock } from '../../datastore/host/host.ts';
import { expiryMs } from '../certificates/issue.ts';
import { secretText } from '../certificates/tls-secrets.ts';
import { kinds } from '../desired/kinds.ts';
import { mountedSecretName, type TlsPort } from '../desired/names.ts';
import type { EdgeStore } from '../resource/edgestore.ts';
import { isNotFound, type KubeClient } from '../runtime/client.ts';
import { pathOf, type KubeObject, type Resource } from '../runtime/objects.ts';
import type { Plain } from '../plain.ts';
import type { Problem } from '../scale/plan.ts';

/** A complete Secret is checked again after this time. */
const RECHECK_MS = 60_000;
const KEYS = ['tls.crt', 'tls.key', 'ca.crt'] as const;

interface CompleteSecret {
  readonly atMs: number;
  readonly expiryMs: number | null;
  readonly ca: string;
}

export interface CertificateSecretChecker {
  /** Returns a problem for each missing or incomplete Secret. @throws ApiError */
  check(store: EdgeStore): Promise<Problem[]>;
  /** When the certificate of a port expires, if `check` has read it; otherwise null. */
  expiryMs(store: EdgeStore, port: TlsPort): number | null;
  /** `ca.crt` of a port, if `check` has read it; otherwise ''. */
  caOf(store: EdgeStore, port: TlsPort): string;
  /** To be called with the key of a deleted EdgeStore. */
  forget(key: string): void;
}

export function certificateSecretChecker(client: KubeClient, clock: Clock): CertificateSecretChecker {
  /** When each Secret was last complete: by key of the EdgeStore and name of the Secret. */
  const completeAt = new Map<string, Map<string, CompleteSecret>>();
  const known = (store: EdgeStore, port: TlsPort): CompleteSecret | undefined =>
    completeAt
      .get(`${store.metadata.namespace}/${store.metadata.name}`)
      ?.get(mountedSecretName(store, port) ?? '');
  const get = async (resource: Resource, namespace: string, name: string): Promise<KubeObject | null> => {
    try {
      return await client.call({ method: 'GET', path: pathOf(resource, namespace, name) });
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  };

  const certManagerMessage = async (namespace: string, name: string): Promise<string> => {
    const certificate = await get(kinds.certificate, namespace, name);
    const ready = (
      certificate?.['status'] as
        { conditions?: readonly { type: string; status: string; message?: string }[] } | undefined
    )?.conditions?.find(({ type }) => type === 'Ready');
    return ready?.message === undefined
      ? `cert-manager has not processed Certificate ${name} yet`
      : `cert-manager reports for Certificate ${name}: ${ready.message}`;
  };

  return {
    async check(store) {
      const {
        spec: { tls },
        metadata: { namespace, name },
      } = store;
      const problems: Problem[] = [];
      const complete = completeAt.get(`${namespace}/${name}`) ?? new Map();
      completeAt.set(`${namespace}/${name}`, complete);
      for (const port of ['client', 'peer'] as const) {
        const { source } = tls[port];
        const secretName = mountedSecretName(store, port);
        if (secretName === null || source === 'SelfSigned') continue;
        if (clock.monotonicMs() - (complete.get(secretName)?.atMs ?? -Infinity) < RECHECK_MS) continue;
        const secret = await get(kinds.secret, namespace, secretName);
        const data = (secret as Plain<V1Secret> | undefined)?.data ?? {};
        const missing = KEYS.filter((key) => (data[key] ?? '') === '');
        if (missing.length === 0) {
          complete.set(secretName, {
            atMs: clock.monotonicMs(),
            expiryMs: expiryMs(secretText(secret ?? undefined, 'tls.crt')),
            ca: secretText(secret ?? undefined, 'ca.crt'),
          });
          continue;
        }
        complete.delete(secretName);
        const found =
          secret === null
            ? `Secret ${secretName} does not exist`
            : `Secret ${secretName} has no ${missing.join(', ')}`;
        const cause = source === 'CertManager' ? `; ${await certManagerMessage(namespace, secretName)}` : '';
        problems.push({
          reason: 'CertificateMissing',
          message: `waiting for the certificate of the ${port} port: ${found}${cause}`,
        });
      }
      return problems;
    },
    expiryMs: (store, port) => known(store, port)?.expiryMs ?? null,
    caOf: (store, port) => known(store, port)?.ca ?? '',
    forget: (key) => void completeAt.delete(key),
  };
}
