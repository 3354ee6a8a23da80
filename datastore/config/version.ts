/** The version of EdgeStore, the same as in package.json. */
export const EDGESTORE_VERSION = '0.9.0';

/** The release of etcd whose API is implemented. kube-apiserver reads it from Status and /version. */
export const ETCD_API_LEVEL = '3.7.3';

/** The output of `--version`. Its first line is that of etcd, for scripts that parse it. */
export function versionText(node: string, platform: string): string {
  return [
    `etcd Version: ${ETCD_API_LEVEL}`,
    `EdgeStore Version: ${EDGESTORE_VERSION}`,
    `Node Version: ${node}`,
    `OS/Arch: ${platform}`,
  ].join('\n');
}
