apiVersion: v2
name: edgestore-hub
description: The hub of an EdgeStore fleet, with gateways, a kube-apiserver and their store
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.30.0-0"
keywords: [kubernetes, edge, fleet]
annotations:
  artifacthub.io/license: Apache-2.0
