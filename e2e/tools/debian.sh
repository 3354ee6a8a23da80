#!/usr/bin/env bash
# Installs Debian packages that some end-to-end tests need, if they are missing. That needs root.
#
#   e2e/tools/debian.sh GROUP ...
#
#   browser      Chromium: the page of `edgestore ui`
#   busybox      a static shell and its tools, for the images of Kubernetes' conformance tests
#   containers   containerd, runc, CNI plugins: containers for a real kubelet
#   monitoring   prometheus: scrapes a running server, with the rules of this project
#   images       pdftoppm: pages of reports as pictures
#   systemd      systemd-analyze: checks the units of a site
#   patroni      Patroni with its client for etcd, and PostgreSQL
#   python       Python with venv: client libraries and their tests
#   tunnels      socat, ip, nft, openssl: hosts whose packets go through a test
set -euo pipefail

declare -A packages=(
  [browser]="chromium fonts-liberation"
  [busybox]="busybox-static"
  [containers]="containerd runc containernetworking-plugins iptables conntrack socat ethtool"
  [monitoring]="prometheus"
  [patroni]="patroni python3-etcd postgresql"
  [python]="python3-venv"
  [systemd]="systemd"
  [images]="poppler-utils"
  [tunnels]="socat iproute2 nftables openssl"
)

if [[ $# -eq 0 ]]; then
  echo "debian.sh: specify one or more of the groups: ${!packages[*]}" >&2
  exit 2
fi
missing=()
for group in "$@"; do
  if [[ -z ${packages[$group]:-} ]]; then
    echo "debian.sh: unknown group '$group'; the groups are: ${!packages[*]}" >&2
    exit 2
  fi
  for package in ${packages[$group]}; do
    status=$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) || true
    [[ $status == installed ]] || missing+=("$package")
  done
done
if [[ ${#missing[@]} -eq 0 ]]; then
  echo "debian.sh: nothing to install"
  exit 0
fi
if ! command -v apt-get >/dev/null; then
  echo "debian.sh: this system has no apt-get; install these packages yourself: ${missing[*]}" >&2
  exit 1
fi
echo "debian.sh: installing ${missing[*]}"
export DEBIAN_FRONTEND=noninteractive
# Prevents packages from starting their services. Tests start the programs themselves.
policy=/usr/sbin/policy-rc.d
if [[ ! -e $policy ]]; then
  printf '#!/bin/sh\nexit 101\n' >"$policy"
  chmod +x "$policy"
  trap 'rm -f "$policy"' EXIT
fi
apt-get update -qq
apt-get install -y -qq --no-install-recommends "${missing[@]}"
