# Three replicas that behave like one etcd, with a volume of 1 GiB each. Clients connect to
# https://minimal-client:2379 with the certificate in the Secret minimal-client-credentials.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: minimal
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
