{{- $all := .Values.monitoring | default dict }}
{{- with .Values.prometheusRule }}
{{- if or .enabled $all.enabled }}
{{- $rule := . }}
{{- $published := "https://edgestore.dev/docs/runbooks" }}
{{- $file := $.Files.Get "rules/edgestore.yaml" | replace (printf "runbook_url: %s" $published) (printf "runbook_url: %s" (default $published .runbookUrl | trimSuffix "/")) | fromYaml }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "edgestore.fullname" $ }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "edgestore.labels" $ | nindent 4 }}
    {{- with merge (dict) (.labels | default dict) ($all.labels | default dict) }}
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
