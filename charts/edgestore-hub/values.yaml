# Generated from charts/values/hub.ts by npm run generate. Do not edit.

# Container image of the gateways and of the store.
image:
  # Image repository.
  repository: "edgestore.dev/edgestore"
  # Image tag. Defaults to the appVersion of the chart.
  tag: ""
  # Image digest (sha256:...). Takes precedence over the tag.
  digest: ""
  # Image pull policy.
  pullPolicy: "IfNotPresent"
  # Image pull secrets of all pods.
  pullSecrets: []

# fixed: 65532. arbitrary: the platform chooses. auto: arbitrary on OpenShift, else fixed.
userIds: "auto"

# Node selector of all pods.
nodeSelector: {}

# Tolerations of all pods.
tolerations: []

# The gateways, to which sites connect.
gateway:
  # Number of gateways.
  replicas: 2
  # A load balancer must pass TCP through, and keep idle connections for five minutes.
  service:
    # Type of the Service.
    type: "LoadBalancer"
    # Its port.
    port: 2390
    # Its annotations.
    annotations: {}
  # Further resources that do not cross, such as secrets.
  localResources: []
  # Keep commands in the context `fleet` off the sites' objects, and let deletions of their data
  # need confirmation. Recommended; it is off only because it refuses commands that 0.6.0 accepts.
  protectSites: false
  # Requests and limits of each pod.
  resources: {"requests":{"cpu":"100m","memory":"256Mi"}}
  # Additional flags.
  extraArgs: []

# The kube-apiserver that shows and edits the objects of all sites.
apiserver:
  # No site may run a newer Kubernetes.
  image: "registry.k8s.io/kube-apiserver:v1.36.3"
  # Number of apiservers.
  replicas: 1
  # For kubectl.
  service:
    # Type of the Service.
    type: "ClusterIP"
    # Its port.
    port: 443
    # Its annotations.
    annotations: {}
  # Further DNS names and IP addresses for its certificate. The kubeconfig uses the first.
  hosts: []
  # A Secret with tls.crt, tls.key, ca.crt (the CA of the users) and sa.key (which signs tokens). By
  # default the chart makes these and a kubeconfig, and keeps them in upgrades. Tools that use `helm
  # template`, such as Argo CD, would make new ones each time, and need this.
  secretName: ""
  # Pass `kubectl logs` on to the sites that allow it. This adds a gateway to each of its pods.
  logs: false
  # Requests and limits of each pod.
  resources: {"requests":{"cpu":"100m","memory":"1Gi"}}
  # Additional flags.
  extraArgs: []

# The default store: an EdgeStore, which needs the operator.
store:
  # Run three replicas as a quorum group, in place of one replica. Recommended; it is off only so
  # that an upgrade adds no pods and volumes to an existing hub.
  quorum: false
  # Go on with the volume that an uninstalled hub of the same name has left.
  adoptVolumes: false
  # Further fields of its spec, such as backup and resources.
  spec: {"storage":{"size":"8Gi"}}

# An etcd in place of that store. No other apiserver may keep its objects there.
etcd:
  # Its client URLs.
  endpoints: []
  # For https: a Secret with ca.crt, tls.crt and tls.key.
  secretName: ""

# Scraping of the gateways by the Prometheus Operator.
podMonitor:
  # Create a PodMonitor.
  enabled: false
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

# The dashboard of the fleet, for the sidecar of Grafana.
dashboards:
  # Create a ConfigMap with it.
  enabled: false
  # The labels by which the sidecar finds it.
  labels: {"grafana_dashboard":"1"}
