/**
 * Builds an OCI image layout in a tar archive, which `ctr image import`, `podman load`, `skopeo` and Docker
 * from version 25 on can read.
 */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { tar, type TarEntry } from './tar.ts';

export interface ImageOptions {
  /** The full name, registry/repository:tag. */
  readonly name: string;
  /** The name that Go uses, amd64 or arm64. */
  readonly architecture: string;
  readonly version: string;
  /** The configuration of the container (image-spec, config.md). */
  readonly config: Readonly<Record<string, unknown>>;
  /** From the lowest to the highest. `docker history` shows the notes. */
  readonly layers: readonly { readonly note: string; readonly entries: readonly TarEntry[] }[];
}

export interface Image {
  readonly archive: Buffer;
  /** As in `image@sha256:…`: of the manifest or, with several architectures, of their index. */
  readonly digest: string;
  /** The total size of all unpacked layers, over all architectures. */
  readonly unpackedBytes: number;
}

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

const EPOCH = '1970-01-01T00:00:00Z';

type Blobs = Map<string, Uint8Array>;

const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

function addBlob(blobs: Blobs, mediaType: string, data: Uint8Array): Descriptor {
  const digest = `sha256:${sha256(data)}`;
  blobs.set(digest, data);
  return { mediaType, digest, size: data.length };
}

/** Adds the layers, the configuration and the manifest of one architecture. */
function addManifest(blobs: Blobs, options: ImageOptions): { manifest: Descriptor; unpackedBytes: number } {
  const layers = options.layers.map(({ note, entries }) => {
    const plain = tar(entries);
    return {
      note,
      bytes: plain.length,
      diff: `sha256:${sha256(plain)}`,
      descriptor: addBlob(blobs, 'application/vnd.oci.image.layer.v1.tar+gzip', gzipSync(plain)),
    };
  });
  const config = addBlob(
    blobs,
    'application/vnd.oci.image.config.v1+json',
    json({
      created: EPOCH,
      architecture: options.architecture,
      os: 'linux',
      config: options.config,
      rootfs: { type: 'layers', diff_ids: layers.map((layer) => layer.diff) },
      history: layers.map((layer) => ({ created: EPOCH, created_by: layer.note })),
    }),
  );
  const manifest = addBlob(
    blobs,
    'application/vnd.oci.image.manifest.v1+json',
    json({
      schemaVersion: 2,
      mediaType: 'application/vnd.oci.image.manifest.v1+json',
      config,
      layers: layers.map((layer) => layer.descriptor),
      annotations: { 'org.opencontainers.image.version': options.version },
    }),
  );
  return { manifest, unpackedBytes: layers.reduce((sum, layer) => sum + layer.bytes, 0) };
}

const INDEX = 'application/vnd.oci.image.index.v1+json';
const indexOf = (manifests: readonly object[]): Buffer =>
  json({ schemaVersion: 2, mediaType: INDEX, manifests });

/**
 * Builds the image for one or several architectures. Equal options give equal bytes with the same version of
 * Node, whose zlib compresses the layers.
 */
export function buildImage(...options: readonly [ImageOptions, ...ImageOptions[]]): Image {
  const blobs: Blobs = new Map();
  const built = options.map((one) => {
    const { manifest, unpackedBytes } = addManifest(blobs, one);
    return {
      unpackedBytes,
      descriptor: { ...manifest, platform: { architecture: one.architecture, os: 'linux' } },
    };
  });
  const descriptors = built.map(({ descriptor }) => descriptor);
  const image = built.length === 1 ? descriptors[0]! : addBlob(blobs, INDEX, indexOf(descriptors));
  const [{ name }] = options;
  const annotations = { 'io.containerd.image.name': name, 'org.opencontainers.image.ref.name': name };
  const file = (path: string, data: Uint8Array): TarEntry => ({ path, kind: 'file', mode: 0o644, data });
  const archive = tar([
    file('oci-layout', json({ imageLayoutVersion: '1.0.0' })),
    file('index.json', indexOf([{ ...image, annotations }])),
    ...[...blobs]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([digest, data]) => file(`blobs/${digest.replace(':', '/')}`, data)),
  ]);
  return {
    archive,
    digest: image.digest,
    unpackedBytes: built.reduce((sum, { unpackedBytes }) => sum + unpackedBytes, 0),
  };
}

const sha256 = (data: Uint8Array): string => createHash('sha256').update(data).digest('hex');
