# Three stores for one kube-apiserver, which keeps Events and Leases apart from all other objects:
#
#   --etcd-servers=https://objects-client:2379
#   --etcd-servers-overrides=/events#https://events-client:2379,coordination.k8s.io/leases#https://leases-client:2379
#
# Its --etcd-cafile must have the CA certificates of all three. With control planes at several sites, leave the
# Leases with the objects: see "Several stores" in docs/operations/sizing.md.
#
# The apiserver has one client certificate for all stores, but each of these has its own CA. So NetworkPolicies
# close them instead. If your network plugin does not enforce those, give all three certificates of one CA
# (tls.client.source), and set tls.client.clientCertAuth.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: objects
spec:
  group: main
  withoutQuorum: stop
  networkPolicy:
    clientFrom:
      - podSelector: { matchLabels: { component: kube-apiserver } }
  storage:
    size: 8Gi
---
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: events
spec:
  group: main
  withoutQuorum: stop
  networkPolicy:
    clientFrom:
      - podSelector: { matchLabels: { component: kube-apiserver } }
  storage:
    size: 4Gi
---
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: leases
spec:
  group: main
  withoutQuorum: stop
  networkPolicy:
    clientFrom:
      - podSelector: { matchLabels: { component: kube-apiserver } }
