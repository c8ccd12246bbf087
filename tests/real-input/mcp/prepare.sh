#!/bin/sh
# Installs the official clients of the Model Context Protocol into target/real-input/mcp.
# Does nothing when that was done before with the same lists. Needs Python 3.15, node and npm.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/mcp
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/requirements.txt" "$here/package-lock.json" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/node_modules" "$target/prepared"
    python3 -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    cp "$here/package.json" "$here/package-lock.json" "$target/"
    (cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
    printf '%s\n' "$wanted" > "$target/prepared"
fi
cp "$here/agent.py" "$here/editors.mjs" "$target/"
