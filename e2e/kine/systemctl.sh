#!/bin/bash
# Stands in for systemd: starts and stops K3s and the replica of a site, with the command of its unit.
set -eu
units=/etc/systemd/system

start() {
  [ ! -e /run/$1.pid ] || return 0
  set -f
  $(sed -z 's/\\\n//g; s/\$EXTRA_FLAGS//' $units/$1.service | sed -n 's/^ExecStart=//p') </dev/null >>/var/log/$1.log 2>&1 &
  echo $! >/run/$1.pid
}

stop() {
  [ -e /run/$1.pid ] || return 0
  pid=$(cat /run/$1.pid)
  kill "$pid" 2>/dev/null || true
  while grep -qs '^State:\s*[^Z]\s' "/proc/$pid/status"; do sleep 0.2; done
  rm /run/$1.pid
}

case "$*" in
  daemon-reload) ;;
  'start k3s') start k3s ;;
  'stop k3s' | 'disable --now k3s') stop k3s ;;
  'enable --now edgestore-site.target') start edgestore-replica ;;
  'disable --now edgestore-site.target') stop edgestore-replica ;;
  *) echo "systemctl: unknown command: $*" >&2 && exit 1 ;;
esac
