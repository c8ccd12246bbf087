#!/bin/sh
# Installs what the real senders and readers of the end-to-end tests need: the gateway and the Python packages into
# target/real-input/venv, the JavaScript packages and the service into target/real-input/node, and what checks Grafana's
# boards and Kubernetes' manifests into folders beside them.
# Does nothing when that was done before with the same lists. Needs Python 3.15, node and npm.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../target/real-input}
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/requirements.txt" "$here/node-service/package-lock.json" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/node" "$target/prepared"
    python3 -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    mkdir "$target/node"
    cp "$here/node-service/package.json" "$here/node-service/package-lock.json" "$target/node/"
    (cd "$target/node" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
    printf '%s\n' "$wanted" > "$target/prepared"
fi
cp "$here/node-service/cart.js" "$target/node/cart.js"

# What checks files of others' formats: Grafana's boards and Kubernetes' manifests.
for checker in boards kubernetes; do
    wanted=$(cat "$here/$checker/package-lock.json" | cksum)
    if [ "$(cat "$target/$checker/prepared" 2>/dev/null || true)" != "$wanted" ]; then
        rm -rf "${target:?}/$checker"
        mkdir "$target/$checker"
        cp "$here/$checker/package.json" "$here/$checker/package-lock.json" "$target/$checker/"
        (cd "$target/$checker" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
        printf '%s\n' "$wanted" > "$target/$checker/prepared"
    fi
    cp "$here/$checker/check.mjs" "$target/$checker/"
done
cp "$here/boards/board.ts" "$target/boards/"
