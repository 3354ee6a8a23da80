# A backup every night, of which the last 14 are kept. First create the Secret:
#   kubectl create secret generic s3 --from-literal=AWS_ACCESS_KEY_ID=... \
#     --from-literal=AWS_SECRET_ACCESS_KEY=...
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: backed-up
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  backup:
    schedule: '0 3 * * *'
    retention: { count: 14 }
    target:
      s3: { endpoint: 'https://s3.example', bucket: backups, prefix: site-1, credentialsSecretName: s3 }
