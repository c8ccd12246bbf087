#!/bin/sh
# Builds Sloth into target/real-input/sloth, once, and lets it generate rules for the SLOs beside this script.
# Without a recent Go, it installs one with micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/sloth
mkdir -p "$target"
target=$(cd "$target" && pwd)

module=github.com/slok/sloth@v0.16.0
# It runs for a second, so optimising it would only slow the build.
build() {
    GOBIN=$target go install -gcflags='all=-N -l' "${module%@*}/cmd/sloth@${module#*@}"
}
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$module" ]; then
    PATH=$target/go/bin:$PATH
    if ! { command -v go > /dev/null && build; }; then
        micromamba create --yes --quiet --prefix "$target/go" --override-channels --channel conda-forge 'go-nocgo>=1.27'
        hash -r
        build
    fi
    printf '%s\n' "$module" > "$target/prepared"
fi

for name in availability latency; do
    "$target/sloth" generate --no-log --input "$here/$name.yml" --out "$target/$name.yml"
done
