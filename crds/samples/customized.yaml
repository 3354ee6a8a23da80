# Options for particular platforms: a load balancer with a host name, more names in the certificate, a sidecar
# and an environment variable. Lost volumes on local disks are replaced after an hour.
apiVersion: edgestore.dev/v1alpha1
kind: EdgeStore
metadata:
  name: customized
spec:
  group: main
  withoutQuorum: stop
  commonLabels: { team: storage }
  storage:
    replaceAfter: 1h
  service:
    type: LoadBalancer
    loadBalancerSourceRanges: [192.0.2.0/24]
    annotations: { external-dns.alpha.kubernetes.io/hostname: store.example.com }
    aliases: ['store.example.com:2379']
  tls:
    client: { clientCertAuth: true, extraNames: [store.example.com] }
  podTemplate:
    spec:
      containers:
        - name: edgestore
          env: [{ name: TZ, value: Europe/Berlin }]
        - name: sidecar
          image: registry.example.com/sidecar:1.0
