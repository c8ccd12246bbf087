#!/bin/sh
# Installs RabbitMQ 4 into target/real-input/queue. Does nothing when this script has done that before. Needs micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/queue
mkdir -p "$target"
target=$(cd "$target" && pwd)

wanted=$(cksum < "$0")
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/rabbitmq" "$target/prepared"
    micromamba create --yes --quiet --prefix "$target/rabbitmq" --override-channels --channel conda-forge rabbitmq-server=4.2.5
    printf '%s\n' "$wanted" > "$target/prepared"
fi
