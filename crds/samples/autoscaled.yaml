# Three to five replicas, depending on CPU utilization. The autoscaler sets spec.replicas, so the
# manifest leaves it out. Additional replicas take over reads, watches and connections, but not writes:
# every write reaches every replica. All clients connect to https://autoscaled-client:2379, with the
# certificate in the Secret autoscaled-client-credentials.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: autoscaled
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  autoscaling:
    minReplicas: 3
    maxReplicas: 5
    targetCPUUtilizationPercentage: 60
  resources:
    requests: { cpu: 250m, memory: 512Mi }
