# Three stores for one kube-apiserver, which keeps Events and Leases apart from all other objects:
#
#   --etcd-servers=https://objects-primary:2379
#   --etcd-servers-overrides=/events#https://events-primary:2379,coordination.k8s.io/leases#https://leases-primary:2379
#
# Its --etcd-cafile must have the CA certificates of all three. With control planes at several sites, leave the
# Leases with the objects: see "Several stores" in docs/operations/sizing.md.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: objects
spec:
  storage:
    size: 8Gi
---
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: events
spec:
  storage:
    size: 4Gi
---
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: leases
spec: {}
