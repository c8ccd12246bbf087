#!/bin/sh
# Installs a real API server of Kubernetes from conda-forge into target/real-input/kubernetes-server, once. Needs micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/kubernetes-server

wanted="kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16"
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target"
    # shellcheck disable=SC2086
    micromamba create --yes --quiet --prefix "$target" --override-channels --channel conda-forge $wanted
    printf '%s\n' "$wanted" > "$target/prepared"
fi
