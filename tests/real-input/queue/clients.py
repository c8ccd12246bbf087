"""Sends messages as Python services do, to a queue of their own and to one that a queue-bridge reads and forwards.

A reader of both must see the same message. Arguments: the port of RabbitMQ.
"""

import asyncio
import datetime
import decimal
import sys
import time

import aio_pika
import pika
from cloudevents.core.bindings.rabbitmq import to_binary
from cloudevents.core.formats.json import JSONFormat
from cloudevents.core.v1.event import CloudEvent

PORT = int(sys.argv[1])
DIRECT, INTO, BEHIND = "direct", "in", "out"
TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-03"
PATIENCE = 60


def event(number):
    attributes = {"id": f"event-{number}", "source": "/shop", "type": "order.paid", "urgent": True, "subject": "50%25 off"}
    return to_binary(CloudEvent(attributes={**attributes, "datacontenttype": "application/json"}, data={"order": 7}), JSONFormat())


async def send_by_aio_pika():
    connection = await aio_pika.connect(port=PORT)
    async with connection:
        channel = await connection.channel()
        await channel.declare_queue(DIRECT, durable=True, arguments={"x-queue-type": "quorum"})
        now = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        binary = event(7)
        messages = [
            aio_pika.Message(
                b'{"order": 1}', content_type="application/json; charset=utf-8", content_encoding="utf-8", message_id="aio-pika",
                headers={"retry": 1.1, "at": time.time(), "small": 7, "large": 3_000_000_000, "Traceparent": TRACE},
                correlation_id="c-1", reply_to="answers", priority=5, expiration=600, timestamp=now, type="order", app_id="shop",
                user_id="guest",
            ),
            aio_pika.Message(b"1.10", message_id="text"),
            aio_pika.Message(binary.body, content_type=binary.content_type, headers=binary.headers, message_id="event"),
        ]
        for message in messages:
            for queue in (DIRECT, INTO):
                await channel.default_exchange.publish(message, routing_key=queue)
        return len(messages)


def send_by_pika(channel):
    headers = {
        "large": 3_000_000_000, "raw": b"\x00\xff", "nothing": None, "list": [None, 5, "a"], "price": decimal.Decimal("12.5"),
        "urgent": True, "table": {"deep": {"n": 1}}, "at": datetime.datetime(2026, 12, 24, 18), "euro": "€",
    }
    properties = pika.BasicProperties(
        content_type="application/x-msgpack", message_id="pika", headers=headers, expiration="600000", delivery_mode=2)
    binary = event(7)
    event_properties = pika.BasicProperties(content_type=binary.content_type, headers=binary.headers)
    for queue in (DIRECT, INTO):
        channel.basic_publish("", queue, b"\x81\xa1a\x01", properties)
        channel.basic_publish("", queue, binary.body, event_properties)
    return 2


def until_there(read):
    begun = time.monotonic()
    while (message := read()) is None:
        assert time.monotonic() - begun < PATIENCE, "a message does not arrive"
        time.sleep(0.02)
    return message


def read_by_pika(channel, queue):
    def read():
        method, properties, body = channel.basic_get(queue, auto_ack=True)
        return None if method is None else (properties, body)

    properties, body = until_there(read)
    return {**vars(properties), "body": body}


async def read_by_aio_pika(count):
    connection = await aio_pika.connect(port=PORT)
    async with connection:
        channel = await connection.channel()
        found = {}
        for name in (DIRECT, BEHIND):
            queue = await channel.get_queue(name)
            messages, begun = [], time.monotonic()
            while len(messages) < count:
                assert time.monotonic() - begun < PATIENCE, f"{name} has {len(messages)} of {count} messages"
                message = await queue.get(no_ack=True, fail=False)
                messages += [message] if message else []
            found[name] = [{**dict(message.properties), "body": message.body} for message in messages]
        return found


def check(direct, behind):
    """Only what the documentation names may differ."""
    for name in ("delivery_mode", "user_id", "cluster_id"):
        direct.pop(name, None), behind.pop(name, None)
    direct["headers"] = direct["headers"] or {}
    direct["message_id"] = direct["message_id"] or direct["headers"]["ce-id"]
    behind["headers"].pop("outrigger-sequence")
    behind["headers"].pop("outrigger-via")
    before, after = direct.pop("expiration"), behind.pop("expiration")
    assert (before is None) == (after is None), (before, after)
    assert before is None or 0 < int(after) <= int(before), (before, after)
    assert direct == behind, f"\nsent    {direct}\narrived {behind}"


def main():
    connection = pika.BlockingConnection(pika.ConnectionParameters("127.0.0.1", PORT))
    channel = connection.channel()
    for reader in ("pika", "aio-pika"):
        count = asyncio.run(send_by_aio_pika()) + send_by_pika(channel)
        if reader == "pika":
            pairs = [(read_by_pika(channel, DIRECT), read_by_pika(channel, BEHIND)) for _ in range(count)]
        else:
            found = asyncio.run(read_by_aio_pika(count))
            pairs = list(zip(found[DIRECT], found[BEHIND]))
        for direct, behind in pairs:
            check(direct, behind)
        print(f"{reader}: {count} messages are the same")
    connection.close()


main()
