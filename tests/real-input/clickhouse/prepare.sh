#!/bin/sh
# Installs ClickHouse into target/real-input/clickhouse. Does nothing when that was done before. Needs npm.
#
# Debian's server is too old. The makers' library chDB contains clickhouse-local, which can listen like a server; node.py starts it.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/clickhouse
mkdir -p "$target"
cd "$target"

case $(uname -m) in
    aarch64) wanted=@chdb/lib-linux-arm64-gnu@26.7.3-stable.1 ;;
    *) wanted=@chdb/lib-linux-x64-gnu@26.7.3-stable.1 ;;
esac
if [ "$(cat prepared 2>/dev/null || true)" != "$wanted" ]; then
    rm -f prepared
    archive=$(npm pack --silent "$wanted")
    tar -xzf "$archive" --strip-components 1 package/libchdb.so
    rm "$archive"
    printf '%s\n' "$wanted" > prepared
fi
