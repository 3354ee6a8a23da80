# For a Prometheus in the cluster without the Prometheus Operator: scrapes all EdgeStores and the operator.
# Its service account must be allowed to list and watch pods. Debian's build of Prometheus rejects this file,
# because it cannot discover pods: use that of the Prometheus project.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files: [../rules/edgestore.yaml]

scrape_configs:
  - job_name: edgestore-replicas
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=edgestore,app.kubernetes.io/managed-by=edgestore-operator
    relabel_configs:
      - { source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep }
      - { source_labels: [__meta_kubernetes_namespace], target_label: namespace }
      - { source_labels: [__meta_kubernetes_pod_name], target_label: pod }
      # Dashboards and alerts take the job for the EdgeStore, and the instance for the replica.
      - source_labels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_app_kubernetes_io_instance]
        separator: /
        target_label: job
      - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }

  - job_name: edgestore-operator
    # Keeps the labels "namespace" and "name", which identify the EdgeStore that a metric describes.
    honor_labels: true
    kubernetes_sd_configs:
      - role: pod
        selectors:
          - role: pod
            label: app.kubernetes.io/name=edgestore-operator
    relabel_configs:
      - { source_labels: [__meta_kubernetes_pod_container_port_name], regex: metrics, action: keep }
      - { source_labels: [__meta_kubernetes_namespace], target_label: namespace }
