/** What the pods of a store get for `spec.fleet`. */
import type { V1EnvVar, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { Plain } from '../plain.ts';
import type { EdgeStore } from '../resource/edgestore.ts';

const TOKEN_DIR = '/etc/edgestore/fleet';
const KUBECONFIG_DIR = '/etc/edgestore/fleet-apiserver';

interface FleetParts {
  readonly env: Plain<V1EnvVar>[];
  readonly mounts: Plain<V1VolumeMount>[];
  readonly volumes: Plain<V1Volume>[];
}

export function fleetParts({ fleet }: EdgeStore['spec']): FleetParts {
  if (fleet === undefined) return { env: [], mounts: [], volumes: [] };
  const { hub, site, tokenSecretName, apiserver } = fleet;
  const variables = {
    HUB: hub,
    TOKEN_FILE: `${TOKEN_DIR}/token`,
    SITE: site,
    KUBECONFIG: apiserver && `${KUBECONFIG_DIR}/kubeconfig`,
    LOGS: apiserver?.logs,
    SEND_ENCRYPTED: apiserver?.sendEncrypted,
  };
  const secrets = [{ name: 'fleet-token', mountPath: TOKEN_DIR, secretName: tokenSecretName }];
  if (apiserver !== undefined)
    secrets.push({
      name: 'fleet-kubeconfig',
      mountPath: KUBECONFIG_DIR,
      secretName: apiserver.kubeconfigSecretName,
    });
  return {
    env: Object.entries(variables).flatMap(([name, value]) =>
      value ? [{ name: `EDGESTORE_FLEET_${name}`, value: String(value) }] : [],
    ),
    mounts: secrets.map(({ name, mountPath }) => ({ name, mountPath, readOnly: true })),
    // Optional, because the replicas must serve before either can exist.
    volumes: secrets.map(({ name, secretName }) => ({
      name,
      secret: { secretName, defaultMode: 0o440, optional: true },
    })),
  };
}
