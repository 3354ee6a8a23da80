# Joins the store of federated-north.yaml from another Kubernetes cluster. Slots and pod names must not
# overlap, and both clusters must trust each other's certificates.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: south
spec:
  group: south
  withoutQuorum: stop
  replicas: 3
  slotBase: 64
  tls:
    client: { clientCertAuth: true }
    peer: { source: Secret, secretName: federation-peer }
  federation:
    token: store-of-both-halves
    founder: false
    advertisePeerURL: https://{pod}.south.example.com:2380
    peers:
      - { name: north-0, url: 'https://north-0.north.example.com:2380' }
      - { name: north-1, url: 'https://north-1.north.example.com:2380' }
      - { name: north-2, url: 'https://north-2.north.example.com:2380' }
