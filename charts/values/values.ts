/**
 * The values of the chart. values.yaml, values.schema.json and the chart's README are generated from them.
 * After `helm upgrade --reuse-values`, a new value is missing: its template must repeat the default.
 */
import { RUNBOOKS } from '../monitoring/alerts.ts';
import { choice, count, flag, group, kubernetes, list, text, texts } from './value.ts';

const namespaceName = { pattern: '^[a-z0-9]([-a-z0-9]*[a-z0-9])?$', maxLength: 63 };
const duration = { pattern: '^([0-9]+(ms|s|m|h|d))+$' };
const monitorLabels = texts('Additional labels. Prometheus may select monitors by them.');
const scrapeInterval = text('How often Prometheus scrapes the operator.', '30s', duration);

export const values = group('', {
  nameOverride: text('Replaces the name of the chart in resource names.'),
  fullnameOverride: text('Replaces the release and chart name in resource names.'),
  commonLabels: texts('Additional labels for all resources of the chart.'),

  image: group('Container image of the operator. Also the default image of EdgeStore replicas.', {
    repository: text('Image repository.', 'edgestore.dev/edgestore', { minLength: 1 }),
    tag: text('Image tag. Defaults to the appVersion of the chart.'),
    digest: text('Image digest (sha256:...). Takes precedence over the tag.', '', {
      pattern: '^$|^sha256:[0-9a-f]{64}$',
    }),
    pullPolicy: choice('Image pull policy.', ['Always', 'IfNotPresent', 'Never'], 'IfNotPresent'),
    pullSecrets: list(
      'Image pull secrets of the operator. For replicas, set spec.imagePullSecrets of the EdgeStore.',
      {
        type: 'object',
        required: ['name'],
        additionalProperties: false,
        properties: { name: { type: 'string', minLength: 1 } },
      },
    ),
  }),

  userIds: choice(
    'User IDs of the pods of the operator and of EdgeStores. fixed: 65532. arbitrary: the platform chooses ' +
      'them. auto: arbitrary on OpenShift, fixed elsewhere.',
    ['auto', 'fixed', 'arbitrary'],
    'auto',
  ),

  crds: group('CustomResourceDefinitions.', {
    enabled: flag(
      'Install and upgrade the CRDs with the chart. Disable this if you install them separately.',
      true,
    ),
    keep: flag('Keep the CRDs on `helm uninstall`. Deleting them also deletes all EdgeStores.', true),
  }),

  operator: group('The operator.', {
    replicas: count(
      'Number of operator pods. One is the leader, the others are on standby. EdgeStores serve without them.',
      2,
      0,
    ),
    namespaces: list(
      'Namespaces to watch. The operator then gets a Role in each of them instead of a ClusterRole. ' +
        'Defaults to all namespaces.',
      { type: 'string', ...namespaceName },
    ),
    replicaImage: text('Image of the replicas of EdgeStores without spec.image. Defaults to `image`.'),
    clusterDomain: text('DNS domain of the cluster.', 'cluster.local', { minLength: 1 }),
    workers: count('Number of EdgeStores to reconcile concurrently.', 4, 1),
    logLevel: choice('Log level.', ['debug', 'info', 'warn', 'error'], 'info'),
    leaderElection: group(
      'Times of the Lease. Raise them if the operator restarts because its node or the apiserver is slow.',
      {
        leaseDurationSeconds: count(
          'Time after which a standby takes over a Lease that has not been renewed.',
          15,
          3,
          86_400,
        ),
        renewDeadlineSeconds: count(
          'Time after which the leader exits if it cannot renew the Lease. Less than the lease duration.',
          10,
          2,
        ),
        retryPeriodSeconds: count('Time between attempts to acquire or renew the Lease.', 2, 1),
      },
    ),
    extraArgs: list('Additional flags. See `edgestore-operator --help`.', {
      type: 'string',
      pattern: '^--[a-z]',
    }),
    extraEnv: list('Additional environment variables, as in a container spec.', {
      type: 'object',
      required: ['name'],
    }),
    resources: kubernetes('Resource requests and limits.', {
      requests: { cpu: '50m', memory: '128Mi' },
      limits: { memory: '384Mi' },
    }),
    podLabels: texts('Additional labels for the pods.'),
    podAnnotations: texts('Additional annotations for the pods.'),
    priorityClassName: text('PriorityClass of the pods.'),
    nodeSelector: texts('Node selector of the pods.'),
    tolerations: kubernetes('Tolerations of the pods.', []),
    affinity: kubernetes('Affinity of the pods. By default, they prefer different nodes.'),
    topologySpreadConstraints: kubernetes(
      'Topology spread constraints. One without labelSelector applies to the pods of the operator.',
      [],
    ),
    podDisruptionBudget: group('PodDisruptionBudget of the operator.', {
      enabled: flag('Create a PodDisruptionBudget if there are at least two operator pods.', true),
    }),
  }),

  serviceAccount: group('ServiceAccount of the operator.', {
    create: flag('Create the ServiceAccount.', true),
    name: text('Name of the ServiceAccount. Derived from the release name by default.'),
    annotations: texts('Annotations for the ServiceAccount.'),
  }),

  rbac: group('Role-based access control.', {
    create: flag('Create the roles of the operator and their bindings.', true),
    aggregate: flag('Add permissions for EdgeStores to the ClusterRoles view, edit and admin.', true),
  }),

  monitoring: group('Monitoring of everything, with the Prometheus Operator and Grafana.', {
    enabled: flag(
      'Scrape the replicas of all EdgeStores and the operator, and install the alerts and the dashboards.',
      false,
    ),
    interval: text('How often Prometheus scrapes each replica.', '30s', duration),
    labels: texts(
      'Additional labels for the monitors and the PrometheusRule. Prometheus may select them by these.',
    ),
  }),

  metrics: group('Metrics of the operator. For those of the replicas, set `monitoring.enabled`.', {
    port: count('Port for metrics and probes.', 8080, 1, 65_535),
    service: group('Service for the metrics port.', {
      enabled: flag('Create the Service.', false),
      annotations: texts('Annotations for the Service.'),
    }),
    serviceMonitor: group('ServiceMonitor for the Prometheus Operator. Requires metrics.service.', {
      enabled: flag('Create the ServiceMonitor.', false),
      interval: scrapeInterval,
      labels: monitorLabels,
    }),
    podMonitor: group('PodMonitor for the Prometheus Operator, as an alternative to the ServiceMonitor.', {
      enabled: flag('Create the PodMonitor of the operator, also without `monitoring.enabled`.', false),
      interval: scrapeInterval,
      labels: monitorLabels,
    }),
  }),

  prometheusRule: group('Alerts, as a PrometheusRule for the Prometheus Operator.', {
    enabled: flag('Create the PrometheusRule, also without `monitoring.enabled`.', false),
    labels: texts('Additional labels. Prometheus may select rules by them.'),
    runbookUrl: text(
      'URL of the runbooks, for the annotation `runbook_url` of the alerts: URL/ALERT.md. Change it if you ' +
        'publish docs/runbooks yourself, for example for clusters without access to the internet.',
      RUNBOOKS,
      { pattern: '^(https?://.*)?$' },
    ),
    disabled: list('Names of alerts to omit.', { type: 'string' }),
  }),

  dashboards: group('Grafana dashboards, as ConfigMaps for the dashboard sidecar of Grafana.', {
    enabled: flag('Create the ConfigMaps, also without `monitoring.enabled`.', false),
    labels: texts('Labels by which the sidecar finds the ConfigMaps.', { grafana_dashboard: '1' }),
    annotations: texts('Annotations for the ConfigMaps, for example `grafana_folder`.'),
    namespace: text('Namespace of the ConfigMaps. Defaults to the namespace of the release.'),
  }),

  networkPolicy: group('NetworkPolicy of the operator.', {
    enabled: flag(
      'Restrict ingress to the metrics port, and egress to DNS, the apiserver and EdgeStore replicas.',
      false,
    ),
    apiserverPorts: list(
      'Ports of the apiserver.',
      { type: 'integer', minimum: 1, maximum: 65_535 },
      [443, 6443],
    ),
    metricsFrom: kubernetes(
      'Sources that may read the metrics, as in the field `from` of a NetworkPolicy. Defaults to all.',
      [],
    ),
  }),

  test: group('`helm test`: creates an EdgeStore, writes to each replica, and reads from all others.', {
    replicas: count('Number of replicas of the EdgeStore.', 2, 1, 7),
    endpoints: list('Client endpoints of an existing EdgeStore to test instead of a new one.', {
      type: 'string',
      minLength: 1,
    }),
    tlsSecretName: text(
      'Secret with ca.crt, tls.crt and tls.key for `test.endpoints`, in the namespace of the test. ' +
        'Without it, the test uses plain HTTP.',
    ),
    storageClassName: text("Storage class of the volumes. Defaults to the cluster's default storage class."),
    size: text('Size of each volume.', '128Mi', { minLength: 1 }),
    timeoutSeconds: count('Time limit for the EdgeStore to start and to converge, in seconds.', 240, 10),
  }),
});
