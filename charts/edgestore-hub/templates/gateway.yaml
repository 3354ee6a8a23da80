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
          {{- include "hub.gatewayCommand" (list . (list "--listen=0.0.0.0:2390" "--listen-metrics=0.0.0.0:2391")) | nindent 10 }}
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
          {{- include "hub.lifecycle" . | nindent 10 }}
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
