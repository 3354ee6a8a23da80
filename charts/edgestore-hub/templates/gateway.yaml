{{- $gateway := list . "gateway" }}
{{- $storeSecret := include "hub.storeSecret" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "hub.metadata" $gateway | nindent 2 }}
spec:
  replicas: {{ .Values.gateway.replicas }}
  selector:
    matchLabels:
      {{- include "hub.selectorLabels" $gateway | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "hub.labels" $gateway | nindent 8 }}
    spec:
      {{- include "hub.pod" $gateway | nindent 6 }}
      containers:
        - name: gateway
          image: {{ include "hub.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [edgestore]
          args:
            - fleet
            - hub
            - --etcd={{ include "hub.storeUrls" . }}
            - --listen=0.0.0.0:2390
            - --listen-metrics=0.0.0.0:2391
            {{- with .Values.gateway.localResources }}
            - {{ printf "--local-resources=%s" (join "," .) | quote }}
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
          ports:
            - name: tls
              containerPort: 2390
            - name: metrics
              containerPort: 2391
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            initialDelaySeconds: 15
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            {{- include "hub.securityContext" . | nindent 12 }}
          resources:
            {{- toYaml .Values.gateway.resources | nindent 12 }}
      {{- if $storeSecret }}
          volumeMounts:
            - {name: store, mountPath: /etc/hub/store, readOnly: true}
      volumes:
        - name: store
          secret: {secretName: {{ $storeSecret | quote }}, defaultMode: 288}
      {{- end }}
---
{{ include "hub.service" $gateway }}
