"""Publishes and consumes with pika or confluent-kafka.

Arguments: `rabbitmq` or `kafka`, the broker's address, the topic, and a job as JSON:

- `group` joins the topic, on RabbitMQ with the pattern `binding`. Then `ready` is printed.
- `publish` lists messages, in the form of the HTTP API. A key or a header that is `{"base64": …}` is sent as bytes.
- `consume` is the number of messages to print, one on each line, in the same form.
"""

import base64
import json
import sys

import confluent_kafka
import pika

BROKER, SERVERS, TOPIC, JOB = *sys.argv[1:4], json.loads(sys.argv[4])
ORDERING_KEY = "outrigger-ordering-key"
TIMEOUT = 120


def decoded(value):
    return base64.b64decode(value["base64"]) if isinstance(value, dict) else value


def headers_of(message):
    return {name: decoded(value) for name, value in message.get("headers", {}).items()}


def body_of(message):
    return json.dumps(message["data"]).encode() if "data" in message else base64.b64decode(message["data_base64"])


def show(body, content_type, **fields):
    is_json = content_type == "application/json"
    payload = {"data": json.loads(body)} if is_json else {"data_base64": base64.b64encode(body).decode()}
    print(json.dumps({"content_type": content_type, **payload, **fields}), flush=True)


def with_pika():
    with pika.BlockingConnection(pika.URLParameters(f"amqp://{SERVERS}")) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.exchange_declare(TOPIC, JOB.get("exchange_type", "topic"), durable=True)
        if "group" in JOB:
            queue = channel.queue_declare(f"{TOPIC}.{JOB['group']}", durable=True).method.queue
            channel.queue_bind(queue, TOPIC, JOB.get("binding", "#"))
        print("ready", flush=True)
        for message in JOB.get("publish", []):
            key = {ORDERING_KEY: message["ordering_key"]} if "ordering_key" in message else {}
            properties = pika.BasicProperties(
                content_type=message.get("content_type"),
                correlation_id=decoded(message.get("correlation_id")),
                headers=headers_of(message) | key,
                delivery_mode=pika.DeliveryMode.Persistent,
            )
            channel.basic_publish(TOPIC, message.get("routing_key", TOPIC), body_of(message), properties, mandatory=True)
        for _ in range(JOB.get("consume", 0)):
            method, properties, body = next(channel.consume(queue, inactivity_timeout=TIMEOUT))
            assert method, "too few messages arrived"
            headers = properties.headers
            key = headers.get(ORDERING_KEY)
            show(body, properties.content_type, headers=headers, ordering_key=key, routing_key=method.routing_key)
            channel.basic_ack(method.delivery_tag)


def produce(producer, messages):
    errors = []
    for message in messages:
        content_type = {"content-type": message["content_type"]} if "content_type" in message else {}
        key, headers = decoded(message.get("ordering_key")), headers_of(message) | content_type
        producer.produce(TOPIC, body_of(message), key, headers=headers, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(TIMEOUT) == 0 and not any(errors), errors


def with_confluent_kafka():
    """The job may also have `producer`, its settings, and `transactions`, each with `publish` and `is_aborted`."""
    servers = {"bootstrap.servers": SERVERS}
    print("ready", flush=True)
    producer = confluent_kafka.Producer(servers | JOB.get("producer", {}))
    produce(producer, JOB.get("publish", []))
    if "transactions" in JOB:
        producer.init_transactions(TIMEOUT)
        for transaction in JOB["transactions"]:
            producer.begin_transaction()
            # Flushes, because an abort discards what has not been sent.
            produce(producer, transaction["publish"])
            (producer.abort_transaction if transaction["is_aborted"] else producer.commit_transaction)(TIMEOUT)
    if "group" in JOB:
        consumer = confluent_kafka.Consumer(servers | {"group.id": JOB["group"], "auto.offset.reset": "earliest"})
        consumer.subscribe([TOPIC])
        for record in consumer.consume(JOB["consume"], TIMEOUT):
            assert not record.error(), record.error()
            headers = {name: value.decode() for name, value in record.headers()}
            key = record.key() and record.key().decode()
            show(record.value(), headers.get("content-type"), headers=headers, ordering_key=key)
        consumer.close()


{"rabbitmq": with_pika, "kafka": with_confluent_kafka}[BROKER]()
