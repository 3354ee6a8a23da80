apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: {{ .Release.Name }}
spec: {{ toJson .Values.spec }}
