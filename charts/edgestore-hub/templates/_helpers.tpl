{{- /* Takes the root and a component. */ -}}
{{- define "hub.selectorLabels" -}}
app.kubernetes.io/name: edgestore-hub
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "hub.labels" -}}
{{- $root := first . -}}
{{ include "hub.selectorLabels" . }}
app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
app.kubernetes.io/part-of: edgestore
app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "hub.metadata" -}}
name: {{ (first .).Release.Name }}-{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels:
  {{- include "hub.labels" . | nindent 2 }}
{{- end }}

{{- define "hub.image" -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" .Values.image.repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- end -}}
{{- end }}

{{- define "hub.storeUrls" -}}
{{- $own := printf "https://%s-store-primary.%s.svc:2379" .Release.Name .Release.Namespace -}}
{{- join "," .Values.etcd.endpoints | default $own -}}
{{- end }}

{{- /* The Secret with ca.crt, tls.crt and tls.key for the store; empty without TLS. */ -}}
{{- define "hub.storeSecret" -}}
{{- if .Values.etcd.endpoints -}}
{{- .Values.etcd.secretName -}}
{{- else -}}
{{- .Release.Name }}-store-client-tls
{{- end -}}
{{- end }}

{{- /* What all pods have: the Pod Security Standard "restricted", and their place. Takes the root and a component. */ -}}
{{- define "hub.pod" -}}
{{- $root := first . -}}
{{- $values := $root.Values -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- if or (eq $values.userIds "fixed") (and (eq $values.userIds "auto") (not ($root.Capabilities.APIVersions.Has "security.openshift.io/v1"))) }}
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  {{- end }}
  seccompProfile:
    type: RuntimeDefault
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm:
          topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "hub.selectorLabels" . | nindent 14 }}
{{- end }}

{{- /* A deleted pod gets new connections until all nodes know that it has left its Service. */ -}}
{{- define "hub.lifecycle" -}}
lifecycle:
  preStop:
    sleep: {seconds: 3}
{{- end }}

{{- define "hub.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* Takes the root and a component. */ -}}
{{- define "hub.service" -}}
{{- $service := (get (first .).Values (last .)).service -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "hub.metadata" . | nindent 2 }}
  {{- with $service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  selector:
    {{- include "hub.selectorLabels" . | nindent 4 }}
  ports:
    - name: tls
      port: {{ $service.port }}
      targetPort: tls
{{- end }}

{{- /* The name of the store's claim if it exists already; empty otherwise. */ -}}
{{- define "hub.leftVolume" -}}
{{- $name := printf "data-%s-store-0" .Release.Name -}}
{{- if and (not .Values.etcd.endpoints) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name) -}}
{{- $name -}}
{{- end -}}
{{- end }}

{{- /* What the container of a gateway runs. Takes the root and a list of further flags. */ -}}
{{- define "hub.gatewayCommand" -}}
{{- $flags := last . -}}
{{- with first . -}}
{{- $storeSecret := include "hub.storeSecret" . -}}
image: {{ include "hub.image" . | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
command: [edgestore]
args:
  - fleet
  - hub
  - --etcd={{ include "hub.storeUrls" . }}
  {{- toYaml $flags | nindent 2 }}
  {{- with .Values.gateway.localResources }}
  - {{ printf "--local-resources=%s" (join "," .) | quote }}
  {{- end }}
  {{- if .Values.gateway.protectSites }}
  - --protect-sites
  {{- end }}
  {{- range .Values.gateway.extraArgs }}
  - {{ . | quote }}
  {{- end }}
# With these, `edgestore fleet` needs no flags in the pod.
env:
  - name: ETCDCTL_ENDPOINTS
    value: {{ include "hub.storeUrls" . | quote }}
  {{- if $storeSecret }}
  - name: ETCDCTL_CACERT
    value: /etc/hub/store/ca.crt
  - name: ETCDCTL_CERT
    value: /etc/hub/store/tls.crt
  - name: ETCDCTL_KEY
    value: /etc/hub/store/tls.key
  {{- end }}
{{- end }}
{{- end }}
