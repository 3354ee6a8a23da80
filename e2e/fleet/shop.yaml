# The application that the hub shares. Nobody edits "till", so none of its pods may ever end.
apiVersion: v1
kind: Namespace
metadata: { name: fleet--shop }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: prices, namespace: fleet--shop }
data: { bread: '3' }
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: fleet--shop }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web, namespace: fleet--shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: 'web:1' }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: till, namespace: fleet--shop }
spec:
  replicas: 2
  selector: { matchLabels: { app: till } }
  template:
    metadata: { labels: { app: till } }
    spec: { containers: [{ name: till, image: 'till:1' }] }
