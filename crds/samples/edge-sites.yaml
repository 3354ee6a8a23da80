# One replica at each of four sites, which are zones of the cluster. A kube-apiserver uses the replica at its
# site, through the Service edge-sites-N. Locks across sites need edge-sites-primary. Readers can use
# edge-sites-client, which prefers the same zone. The replicas are no group, so that no write waits for
# another site.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: edge-sites
spec:
  replicas: 4
  tls:
    client: { clientCertAuth: true }
  evictAfter: 720h
  topologySpreadConstraints:
    - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule }
  tolerations:
    - { key: node-role.example/edge, operator: Exists, effect: NoSchedule }
    # A replica stays at its site even if the site is disconnected.
    - { key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute }
  service:
    trafficDistribution: PreferSameZone
  # Keys that each kube-apiserver uses for itself (docs/guides/cells.md). Leases of nodes and of leader
  # elections are replicated.
  localKeys:
    - /registry/masterleases/
    - /registry/peerserverleases/
    - /registry/services/endpoints/default/kubernetes
    - /registry/endpointslices/default/kubernetes
    - /registry/servicecidrs/
    - /registry/ranges/
