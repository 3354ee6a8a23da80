# Three replicas on different nodes, TLS with client certificates, and writes that are acknowledged once two
# replicas hold them on disk. So a replica that is cut off from the other two grants no lock.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: production
spec:
  group: main
  replicas: 3
  writeAcks: 2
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
