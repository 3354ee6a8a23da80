/** What the pods of a store get for `spec.witness`. */
import type { V1EnvVar, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { Plain } from '../plain.ts';
import type { EdgeStoreSpec } from '../resource/spec.ts';
import { hashOf } from '../runtime/apply.ts';

/** Shows whether an update changes the witness of a pod. The operator's cache of pods has no annotations. */
export const WITNESS_LABEL = 'edgestore.dev/witness';

export const witnessHash = ({ witness, fleet }: EdgeStoreSpec): string | undefined =>
  witness && hashOf(witness.hub === true ? { fleet } : witness);

interface WitnessParts {
  /** Not variables: an image without witnesses must refuse to start, not run without failover. */
  readonly args: string[];
  readonly env: Plain<V1EnvVar>[];
  readonly mounts: Plain<V1VolumeMount>[];
  readonly volumes: Plain<V1Volume>[];
}

const dirOf = (volume: string): string => `/etc/edgestore/${volume}`;

export function witnessParts({ witness }: EdgeStoreSpec): WitnessParts {
  if (witness === undefined) return { args: [], env: [], mounts: [], volumes: [] };
  const { endpoints, key, caSecretName, certificateSecretName, userSecretName } = witness;
  /** @param files the key of the Secret for each flag */
  const secret = (name: string, secretName: string | undefined, files: Record<string, string>) =>
    secretName === undefined ? [] : [{ name, secretName, files: Object.entries(files) }];
  const secrets = [
    ...secret('witness-ca', caSecretName, { cacert: 'ca.crt' }),
    ...secret('witness-tls', certificateSecretName, { cert: 'tls.crt', 'cert-key': 'tls.key' }),
    ...secret('witness-user', userSecretName, { 'password-file': 'password' }),
  ];
  return {
    args: [
      `--witness=${endpoints?.join(',') ?? 'hub'}`,
      ...(key === undefined ? [] : [`--witness-key=${key}`]),
      ...secrets.flatMap(({ name, files }) =>
        files.map(([flag, file]) => `--witness-${flag}=${dirOf(name)}/${file}`),
      ),
    ],
    env:
      userSecretName === undefined
        ? []
        : [
            {
              name: 'EDGESTORE_WITNESS_USER',
              valueFrom: { secretKeyRef: { name: userSecretName, key: 'username' } },
            },
          ],
    mounts: secrets.map(({ name }) => ({ name, mountPath: dirOf(name), readOnly: true })),
    // Only these keys: the Secret of a CA may have its private key, too.
    volumes: secrets.map(({ name, secretName, files }) => ({
      name,
      secret: { secretName, defaultMode: 0o440, items: files.map(([, file]) => ({ key: file, path: file })) },
    })),
  };
}
