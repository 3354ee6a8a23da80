{{- $gateway := list . "gateway" }}
{{- with .Values.podMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "hub.metadata" $gateway | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "hub.selectorLabels" $gateway | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: 30s
{{- end }}
{{- end }}
{{- with .Values.prometheusRule }}
{{- if .enabled }}
{{- $rule := . }}
{{- $published := "https://edgestore.dev/docs/runbooks" }}
{{- $file := $.Files.Get "rules/edgestore-fleet.yaml" | replace $published (default $published .runbookUrl | trimSuffix "/") | fromYaml }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "hub.metadata" $gateway | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    {{- range $file.groups }}
    - name: {{ .name }}
      rules:
        {{- range .rules }}
        {{- if not (has .alert $rule.disabled) }}
        - {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- with .Values.dashboards }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "hub.metadata" (list $ "dashboard") | nindent 2 }}
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  edgestore-fleet.json: |
    {{- $.Files.Get "dashboards/edgestore-fleet.json" | nindent 4 }}
{{- end }}
{{- end }}
