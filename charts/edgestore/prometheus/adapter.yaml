# Values for the Helm chart of prometheus-adapter. They give autoscalers the two metrics that
# crds/samples/autoscaled-reads.yaml uses.
rules:
  custom:
    - seriesQuery: 'grpc_server_started_total{namespace!="",pod!="",grpc_method="Range"}'
      resources: { template: <<.Resource>> }
      name: { as: reads_per_second }
      metricsQuery: 'sum by (<<.GroupBy>>) (rate(<<.Series>>{<<.LabelMatchers>>,grpc_method="Range"}[2m]))'
    - seriesQuery: 'etcd_debugging_mvcc_events_total{namespace!="",pod!=""}'
      resources: { template: <<.Resource>> }
      name: { as: watch_events_per_second }
      metricsQuery: 'sum by (<<.GroupBy>>) (rate(<<.Series>>{<<.LabelMatchers>>}[2m]))'
