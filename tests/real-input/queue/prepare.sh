#!/bin/sh
# Installs the clients of RabbitMQ that the tests of the queue use, by their list, into target/real-input/queue, and RabbitMQ 4.
# Does nothing when that was done before with the same list. Needs python3 with venv, and micromamba.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
target=${OUTRIGGER_REAL_INPUT:-$here/../../../target/real-input}/queue
mkdir -p "$target"
target=$(cd "$target" && pwd)

python=python3
if [ -x /usr/bin/python3 ]; then python=/usr/bin/python3; fi

wanted=$(cat "$here/requirements.txt" "$0" | cksum)
if [ "$(cat "$target/prepared" 2>/dev/null || true)" != "$wanted" ]; then
    rm -rf "$target/venv" "$target/rabbitmq" "$target/prepared"
    "$python" -m venv "$target/venv"
    "$target/venv/bin/pip" install --quiet --disable-pip-version-check --requirement "$here/requirements.txt"
    micromamba create --yes --quiet --prefix "$target/rabbitmq" --override-channels --channel conda-forge rabbitmq-server=4.2.5
    printf '%s\n' "$wanted" > "$target/prepared"
fi
cp "$here/clients.py" "$target/"
