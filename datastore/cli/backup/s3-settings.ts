/**
 * Profile, region, keys and CA as the AWS CLI resolves them. The SDK alone ignores AWS_DEFAULT_REGION and
 * AWS_CA_BUNDLE, prefers AWS_PROFILE to keys in the environment, and asks EC2's metadata for a region.
 */
import { readFile } from 'node:fs/promises';
import { getCACertificates } from 'node:tls';
import type { S3ClientConfig } from '@aws-sdk/client-s3';
import { loadConfig } from '@smithy/core/config';
import { ConfigError } from '../../config/errors.ts';

export interface S3Settings extends Pick<S3ClientConfig, 'profile' | 'region' | 'credentials'> {
  /** The trusted certificates, if they are not those of Node. */
  readonly ca?: string[];
}

async function trusting(bundle: string): Promise<string[]> {
  try {
    return [...getCACertificates(), await readFile(bundle, 'utf8')];
  } catch (error) {
    throw new ConfigError(`cannot read the CA bundle for S3: ${(error as Error).message}`);
  }
}

/** The SDK finds the endpoint and all other credentials by itself. @throws ConfigError */
export async function s3Settings(
  environment: Readonly<Record<string, string | undefined>>,
): Promise<S3Settings> {
  const variable = (...names: string[]): string | undefined =>
    names.map((name) => environment[name]).find(Boolean);
  const name = variable('AWS_PROFILE', 'AWS_DEFAULT_PROFILE');
  const profile = name === undefined ? {} : { profile: name };
  const setting = (key: string, ...variables: string[]): Promise<string> =>
    loadConfig(
      {
        environmentVariableSelector: () => variable(...variables),
        configFileSelector: (section) => section[key],
        default: '',
      },
      { ...profile, preferredFile: 'credentials' },
    )();
  const bundle = await setting('ca_bundle', 'AWS_CA_BUNDLE');
  const [accessKeyId, secretAccessKey] = [variable('AWS_ACCESS_KEY_ID'), variable('AWS_SECRET_ACCESS_KEY')];
  const sessionToken = variable('AWS_SESSION_TOKEN');
  return {
    ...profile,
    region: (await setting('region', 'AWS_REGION', 'AWS_DEFAULT_REGION')) || 'us-east-1',
    ...(bundle === '' ? {} : { ca: await trusting(bundle) }),
    ...(accessKeyId === undefined || secretAccessKey === undefined
      ? {}
      : { credentials: { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) } }),
  };
}
