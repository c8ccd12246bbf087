#!/usr/bin/env bash
# A quorum queue of RabbitMQ forgets acknowledgements that a consumer sends just before it closes its channel in good order.
#
# Seen with RabbitMQ 4.2.5 and py-amqp 5.3.1. A consumer acknowledges 200 messages one by one, and closes. The broker confirms the close,
# but only the first 33 messages are gone, and the others are delivered again. A round trip on the channel does not help. A classic queue
# forgets none, and neither does a quorum queue after a pause or a cancel. The output, in which 167 can be less on a very fast disk, is:
#
#   classic, close: 0 are back
#   quorum, close: 167 are back
#   quorum, round trip: 167 are back
#   quorum, pause: 0 are back
#   quorum, cancel: 0 are back
#
# Installs both in a temporary folder, and fails when the behaviour is another one.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create --yes --quiet --prefix "$folder/env" --override-channels --channel conda-forge rabbitmq-server=4.2.5
python3 -m pip install --quiet --target "$folder/python" amqp==5.3.1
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
import socket
import time

import amqp

COUNT = 200


def connect():
    for _ in range(120):
        try:
            connection = amqp.Connection("127.0.0.1:" + os.environ["RABBITMQ_NODE_PORT"])
            connection.connect()
            return connection
        except OSError:
            time.sleep(0.5)
    raise SystemExit("RabbitMQ did not start")


def returned(kind, ending):
    queue = f"{kind} {ending}"
    connection = connect()
    channel = connection.channel()
    channel.queue_declare(queue, durable=True, auto_delete=False, arguments={"x-queue-type": kind})
    for _ in range(COUNT):
        channel.basic_publish(amqp.Message("order"), routing_key=queue)
    channel.basic_qos(0, COUNT, False)
    messages = []
    channel.basic_consume(queue, consumer_tag="billing", callback=messages.append)
    while len(messages) < COUNT:
        connection.drain_events(30)
    time.sleep(0.5)
    # The frames leave together, as they do from a client that buffers its writes.
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    for message in messages:
        channel.basic_ack(message.delivery_tag)
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
    if ending == "round trip":
        channel.queue_declare(queue, passive=True)
    elif ending == "pause":
        time.sleep(0.5)
    elif ending == "cancel":
        channel.basic_cancel("billing")
    channel.close()
    time.sleep(1)
    count = connection.channel().queue_declare(queue, passive=True).message_count
    connection.close()
    return count


for kind, ending, forgets in [
    ("classic", "close", False),
    ("quorum", "close", True),
    ("quorum", "round trip", True),
    ("quorum", "pause", False),
    ("quorum", "cancel", False),
]:
    count = returned(kind, ending)
    print(f"{kind}, {ending}: {count} are back")
    assert (count > 0) == forgets
PYTHON
