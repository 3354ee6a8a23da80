{{- define "edgestore.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" -}}
{{- end }}

{{- /* Prefix of all resource names. 50 characters leave room for suffixes such as "-operator". */ -}}
{{- define "edgestore.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- $name := include "edgestore.name" . -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 50 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- /* Prefix for cluster-scoped resources. The namespace keeps releases in different namespaces apart. */ -}}
{{- define "edgestore.clusterName" -}}
{{- printf "%s-%s" .Release.Namespace (include "edgestore.fullname" .) -}}
{{- end }}

{{- /* Selects the operator's pods. The name is fixed: NetworkPolicies of EdgeStores refer to it. */ -}}
{{- define "edgestore.selectorLabels" -}}
app.kubernetes.io/name: edgestore-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "edgestore.labels" -}}
{{ include "edgestore.selectorLabels" . }}
app.kubernetes.io/component: operator
{{ include "edgestore.releaseLabels" . }}
{{- end }}

{{- define "edgestore.testLabels" -}}
app.kubernetes.io/name: edgestore-test
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/component: test
{{ include "edgestore.releaseLabels" . }}
{{- end }}

{{- define "edgestore.releaseLabels" -}}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/part-of: edgestore
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{- define "edgestore.image" -}}
{{- if .Values.image.digest -}}
{{- printf "%s@%s" .Values.image.repository .Values.image.digest -}}
{{- else -}}
{{- printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) -}}
{{- end -}}
{{- end }}

{{- define "edgestore.serviceAccountName" -}}
{{- if .Values.serviceAccount.create -}}
{{- default (printf "%s-operator" (include "edgestore.fullname" .)) .Values.serviceAccount.name -}}
{{- else -}}
{{- default "default" .Values.serviceAccount.name -}}
{{- end -}}
{{- end }}

{{- /* Not empty if the platform chooses the user IDs of the pods. */ -}}
{{- define "edgestore.arbitraryUserIds" -}}
{{- $userIds := default "auto" .Values.userIds -}}
{{- if or (eq $userIds "arbitrary") (and (eq $userIds "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
true
{{- end -}}
{{- end }}

{{- /* Pod Security Standard "restricted". */ -}}
{{- define "edgestore.podSecurityContext" -}}
runAsNonRoot: true
{{- if not (include "edgestore.arbitraryUserIds" .) }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "edgestore.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* Namespace for `helm test`: one that the operator watches. */ -}}
{{- define "edgestore.testNamespace" -}}
{{- if or (not .Values.operator.namespaces) (has .Release.Namespace .Values.operator.namespaces) -}}
{{- .Release.Namespace -}}
{{- else -}}
{{- first .Values.operator.namespaces -}}
{{- end -}}
{{- end }}
