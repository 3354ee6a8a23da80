{{- $labels := include "edgestore.labels" . }}
{{- $name := printf "%s-operator" (include "edgestore.fullname" .) }}
{{- $all := .Values.monitoring | default dict }}
{{- with .Values.metrics }}
{{- if and .serviceMonitor.enabled (not .service.enabled) }}
{{- fail "metrics.serviceMonitor.enabled requires metrics.service.enabled" }}
{{- end }}
{{- if and .serviceMonitor.enabled .podMonitor.enabled }}
{{- fail "enable only one of metrics.serviceMonitor and metrics.podMonitor: together they scrape each pod twice" }}
{{- end }}
{{- if .service.enabled }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
  {{- with .service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    {{- include "edgestore.selectorLabels" $ | nindent 4 }}
  ports:
    - name: metrics
      port: {{ .port }}
      targetPort: metrics
---
{{- end }}
{{- if .serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
    {{- with merge (dict) (.serviceMonitor.labels | default dict) ($all.labels | default dict) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "edgestore.selectorLabels" $ | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .serviceMonitor.interval }}
      # Keeps the labels "namespace" and "name", which identify the EdgeStore that a metric describes.
      honorLabels: true
---
{{- end }}
{{- if or .podMonitor.enabled (and $all.enabled (not .serviceMonitor.enabled)) }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
    {{- with merge (dict) (.podMonitor.labels | default dict) ($all.labels | default dict) }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "edgestore.selectorLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .podMonitor.interval }}
      # Keeps the labels "namespace" and "name", which identify the EdgeStore that a metric describes.
      honorLabels: true
---
{{- end }}
{{- end }}
{{- if $all.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "edgestore.fullname" . }}-replicas
  namespace: {{ .Release.Namespace }}
  labels:
    {{- $labels | nindent 4 }}
    {{- with $all.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  namespaceSelector:
    {{- with .Values.operator.namespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchLabels:
      app.kubernetes.io/name: edgestore
      app.kubernetes.io/managed-by: edgestore-operator
  podMetricsEndpoints:
    - port: metrics
      interval: {{ $all.interval | default "30s" }}
      # Dashboards and alerts take the job for the EdgeStore, and the instance for the replica.
      relabelings:
        - sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_label_app_kubernetes_io_instance]
          separator: /
          targetLabel: job
        - sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
{{- end }}
