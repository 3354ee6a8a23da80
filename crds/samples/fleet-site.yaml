# The store of a Kubernetes cluster that is a site of a fleet. It serves before these Secrets exist:
#   kubectl create secret generic berlin-token --from-file token=berlin.token
#   kubectl create secret generic berlin-admin --from-file kubeconfig=admin.conf
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: fleet-site
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  replicas: 3
  fleet:
    hub: wss://hub.example:2390
    tokenSecretName: berlin-token
    apiserver:
      kubeconfigSecretName: berlin-admin
