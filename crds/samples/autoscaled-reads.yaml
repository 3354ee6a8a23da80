# Scales on what more replicas can take over: reads, and events for watchers. Unlike CPU usage, these fall
# with each replica that is added. It needs Prometheus and prometheus-adapter: see "Scaling on reads and
# watches" in docs/operations/kubernetes-scaling.md. Adjust the targets to your objects and processors.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: autoscaled-reads
spec:
  group: main
  withoutQuorum: stop
  tls:
    client: { clientCertAuth: true }
  autoscaling:
    minReplicas: 3
    maxReplicas: 7
    metrics:
      - type: Pods
        pods:
          metric: { name: reads_per_second }
          target: { type: AverageValue, averageValue: 2k }
      - type: Pods
        pods:
          metric: { name: watch_events_per_second }
          target: { type: AverageValue, averageValue: 10k }
  resources:
    requests: { cpu: 500m, memory: 512Mi }
