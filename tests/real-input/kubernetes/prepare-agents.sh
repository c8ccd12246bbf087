#!/bin/sh
# Builds an OpenTelemetry Collector and kube-state-metrics into target/real-input/kubernetes-agents, once.
# Without a recent Go, it installs one with micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/kubernetes-agents
mkdir -p "$target"
target=$(cd "$target" && pwd)

cd "$here/agents"
wanted=$(cat go.mod go.sum main.go | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$wanted" ]; then exit 0; fi

PATH=$target/go/bin:$PATH
if ! go list -m > /dev/null 2>&1; then
    micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
    hash -r
fi
# One module holds both programs, so Kubernetes' large client is compiled once. Without optimisation the build is shorter.
build() {
    CGO_ENABLED=0 go build -buildvcs=false -gcflags=all='-N -l -dwarf=false' -ldflags='-s -w' -o "$target/$1" "$2"
}
build otelcol .
build kube-state-metrics k8s.io/kube-state-metrics/v2
printf '%s\n' "$wanted" > "$target/prepared"
