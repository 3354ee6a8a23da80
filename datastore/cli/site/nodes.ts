/** Whether the pods of a dead machine could move to another machine's node. */

/** Kubernetes then removes the node's pods without waiting for its kubelet, and detaches their volumes. */
export const OUT_OF_SERVICE = {
  key: 'node.kubernetes.io/out-of-service',
  value: 'nodeshutdown',
  effect: 'NoExecute',
};

export interface KubeNode {
  readonly spec: { readonly taints?: readonly { readonly key: string }[]; readonly unschedulable?: boolean };
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] };
}

export const pathOfNode = (name: string): string => `/api/v1/nodes/${encodeURIComponent(name)}`;

/**
 * @param isCell a cell usually has further nodes, so only the taint of `site failover` counts there
 * @returns null if the node takes pods
 */
export function problemOfNode(name: string, { spec, status }: KubeNode, isCell: boolean): string | null {
  if (spec.taints?.some(({ key }) => key === OUT_OF_SERVICE.key))
    return `The node ${name} is out of service. Run "kubectl taint nodes ${name} ${OUT_OF_SERVICE.key}-".`;
  if (isCell) return null;
  if (spec.unschedulable === true) return `The node ${name} is cordoned.`;
  return status.conditions?.some((one) => one.type === 'Ready' && one.status === 'True')
    ? null
    : `The node ${name} is not ready. Check its kubelet and its network plugin.`;
}
