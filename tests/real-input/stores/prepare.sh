#!/bin/sh
# Installs MinIO and SeaweedFS of conda-forge into target/real-input/stores, for `cargo xtask test bucket network --long`. Skips a store that is
# installed already, or whose program OUTRIGGER_MINIO or OUTRIGGER_SEAWEEDFS names. Needs micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/stores
mkdir -p "$target"
target=$(cd "$target" && pwd)

prepare() {
    package=$1 version=$2 named=$3
    if [ -n "$named" ] || [ "$(cat "$target/$package/prepared" 2>/dev/null || true)" = "$version" ]; then
        return
    fi
    if ! command -v micromamba > /dev/null; then
        echo "install micromamba, which fetches $package" >&2
        exit 1
    fi
    rm -rf "${target:?}/$package"
    micromamba create --yes --quiet --prefix "$target/$package" --override-channels --channel conda-forge "$package=$version"
    printf '%s\n' "$version" > "$target/$package/prepared"
}

prepare minio-server 2025.01.20.14.49.07 "${OUTRIGGER_MINIO:-}"
prepare seaweedfs 4.18 "${OUTRIGGER_SEAWEEDFS:-}"
