# Three replicas on different nodes, with client certificates, a NetworkPolicy and monitoring. A write is
# acknowledged once two replicas hold it on disk, and a replica that is cut off from the others stops.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: production
spec:
  group: main
  withoutQuorum: stop
  replicas: 3
  quota: 1Gi
  storage:
    size: 20Gi
  resources:
    requests: { cpu: 500m, memory: 1Gi }
    limits: { memory: 4Gi }
  tls:
    client: { clientCertAuth: true }
  topologySpreadConstraints:
    - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule }
  networkPolicy:
    clientFrom:
      - podSelector: { matchLabels: { component: kube-apiserver } }
  monitoring:
    enabled: true
