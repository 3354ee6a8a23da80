{{- $store := printf "%s-test" (include "edgestore.fullname" . | trunc 36 | trimSuffix "-") }}
{{- $namespace := include "edgestore.testNamespace" . }}
{{- $endpoints := .Values.test.endpoints }}
{{- $secret := .Values.test.tlsSecretName }}
{{- if not $endpoints }}
{{- $secret = printf "%s-client-tls" $store }}
{{- $endpoints = list (printf "%s-primary.%s.svc:2379" $store $namespace) }}
{{- range until (int .Values.test.replicas) }}
{{- $endpoints = append $endpoints (printf "%s-%d.%s-headless.%s.svc:2379" $store . $store $namespace) }}
{{- end }}
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: {{ $store }}
  namespace: {{ $namespace }}
  labels:
    {{- include "edgestore.testLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  replicas: {{ .Values.test.replicas }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  tls:
    client: { clientCertAuth: true }
  storage:
    size: {{ .Values.test.size }}
    retention: Delete
    {{- with .Values.test.storageClassName }}
    storageClassName: {{ . }}
    {{- end }}
---
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $store }}-put-and-get
  namespace: {{ $namespace }}
  labels:
    {{- include "edgestore.testLabels" . | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  activeDeadlineSeconds: {{ add .Values.test.timeoutSeconds 60 }}
  securityContext:
    {{- include "edgestore.podSecurityContext" . | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: put-and-get
      image: {{ include "edgestore.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [edgestore]
      args: [check, --wait={{ .Values.test.timeoutSeconds }}, {{ printf "--endpoints=%s" (join "," $endpoints) | quote }}]
      {{- if $secret }}
      env:
        - { name: ETCDCTL_CACERT, value: /etc/edgestore/ca.crt }
        - { name: ETCDCTL_CERT, value: /etc/edgestore/tls.crt }
        - { name: ETCDCTL_KEY, value: /etc/edgestore/tls.key }
      volumeMounts:
        - { name: tls, mountPath: /etc/edgestore, readOnly: true }
      {{- end }}
      securityContext:
        {{- include "edgestore.securityContext" . | nindent 8 }}
      resources:
        requests:
          cpu: 10m
          memory: 64Mi
        limits:
          memory: 192Mi
  {{- if $secret }}
  volumes:
    - name: tls
      secret:
        secretName: {{ $secret }}
  {{- end }}
