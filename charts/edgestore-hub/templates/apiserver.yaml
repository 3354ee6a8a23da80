{{- $apiserver := list . "apiserver" }}
{{- $name := printf "%s-apiserver" .Release.Name }}
{{- $storeSecret := include "hub.storeSecret" . }}
{{- $ownKeys := not .Values.apiserver.secretName }}
{{- $egress := include "hub.egressConfiguration" . }}
{{- $logsSocket := "/run/hub/logs.sock" }}
{{- if .Values.apiserver.logs }}
{{- $egress = regexReplaceAll "udsName: .*" $egress (printf "udsName: %s" $logsSocket) }}
{{- end }}
{{- $readAtStart := list $egress }}
{{- if $ownKeys }}
{{- /* An upgrade keeps the CA, the signing key and the token, and issues a new serving certificate. */}}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (printf "%s-keys" .Release.Name)).data }}
{{- if not $kept }}
{{- $new := genCA (printf "%s CA" $name) 3650 }}
{{- $kept = dict "ca.crt" (b64enc $new.Cert) "ca.key" (b64enc $new.Key) "sa.key" (genPrivateKey "ecdsa" | b64enc) "token" (randAlphaNum 48 | b64enc) }}
{{- end }}
{{- $token := b64dec $kept.token }}
{{- $readAtStart = list $egress $token }}
{{- $names := list "localhost" $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace) }}
{{- $addresses := list "127.0.0.1" }}
{{- range .Values.apiserver.hosts }}
{{- if regexMatch "^[0-9.]+$|:" . }}
{{- $addresses = append $addresses . }}
{{- else }}
{{- $names = append $names . }}
{{- end }}
{{- end }}
{{- $serving := genSignedCert $name $addresses $names 825 (buildCustomCert (get $kept "ca.crt") (get $kept "ca.key")) }}
{{- $server := "https://localhost:6443" }}
{{- with first .Values.apiserver.hosts }}
{{- $server = printf "https://%s:%v" (ternary (printf "[%s]" .) . (contains ":" .)) $.Values.apiserver.service.port }}
{{- end }}
# No pod mounts this Secret.
apiVersion: v1
kind: Secret
metadata:
  {{- include "hub.metadata" (list . "keys") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- toYaml $kept | nindent 2 }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "hub.metadata" $apiserver | nindent 2 }}
data:
  ca.crt: {{ get $kept "ca.crt" }}
  sa.key: {{ get $kept "sa.key" }}
  tls.crt: {{ b64enc $serving.Cert }}
  tls.key: {{ b64enc $serving.Key }}
  users.csv: {{ printf "%s,admin,admin,system:masters\n" $token | b64enc }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "hub.metadata" (list . "admin") | nindent 2 }}
data:
  {{- $cluster := dict "name" "hub" "cluster" (dict "server" $server "certificate-authority-data" (get $kept "ca.crt")) }}
  {{- $context := dict "name" "hub" "context" (dict "cluster" "hub" "user" "hub-admin") }}
  {{- $user := dict "name" "hub-admin" "user" (dict "token" $token) }}
  {{- /* What is created in this context is shared with the sites. */}}
  {{- $fleet := dict "name" "fleet" "context" (dict "cluster" "hub" "user" "hub-sharer") }}
  {{- $sharer := dict "name" "hub-sharer" "user" (dict "token" $token "as" "admin" "as-groups" (list "system:masters" "edgestore:share")) }}
  kubeconfig: {{ dict "apiVersion" "v1" "kind" "Config" "current-context" "hub" "clusters" (list $cluster) "contexts" (list $context $fleet) "users" (list $user $sharer) | toYaml | b64enc }}
---
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "hub.metadata" $apiserver | nindent 2 }}
data:
  egress.yaml: {{ $egress | quote }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hub.metadata" $apiserver | nindent 2 }}
spec:
  replicas: {{ .Values.apiserver.replicas }}
  selector:
    matchLabels:
      {{- include "hub.selectorLabels" $apiserver | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "hub.labels" $apiserver | nindent 8 }}
      annotations:
        edgestore.dev/read-at-start: {{ toJson $readAtStart | sha256sum | quote }}
    spec:
      {{- include "hub.pod" $apiserver | nindent 6 }}
      containers:
        - name: kube-apiserver
          image: {{ .Values.apiserver.image | quote }}
          command: [kube-apiserver]
          args:
            - --etcd-servers={{ include "hub.storeUrls" . }}
            {{- if $storeSecret }}
            - --etcd-cafile=/etc/hub/store/ca.crt
            - --etcd-certfile=/etc/hub/store/tls.crt
            - --etcd-keyfile=/etc/hub/store/tls.key
            {{- end }}
            - --advertise-address=$(POD_IP)
            - --secure-port=6443
            - --tls-cert-file=/etc/hub/pki/tls.crt
            - --tls-private-key-file=/etc/hub/pki/tls.key
            - --client-ca-file=/etc/hub/pki/ca.crt
            {{- if $ownKeys }}
            - --token-auth-file=/etc/hub/pki/users.csv
            {{- end }}
            - --service-account-key-file=/etc/hub/pki/sa.key
            - --service-account-signing-key-file=/etc/hub/pki/sa.key
            - --service-account-issuer=https://{{ $name }}.{{ .Release.Namespace }}.svc
            - --shutdown-watch-termination-grace-period=5s
            {{- include "hub.apiserverFlags" . | nindent 12 }}
            {{- range .Values.apiserver.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          ports:
            - name: tls
              containerPort: 6443
          # It reads the objects of all sites before it serves.
          startupProbe:
            httpGet: {path: /livez, port: tls, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 15
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: "/livez?exclude=etcd", port: tls, scheme: HTTPS}
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: {path: /readyz, port: tls, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 15
          {{- include "hub.lifecycle" . | nindent 10 }}
          securityContext:
            {{- include "hub.securityContext" . | nindent 12 }}
              # The binary of the official image has this file capability, and cannot be executed without it.
              add: [NET_BIND_SERVICE]
          resources:
            {{- toYaml .Values.apiserver.resources | nindent 12 }}
          volumeMounts:
            - {name: pki, mountPath: /etc/hub/pki, readOnly: true}
            - {name: config, mountPath: /etc/hub/config, readOnly: true}
            {{- if $storeSecret }}
            - {name: store, mountPath: /etc/hub/store, readOnly: true}
            {{- end }}
        {{- if .Values.apiserver.logs }}
            - {name: logs, mountPath: {{ dir $logsSocket }}}
        # A gateway that no site reaches. It asks the others for the logs of pods.
        - name: logs
          {{- include "hub.gatewayCommand" (list . (list "--listen=127.0.0.1:2390" "--listen-metrics=" (printf "--logs-socket=%s" $logsSocket))) | nindent 10 }}
          securityContext:
            {{- include "hub.securityContext" . | nindent 12 }}
          resources:
            {{- toYaml .Values.gateway.resources | nindent 12 }}
          volumeMounts:
            - {name: logs, mountPath: {{ dir $logsSocket }}}
            {{- if $storeSecret }}
            - {name: store, mountPath: /etc/hub/store, readOnly: true}
            {{- end }}
        {{- end }}
      volumes:
        {{- if .Values.apiserver.logs }}
        - name: logs
          emptyDir: {}
        {{- end }}
        - name: pki
          secret: {secretName: {{ default $name .Values.apiserver.secretName | quote }}, defaultMode: 288}
        - name: config
          configMap: {name: {{ $name }}}
        {{- if $storeSecret }}
        - name: store
          secret: {secretName: {{ $storeSecret | quote }}, defaultMode: 288}
        {{- end }}
---
{{ include "hub.service" $apiserver }}
