# One of two Kubernetes clusters that share a store. This one creates the store; federated.yaml joins it.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: north
spec:
  group: north
  withoutQuorum: stop
  replicas: 3
  slotBase: 0
  tls:
    client: { clientCertAuth: true }
    peer: { source: Secret, secretName: federation-peer }
  federation:
    token: store-of-both-halves
    founder: true
    advertisePeerURL: https://{pod}.north.example.com:2380
