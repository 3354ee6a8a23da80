# Generated from charts/values/values.ts by npm run generate. Do not edit.

# Replaces the name of the chart in resource names.
nameOverride: ""

# Replaces the release and chart name in resource names.
fullnameOverride: ""

# Additional labels for all resources of the chart.
commonLabels: {}

# Container image of the operator. Also the default image of EdgeStore replicas.
image:
  # Image repository.
  repository: "edgestore.dev/edgestore"
  # Image tag. Defaults to the appVersion of the chart.
  tag: ""
  # Image digest (sha256:...). Takes precedence over the tag.
  digest: ""
  # Image pull policy.
  pullPolicy: "IfNotPresent"
  # Image pull secrets of the operator. For replicas, set spec.imagePullSecrets of the EdgeStore.
  pullSecrets: []

# User IDs of the pods of the operator and of EdgeStores. fixed: 65532. arbitrary: the platform
# chooses them. auto: arbitrary on OpenShift, fixed elsewhere.
userIds: "auto"

# CustomResourceDefinitions.
crds:
  # Install and upgrade the CRDs with the chart. Disable this if you install them separately.
  enabled: true
  # Keep the CRDs on `helm uninstall`. Deleting them also deletes all EdgeStores.
  keep: true

# The operator.
operator:
  # Number of operator pods. One is the leader, the others are on standby. EdgeStores serve without
  # them.
  replicas: 2
  # Namespaces to watch. The operator then gets a Role in each of them instead of a ClusterRole.
  # Defaults to all namespaces.
  namespaces: []
  # Image of the replicas of EdgeStores without spec.image. Defaults to `image`.
  replicaImage: ""
  # DNS domain of the cluster.
  clusterDomain: "cluster.local"
  # Number of EdgeStores to reconcile concurrently.
  workers: 4
  # Log level.
  logLevel: "info"
  # Times of the Lease. Raise them if the operator restarts because its node or the apiserver is
  # slow.
  leaderElection:
    # Time after which a standby takes over a Lease that has not been renewed.
    leaseDurationSeconds: 15
    # Time after which the leader exits if it cannot renew the Lease. Less than the lease duration.
    renewDeadlineSeconds: 10
    # Time between attempts to acquire or renew the Lease.
    retryPeriodSeconds: 2
  # Additional flags. See `edgestore-operator --help`.
  extraArgs: []
  # Additional environment variables, as in a container spec.
  extraEnv: []
  # Resource requests and limits.
  resources: {"requests":{"cpu":"50m","memory":"128Mi"},"limits":{"memory":"384Mi"}}
  # Additional labels for the pods.
  podLabels: {}
  # Additional annotations for the pods.
  podAnnotations: {}
  # PriorityClass of the pods.
  priorityClassName: ""
  # Node selector of the pods.
  nodeSelector: {}
  # Tolerations of the pods.
  tolerations: []
  # Affinity of the pods. By default, they prefer different nodes.
  affinity: {}
  # Topology spread constraints. One without labelSelector applies to the pods of the operator.
  topologySpreadConstraints: []
  # PodDisruptionBudget of the operator.
  podDisruptionBudget:
    # Create a PodDisruptionBudget if there are at least two operator pods.
    enabled: true

# ServiceAccount of the operator.
serviceAccount:
  # Create the ServiceAccount.
  create: true
  # Name of the ServiceAccount. Derived from the release name by default.
  name: ""
  # Annotations for the ServiceAccount.
  annotations: {}

# Role-based access control.
rbac:
  # Create the roles of the operator and their bindings.
  create: true
  # Add permissions for EdgeStores to the ClusterRoles view, edit and admin.
  aggregate: true

# Monitoring of everything, with the Prometheus Operator and Grafana.
monitoring:
  # Scrape the replicas of all EdgeStores and the operator, and install the alerts and the
  # dashboards.
  enabled: false
  # How often Prometheus scrapes each replica.
  interval: "30s"
  # Additional labels for the monitors and the PrometheusRule. Prometheus may select them by these.
  labels: {}

# Metrics of the operator. For those of the replicas, set `monitoring.enabled`.
metrics:
  # Port for metrics and probes.
  port: 8080
  # Service for the metrics port.
  service:
    # Create the Service.
    enabled: false
    # Annotations for the Service.
    annotations: {}
  # ServiceMonitor for the Prometheus Operator. Requires metrics.service.
  serviceMonitor:
    # Create the ServiceMonitor.
    enabled: false
    # How often Prometheus scrapes the operator.
    interval: "30s"
    # Additional labels. Prometheus may select monitors by them.
    labels: {}
  # PodMonitor for the Prometheus Operator, as an alternative to the ServiceMonitor.
  podMonitor:
    # Create the PodMonitor of the operator, also without `monitoring.enabled`.
    enabled: false
    # How often Prometheus scrapes the operator.
    interval: "30s"
    # Additional labels. Prometheus may select monitors by them.
    labels: {}

# Alerts, as a PrometheusRule for the Prometheus Operator.
prometheusRule:
  # Create the PrometheusRule, also without `monitoring.enabled`.
  enabled: false
  # Additional labels. Prometheus may select rules by them.
  labels: {}
  # URL of the runbooks, for the annotation `runbook_url` of the alerts: URL/ALERT.md. Change it if
  # you publish docs/runbooks yourself, for example for clusters without access to the internet.
  runbookUrl: "https://edgestore.dev/docs/runbooks"
  # Names of alerts to omit.
  disabled: []

# Grafana dashboards, as ConfigMaps for the dashboard sidecar of Grafana.
dashboards:
  # Create the ConfigMaps, also without `monitoring.enabled`.
  enabled: false
  # Labels by which the sidecar finds the ConfigMaps.
  labels: {"grafana_dashboard":"1"}
  # Annotations for the ConfigMaps, for example `grafana_folder`.
  annotations: {}
  # Namespace of the ConfigMaps. Defaults to the namespace of the release.
  namespace: ""

# NetworkPolicy of the operator.
networkPolicy:
  # Restrict ingress to the metrics port, and egress to DNS, the apiserver and EdgeStore replicas.
  enabled: false
  # Ports of the apiserver.
  apiserverPorts: [443,6443]
  # Sources that may read the metrics, as in the field `from` of a NetworkPolicy. Defaults to all.
  metricsFrom: []

# `helm test`: creates an EdgeStore, writes to each replica, and reads from all others.
test:
  # Number of replicas of the EdgeStore.
  replicas: 2
  # Client endpoints of an existing EdgeStore to test instead of a new one.
  endpoints: []
  # Secret with ca.crt, tls.crt and tls.key for `test.endpoints`, in the namespace of the test.
  # Without it, the test uses plain HTTP.
  tlsSecretName: ""
  # Storage class of the volumes. Defaults to the cluster's default storage class.
  storageClassName: ""
  # Size of each volume.
  size: "128Mi"
  # Time limit for the EdgeStore to start and to converge, in seconds.
  timeoutSeconds: 240
