{{- $all := .Values.monitoring | default dict }}
{{- with .Values.dashboards }}
{{- if or .enabled $all.enabled }}
{{- $dashboards := . }}
{{- range $path, $_ := $.Files.Glob "dashboards/*.json" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "edgestore.fullname" $ }}-{{ base $path | trimSuffix ".json" | trimPrefix "edgestore-" }}-dashboard
  namespace: {{ default $.Release.Namespace $dashboards.namespace }}
  labels:
    {{- include "edgestore.labels" $ | nindent 4 }}
    {{- with $dashboards.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $dashboards.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ base $path }}: |
    {{- $.Files.Get $path | nindent 4 }}
---
{{- end }}
{{- end }}
{{- end }}
