/** The values of the chart of a hub. Its values.yaml and values.schema.json are generated from them. */
import { GATEWAY_PORT } from '../../datastore/config/fleet-options.ts';
import {
  choice,
  count,
  flag,
  group,
  kubernetes,
  list,
  text,
  texts,
  type ValueGroup,
  type ValueLeaf,
} from './value.ts';
import { values } from './values.ts';

const service = (help: string, type: string, port: number): ValueGroup =>
  group(help, {
    type: choice('Type of the Service.', ['ClusterIP', 'NodePort', 'LoadBalancer'], type),
    port: count('Its port.', port, 1, 65_535),
    annotations: texts('Its annotations.'),
  });
const resources = (memory: string): ValueLeaf =>
  kubernetes('Requests and limits of each pod.', { requests: { cpu: '100m', memory } });
const extraArgs = list('Additional flags.', { type: 'string' });
const secretName = { pattern: '^$|^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$' };
const image = values.fields['image'] as ValueGroup;

export const hubValues = group('', {
  image: group('Container image of the gateways and of the store.', {
    ...image.fields,
    pullSecrets: { ...image.fields['pullSecrets']!, help: 'Image pull secrets of all pods.' },
  }),
  userIds: {
    ...values.fields['userIds']!,
    help: 'fixed: 65532. arbitrary: the platform chooses. auto: arbitrary on OpenShift, else fixed.',
  },
  nodeSelector: texts('Node selector of all pods.'),
  tolerations: kubernetes('Tolerations of all pods.', []),

  gateway: group('The gateways, to which sites connect.', {
    replicas: count('Number of gateways.', 2, 0),
    service: service(
      'A load balancer must pass TCP through, and keep idle connections for five minutes.',
      'LoadBalancer',
      GATEWAY_PORT,
    ),
    localResources: list('Further resources that do not cross, such as secrets.', { type: 'string' }),
    protectSites: flag(
      "Keep commands in the context `fleet` off the sites' objects, and let deletions of their data need " +
        'confirmation. Recommended; it is off only because it refuses commands that 0.6.0 accepts.',
      false,
    ),
    resources: resources('256Mi'),
    extraArgs,
  }),

  apiserver: group('The kube-apiserver that shows and edits the objects of all sites.', {
    image: text('No site may run a newer Kubernetes.', 'registry.k8s.io/kube-apiserver:v1.36.3'),
    replicas: count('Number of apiservers.', 1, 0),
    service: service('For kubectl.', 'ClusterIP', 443),
    hosts: list('Further DNS names and IP addresses for its certificate. The kubeconfig uses the first.', {
      type: 'string',
      pattern: '^[A-Za-z0-9:][-A-Za-z0-9.:]*$',
    }),
    secretName: text(
      'A Secret with tls.crt, tls.key, ca.crt (the CA of the users) and sa.key (which signs ' +
        'tokens). By default the chart makes these and a kubeconfig, and keeps them in upgrades. ' +
        'Tools that use `helm template`, such as Argo CD, would make new ones each time, and need this.',
      '',
      secretName,
    ),
    logs: flag(
      'Pass `kubectl logs` on to the sites that allow it. This adds a gateway to each of its pods.',
      false,
    ),
    resources: resources('1Gi'),
    extraArgs,
  }),

  store: group('The default store: an EdgeStore, which needs the operator.', {
    quorum: flag(
      'Run three replicas as a quorum group, in place of one replica. Recommended; it is off only so that ' +
        'an upgrade adds no pods and volumes to an existing hub.',
      false,
    ),
    adoptVolumes: flag('Go on with the volume that an uninstalled hub of the same name has left.', false),
    spec: kubernetes('Further fields of its spec, such as backup and resources.', {
      storage: { size: '8Gi' },
    }),
  }),
  etcd: group('An etcd in place of that store. No other apiserver may keep its objects there.', {
    endpoints: list('Its client URLs.', { type: 'string', pattern: '^https?://[^\\s/,]+$' }),
    secretName: text('For https: a Secret with ca.crt, tls.crt and tls.key.', '', secretName),
  }),

  podMonitor: group('Scraping of the gateways by the Prometheus Operator.', {
    enabled: flag('Create a PodMonitor.', false),
    labels: texts('Additional labels. Prometheus may select monitors by them.'),
  }),
  prometheusRule: values.fields['prometheusRule']!,
  dashboards: group('The dashboard of the fleet, for the sidecar of Grafana.', {
    enabled: flag('Create a ConfigMap with it.', false),
    labels: texts('The labels by which the sidecar finds it.', { grafana_dashboard: '1' }),
  }),
});
