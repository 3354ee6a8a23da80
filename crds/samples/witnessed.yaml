# Two replicas, of which either may fail. A key in another etcd or EdgeStore decides which one goes on.
#   kubectl create secret generic witness-ca --from-file ca.crt
#   kubectl create secret generic witness-user --from-literal username=berlin --from-file password
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: witnessed
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  replicas: 2
  witness:
    endpoints: [https://witness.example:2379]
    key: /edgestore/witness/berlin
    caSecretName: witness-ca
    userSecretName: witness-user
  # By default, the replicas only prefer different nodes.
  topologySpreadConstraints:
    - { topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: DoNotSchedule }
