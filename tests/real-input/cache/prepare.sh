#!/bin/sh
# Installs the clients of Redis that the tests of the cache use, by their lists, and servers of Valkey 9 and Redis 8, into
# target/real-input/cache. Does nothing when that was done before with the same lists. Needs Python 3.15, node, npm and micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/cache
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cat "$here/requirements.txt" "$here/package-lock.json" "$0" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/node_modules" "$target/prepared"
    python3 -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    rm -rf "$target/redis" "$target/valkey" "$target/valkey-server"
    micromamba create --yes --quiet --prefix "$target/redis" --override-channels --channel conda-forge redis-server=8.8.0
    micromamba create --yes --quiet --prefix "$target/valkey" --override-channels --channel conda-forge valkey-server=9.1.0
    ln -s valkey/bin/valkey-server "$target/valkey-server"
    cp "$here/package.json" "$here/package-lock.json" "$target/"
    (cd "$target" && npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error)
    printf '%s\n' "$wanted" > "$target/prepared"
fi
cp "$here/clients.js" "$here/clients.py" "$here/compare.py" "$target/"
