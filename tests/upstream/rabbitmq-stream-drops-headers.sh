#!/usr/bin/env bash
# A RabbitMQ stream silently drops the headers of a message that are lists or tables, unless their names begin with `x-`.
#
# Seen with RabbitMQ 4.2.5 and pika 1.4.4. Publisher and consumer both use AMQP 0-9-1, and the publish is confirmed. A quorum queue
# returns all headers of the same message. The output is:
#
#   quorum ['list', 'number', 'table', 'x-table']
#   stream ['number', 'x-table']
#
# Installs both in a temporary folder, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create --yes --quiet --prefix "$folder/env" --override-channels --channel conda-forge rabbitmq-server=4.2.5
python3 -m pip install --quiet --target "$folder/python" pika==1.4.4
free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
set -a
PATH=$folder/env/lib/rabbitmq/sbin:$PATH:$folder/env/bin HOME=$folder PYTHONPATH=$folder/python
ERL_EPMD_ADDRESS=127.0.0.1 ERL_EPMD_PORT=$(free_port) RABBITMQ_DIST_PORT=$(free_port) RABBITMQ_NODE_PORT=$(free_port)
RABBITMQ_NODENAME=finding@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 RABBITMQ_PID_FILE=$folder/pid
RABBITMQ_MNESIA_BASE=$folder/data RABBITMQ_LOG_BASE=$folder/log RABBITMQ_ENABLED_PLUGINS_FILE=$folder/plugins
set +a
rabbitmq-server > server.log 2>&1 &
trap 'kill "$(cat "$folder/pid")"; wait; epmd -kill > /dev/null; rm -rf "$folder"' EXIT
python3 - <<'PYTHON'
import os
import pika

address = pika.ConnectionParameters("127.0.0.1", int(os.environ["RABBITMQ_NODE_PORT"]), connection_attempts=60)
connection = pika.BlockingConnection(address)
headers = {"list": [1], "number": 5, "table": {"a": 1}, "x-table": {"a": 1}}
for kind, expected in [("quorum", list(headers)), ("stream", ["number", "x-table"])]:
    channel = connection.channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=1)
    channel.queue_declare(kind, durable=True, arguments={"x-queue-type": kind})
    channel.basic_publish("", kind, b"order", pika.BasicProperties(headers=headers))
    start = {"x-stream-offset": "first"} if kind == "stream" else {}
    _, properties, _ = next(channel.consume(kind, arguments=start, inactivity_timeout=30))
    kept = [name for name in headers if name in properties.headers]
    print(kind, kept)
    assert kept == expected
PYTHON
