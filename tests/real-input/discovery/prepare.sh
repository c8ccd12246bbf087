#!/bin/sh
# Builds Prometheus 3 into target/real-input/discovery, once. Debian's build has no discovery for Kubernetes.
# Without a recent Go, it installs one with micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/discovery
mkdir -p "$target"
target=$(cd "$target" && pwd)

# The module v0.316.0 is the release 3.16.0.
module=github.com/prometheus/prometheus@v0.316.0
release=3.16.0
if [ "$(cat "$target/prepared" 2>/dev/null || true)" = "$module" ]; then exit 0; fi

# The clients of the clouds would take most of the build.
build() {
    GOBIN=$target go install -tags remove_all_sd,enable_kubernetes_sd,enable_dns_sd \
        -ldflags "-X github.com/prometheus/common/version.Version=$release" "${module%@*}/cmd/prometheus@${module#*@}"
}
PATH=$target/go/bin:$PATH
if ! { command -v go > /dev/null && build; }; then
    micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
    hash -r
    build
fi
printf '%s\n' "$module" > "$target/prepared"
