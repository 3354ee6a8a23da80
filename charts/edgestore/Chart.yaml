apiVersion: v2
name: edgestore
description: Operator for EdgeStore, a datastore with the etcd v3 API for Kubernetes at the edge
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.30.0-0"
keywords: [etcd, kubernetes, edge, operator]
annotations:
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
