apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "edgestore.fullname" . }}-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "edgestore.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.operator.replicas }}
  selector:
    matchLabels:
      {{- include "edgestore.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "edgestore.labels" . | nindent 8 }}
        {{- with .Values.operator.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: operator
        {{- with .Values.operator.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "edgestore.serviceAccountName" . }}
      automountServiceAccountToken: true
      securityContext:
        {{- include "edgestore.podSecurityContext" . | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.operator.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.operator.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- if .Values.operator.affinity }}
        {{- toYaml .Values.operator.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "edgestore.selectorLabels" . | nindent 20 }}
        {{- end }}
      {{- if .Values.operator.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- $own := dict "labelSelector" (dict "matchLabels" (include "edgestore.selectorLabels" . | fromYaml)) }}
        {{- range .Values.operator.topologySpreadConstraints }}
        - {{- merge (deepCopy .) $own | toYaml | nindent 10 }}
        {{- end }}
      {{- end }}
      # Long enough to finish running reconciliations and to release the Lease.
      terminationGracePeriodSeconds: 15
      containers:
        - name: operator
          image: {{ include "edgestore.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [edgestore-operator]
          args:
            - --leader-elect=true
            - --lease-name={{ include "edgestore.fullname" . }}-operator
            - --lease-namespace={{ .Release.Namespace }}
            {{- $lease := merge (dict) (.Values.operator.leaderElection | default dict) (dict "leaseDurationSeconds" 15 "renewDeadlineSeconds" 10 "retryPeriodSeconds" 2) }}
            {{- $duration := int $lease.leaseDurationSeconds }}
            {{- $deadline := int $lease.renewDeadlineSeconds }}
            {{- $retry := int $lease.retryPeriodSeconds }}
            {{- if or (ge $deadline $duration) (le (mul $deadline 5) (mul $retry 6)) }}
            {{- fail "operator.leaderElection requires leaseDurationSeconds > renewDeadlineSeconds > 1.2 * retryPeriodSeconds" }}
            {{- end }}
            {{- /* Older images do not know these flags. */}}
            {{- if or (ne $duration 15) (ne $deadline 10) (ne $retry 2) }}
            - --lease-duration={{ $duration }}
            - --lease-renew-deadline={{ $deadline }}
            - --lease-retry-period={{ $retry }}
            {{- end }}
            - --listen=:{{ .Values.metrics.port }}
            - --replica-image={{ default (include "edgestore.image" .) .Values.operator.replicaImage }}
            - --replica-image-pull-policy={{ .Values.image.pullPolicy }}
            - --pod-labels=app.kubernetes.io/name=edgestore-operator,app.kubernetes.io/instance={{ .Release.Name }}
            - --cluster-domain={{ .Values.operator.clusterDomain }}
            {{- if include "edgestore.arbitraryUserIds" . }}
            - --arbitrary-user-ids=true
            {{- end }}
            - --workers={{ .Values.operator.workers }}
            - --log-level={{ .Values.operator.logLevel }}
            {{- with .Values.operator.namespaces }}
            - --namespaces={{ join "," . }}
            {{- end }}
            {{- range .Values.operator.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- with .Values.operator.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: {{ .Values.metrics.port }}
              protocol: TCP
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
            initialDelaySeconds: 15
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            {{- include "edgestore.securityContext" . | nindent 12 }}
          {{- with .Values.operator.resources }}
          resources:
            {{- toYaml . | nindent 12 }}
          {{- end }}
