{{- if not (regexMatch "^[a-z][-a-z0-9]{0,37}$" .Release.Name) }}
{{- fail "the name of the release must begin with a letter, and have at most 38 letters, digits and dashes" }}
{{- end }}
{{- range .Values.etcd.endpoints }}
{{- if ne (hasPrefix "https:" .) (not (empty $.Values.etcd.secretName)) }}
{{- fail "etcd.endpoints with https need etcd.secretName, and those with http cannot use it" }}
{{- end }}
{{- end }}
{{- if not .Values.etcd.endpoints }}
{{- if .Values.etcd.secretName }}
{{- fail "etcd.secretName needs etcd.endpoints" }}
{{- end }}
{{- range list "replicas" "autoscaling" "federation" "fleet" "tls" }}
{{- if hasKey $.Values.store.spec . }}
{{- fail (printf "store.spec.%s cannot be set: the store of a hub has client certificates, and one replica or, with store.quorum, three. For another store, use etcd.endpoints" .) }}
{{- end }}
{{- end }}
{{- $fixed := dict "replicas" 1 "tls" (dict "client" (dict "source" "SelfSigned" "clientCertAuth" true)) }}
{{- $shared := dict "image" (include "hub.image" .) }}
{{- if .Values.store.quorum }}
{{- $_ := set $fixed "replicas" 3 }}
{{- $_ = set $shared "group" "main" }}
{{- $_ = set $shared "withoutQuorum" "stop" }}
{{- end }}
{{- range $key, $value := dict "imagePullSecrets" .Values.image.pullSecrets "nodeSelector" .Values.nodeSelector "tolerations" .Values.tolerations }}
{{- if $value }}
{{- $_ := set $shared $key $value }}
{{- end }}
{{- end }}
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  {{- include "hub.metadata" (list . "store") | nindent 2 }}
  {{- if .Values.store.adoptVolumes }}
  annotations:
    edgestore.dev/adopt-volumes: "true"
  {{- end }}
spec:
  {{- merge $fixed (deepCopy .Values.store.spec) $shared | toYaml | nindent 2 }}
{{- end }}
