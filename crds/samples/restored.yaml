# Starts with the newest backup of the EdgeStore "backed-up" in the namespace "default". Only the bucket is
# needed, so this also works in another cluster.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: restored
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  bootstrap:
    restore:
      source:
        s3: { endpoint: 'https://s3.example', bucket: backups, prefix: site-1, credentialsSecretName: s3 }
      path: default/backed-up/
