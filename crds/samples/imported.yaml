# Starts with a copy of a running etcd. Stop the clients of etcd first: later writes are not copied.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: imported
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  bootstrap:
    import:
      endpoints: ['https://etcd.example:2379']
      caSecretName: etcd-client
      certificateSecretName: etcd-client
