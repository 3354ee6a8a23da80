apiVersion: apps/v1
kind: Deployment
metadata:
  name: till
spec:
  selector:
    matchLabels: { app: till }
  template:
    metadata:
      labels: { app: till }
    spec:
      serviceAccountName: till
      containers:
        - name: till
          image: '{{ .Values.image }}'
          args: ['--database=db.{{ .Release.Namespace }}.svc']
---
apiVersion: v1
kind: Service
metadata:
  name: till
spec:
  selector: { app: till }
  ports: [{ port: 443 }]
---
apiVersion: v1
kind: Secret
metadata:
  name: bank
data:
  key: '{{ b64enc .Values.key }}'
---
apiVersion: v1
kind: ResourceQuota
metadata:
  name: till
spec:
  hard: { persistentvolumeclaims: '0' }
---
apiVersion: example.com/v1
kind: Price
metadata:
  name: bread
spec: { cents: 250 }
---
# Nothing answers, so it refuses every Ingress wherever it acts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: till
webhooks:
  - name: till.example.com
    sideEffects: None
    admissionReviewVersions: [v1]
    clientConfig:
      service: { namespace: '{{ .Release.Namespace }}', name: absent }
    rules:
      - { apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [CREATE], resources: [ingresses] }
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1.sales.example.com
spec:
  group: sales.example.com
  version: v1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: { namespace: '{{ .Release.Namespace }}', name: absent }
