# All defaults: three replicas with a volume of 1 GiB each. Clients connect to
# https://minimal-primary:2379; the ConfigMap minimal-ca-bundle has the CA certificate.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: minimal
spec: {}
