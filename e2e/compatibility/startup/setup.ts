/** A configuration that is given to etcd and to EdgeStore. */

export const RELEASES = ['3.4', '3.5', '3.6', '3.7'] as const;
export type Release = (typeof RELEASES)[number];

/**
 * In all texts, $C, $P, $M and $H are free ports. Clients connect to $C. The working directory has ca.crt,
 * and member.crt and member.key for 127.0.0.1.
 */
export interface Start {
  /** Separated by white space. */
  readonly flags?: string;
  /** NAME=VALUE, one a line. */
  readonly environment?: string;
  /** Saved as etcd.yaml. */
  readonly file?: string;
  readonly encoding?: 'utf16le';
}

export interface Setup extends Start {
  readonly name: string;
  /** Clients use TLS, with a certificate. */
  readonly tls?: true;
  /** That certificate is not among the permitted ones. */
  readonly rejectsClient?: true;
  /** An earlier start on the same data directory. */
  readonly before?: Start;
  /** The releases of etcd that it is written for. Default: all. */
  readonly releases?: readonly Release[];
  /** Both must refuse it, EdgeStore with this text. */
  readonly refused?: string;
  /** EdgeStore must log these warnings, and no others about the configuration. */
  readonly warnings?: readonly string[];
  /** EdgeStore differs on purpose. `row` is in the first column of docs/operations/starting-like-etcd.md. */
  readonly differs?:
    { readonly row: string; readonly refuses: string } | { readonly row: string; readonly etcdRefuses: true };
}

export const since = (first: Release): Release[] => RELEASES.filter((release) => release >= first);

export const URL_FLAGS = `--name=a --data-dir=data
  --listen-client-urls=http://127.0.0.1:$C --advertise-client-urls=http://127.0.0.1:$C
  --listen-peer-urls=http://127.0.0.1:$P --initial-advertise-peer-urls=http://127.0.0.1:$P`;

/** The same for a config file. etcd 3.4 has no gateway there unless it is told. */
export const URL_KEYS = `${URL_FLAGS.replace(/\s*--([\w-]+)=(\S+)/g, '$1: $2\n')}enable-grpc-gateway: true\n`;

export const FROM_FILE = '--config-file etcd.yaml';
