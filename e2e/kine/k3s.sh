#!/bin/bash
# Stands in for a K3s server. It runs the real kine and Kubernetes' own programs, with K3s's paths, and reads
# the files in config.yaml.d. As in K3s, the CAs are in the key /bootstrap/HASH, encrypted with the token.
set -euo pipefail
server=/var/lib/rancher/k3s/server
tls=$server/tls
kubeconfig=/etc/rancher/k3s/k3s.yaml
[ "$1" != kubectl ] || exec kubectl --kubeconfig $kubeconfig "${@:2}"

configuration() { cat /etc/rancher/k3s/config.yaml.d/*.yaml 2>/dev/null || true; }
setting() { configuration | sed -n "s/^$1: //p"; }
arguments() { configuration | awk -v key="$1+:" '/^[^ ]/ { on = $1 == key } on && $1 == "-" { print "--" $2 }'; }

mkdir -p $server/db $tls /etc/rancher/k3s
cd $server
[ -e token ] || echo "${K3S_TOKEN:-$(openssl rand -hex 16)}" >token
# kine must outlive the apiserver.
trap 'kill $(jobs -p | grep -vx "${kine:-}") 2>/dev/null; wait ${apiserver:-} || true; kill ${kine:-} 2>/dev/null; wait' EXIT
trap 'exit 0' TERM
set +e

export ETCDCTL_ENDPOINTS=$(setting datastore-endpoint)
if [ -z "$ETCDCTL_ENDPOINTS" ]; then
  ETCDCTL_ENDPOINTS=unix://$server/kine.sock
  unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
  kine --listen-address "$ETCDCTL_ENDPOINTS" --metrics-bind-address 0 &
  kine=$!
  store=() elect=false
else
  export ETCDCTL_CACERT=$(setting datastore-cafile) ETCDCTL_CERT=$(setting datastore-certfile)
  export ETCDCTL_KEY=$(setting datastore-keyfile)
  store=("--etcd-cafile=$ETCDCTL_CACERT" "--etcd-certfile=$ETCDCTL_CERT" "--etcd-keyfile=$ETCDCTL_KEY") elect=true
fi

key=/bootstrap/$(sha256sum token | cut -c1-12)
crypt() { openssl enc -aes-256-cbc -pbkdf2 -a -A -pass file:token "$@"; }
until bootstrap=$(etcdctl get "$key" --print-value-only); do sleep 1; done
if [ -n "$bootstrap" ]; then
  crypt -d <<<"$bootstrap" | tar -xC $tls || exit 1
else
  ec=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -x509)
  openssl req "${ec[@]}" -subj /CN=k3s-ca -keyout $tls/server-ca.key -out $tls/server-ca.crt
  for name in serving client-admin; do
    openssl req "${ec[@]}" -subj /O=system:masters/CN=$name -CA $tls/server-ca.crt -CAkey $tls/server-ca.key \
      -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1,IP:192.0.2.1,IP:192.0.2.2 \
      -keyout $tls/$name.key -out $tls/$name.crt
  done
  openssl ecparam -name prime256v1 -genkey -noout -out $tls/service.key
  tar -cC $tls . | crypt | etcdctl put "$key" || exit 1
fi

cat >$kubeconfig <<EOF
{ apiVersion: v1, kind: Config, current-context: k3s, contexts: [{ name: k3s, context: { cluster: k3s, user: k3s } }],
  clusters: [{ name: k3s, cluster: { server: "https://127.0.0.1:6443", certificate-authority: $tls/server-ca.crt } }],
  users: [{ name: k3s, user: { client-certificate: $tls/client-admin.crt, client-key: $tls/client-admin.key } }] }
EOF
ports=$(setting service-node-port-range)
kube-apiserver "--etcd-servers=$ETCDCTL_ENDPOINTS" "${store[@]}" "--advertise-address=$(hostname -I | cut -d' ' -f1)" \
  --tls-cert-file=$tls/serving.crt --tls-private-key-file=$tls/serving.key --client-ca-file=$tls/server-ca.crt \
  --service-account-key-file=$tls/service.key --service-account-signing-key-file=$tls/service.key \
  --service-account-issuer=https://kubernetes.default.svc --authorization-mode=Node,RBAC \
  --service-cluster-ip-range=10.43.0.0/16 "--service-node-port-range=${ports:-30000-32767}" \
  --shutdown-watch-termination-grace-period=1s $(arguments kube-apiserver-arg) &
apiserver=$!
until kubectl --kubeconfig $kubeconfig get --raw /readyz >/dev/null 2>&1; do sleep 1; done
common=("--kubeconfig=$kubeconfig" "--leader-elect=$elect" --secure-port=0)
kube-controller-manager "${common[@]}" $(arguments kube-controller-manager-arg) &
kube-scheduler "${common[@]}" &
wait
