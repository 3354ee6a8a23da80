apiVersion: v1
kind: ServiceAccount
metadata:
  name: till
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: till
rules: [{ apiGroups: [''], resources: [secrets], verbs: [list] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: till
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: till }
subjects: [{ kind: ServiceAccount, name: till, namespace: '{{ .Release.Namespace }}' }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: till
  namespace: kube-system
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: extension-apiserver-authentication-reader }
subjects: [{ kind: ServiceAccount, name: till, namespace: '{{ .Release.Namespace }}' }]
