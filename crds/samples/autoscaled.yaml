# Two to five replicas, depending on CPU utilization. The autoscaler sets spec.replicas, so the manifest
# leaves it out. Additional replicas take over reads, watches and connections, but not writes: every write
# reaches every replica.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: autoscaled
spec:
  autoscaling:
    minReplicas: 2
    maxReplicas: 5
    targetCPUUtilizationPercentage: 60
  # Compare-and-swap, locks and kube-apiservers need the Service autoscaled-primary. Readers use
  # autoscaled-client, and the operator moves those without an open watch to new replicas.
  service:
    sessionAffinity: None
  resources:
    requests: { cpu: 250m, memory: 512Mi }
