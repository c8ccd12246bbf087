"""Does what a broker's operators and other users do.

Arguments: `rabbitmq` or `kafka`, the broker's address, a method of the class below, and its arguments as a JSON list.
An address of Kafka that begins with `admin@` signs in as that user.
"""

import argparse
import json
import shlex
import sys
import time

import confluent_kafka
import pika
from confluent_kafka import admin
from pika.adapters.utils.connection_workflow import AMQPConnectorException

TIMEOUT = 60


def wait(futures):
    return [future.result(TIMEOUT) for future in futures.values()]


class RabbitMq:
    def __init__(self, address):
        self.nodes = [pika.URLParameters(f"amqp://{node}") for node in address.split(",")]
        self.channel = pika.BlockingConnection(self.nodes).channel()
        self.channel.confirm_delivery()

    def create(self, topic, kind="topic"):
        self.channel.exchange_declare(topic, kind, durable=True)

    def bind(self, topic, queue, key, arguments):
        self.create(topic)
        self.channel.queue_declare(queue, durable=True, arguments=arguments)
        self.channel.queue_bind(queue, topic, key)

    def declare(self, queue, options):
        self.channel.queue_declare(queue, **options)

    def recreate(self, topic):
        self.channel.exchange_delete(topic)
        self.bind(topic, f"{topic}.neighbour", "#", {})

    def replace(self, topic, queue):
        """Creates a topic anew, with a replicated queue for `follow`."""
        self.channel.exchange_delete(topic)
        self.bind(topic, queue, "#", {"x-queue-type": "quorum"})

    def follow(self, _topic, queue):
        """Prints payloads until it is killed."""
        while True:
            try:
                channel = pika.BlockingConnection(self.nodes).channel()
                for method, _, payload in channel.consume(queue):
                    print(payload.decode(), flush=True)
                    channel.basic_ack(method.delivery_tag)
            except (pika.exceptions.AMQPError, AMQPConnectorException):
                time.sleep(0.5)

    def expect(self, queue, payload):
        _, _, found = next(self.channel.consume(queue, inactivity_timeout=TIMEOUT))
        assert found == payload.encode(), found

    def delete_queue(self, queue):
        self.channel.queue_delete(queue)

    def purge(self, queue):
        self.channel.queue_purge(queue)

    def publish_expired(self, topic):
        """Publishes a message with a binary correlation id, which the broker dead-letters unless it is consumed at once."""
        self.channel.basic_publish(topic, topic, b"7", pika.BasicProperties(correlation_id=b"\xff", expiration="0"))

    def publish(self, topic, headers):
        self.channel.basic_publish(topic, "native", b"native", pika.BasicProperties(headers=headers))

    def derive(self, source, topic, payloads):
        """Publishes payloads with all properties of a message from the source."""
        _, properties, _ = next(self.channel.consume(f"{source}.neighbour", inactivity_timeout=TIMEOUT))
        properties.expiration = None
        for payload in payloads:
            self.channel.basic_publish(topic, topic, payload, properties)


class Kafka:
    def __init__(self, address):
        user, _, servers = address.rpartition("@")
        self.settings = {"bootstrap.servers": servers}
        if user:
            self.settings |= {"security.protocol": "sasl_plaintext", "sasl.mechanism": "PLAIN"}
            self.settings |= {"sasl.username": user, "sasl.password": "secret"}
        self.admin = admin.AdminClient(self.settings)

    def create(self, topic, partitions=1, config=None):
        replicas = len(self.settings["bootstrap.servers"].split(","))
        wait(self.admin.create_topics([admin.NewTopic(topic, partitions, replicas, config=config or {})]))

    def recreate(self, topic, config=None, partitions=1):
        wait(self.admin.delete_topics([topic]))
        try:
            self.create(topic, partitions, config)
        except confluent_kafka.KafkaException as error:
            # The queue-bridge may be quicker.
            assert error.args[0].name() == "TOPIC_ALREADY_EXISTS", error

    def replace(self, topic, _group):
        """Keeps the broker's number of partitions. With another, producers disagree for a while on the partition of a key."""
        self.recreate(topic, {"min.insync.replicas": "2"}, -1)

    def follow(self, topic, group):
        """Prints payloads until it is killed."""
        settings = {"group.id": group, "auto.offset.reset": "earliest", "topic.metadata.refresh.interval.ms": 2000}
        consumer = confluent_kafka.Consumer(self.settings | settings | {"session.timeout.ms": 10000})
        consumer.subscribe([topic])
        while True:
            record = consumer.poll(1)
            if record is not None and not record.error():
                print(record.value().decode(), flush=True)

    def configure(self, topic, config):
        wait(self.admin.alter_configs([admin.ConfigResource("topic", topic, set_config=config)]))

    def delete_records(self, topic, offset):
        wait(self.admin.delete_records([confluent_kafka.TopicPartition(topic, 0, offset)]))

    def produce(self, topic, partition, key, payloads, headers=None):
        producer = confluent_kafka.Producer(self.settings)
        for payload in payloads:
            producer.produce(topic, payload, key, partition=partition, headers=headers or [])
        assert producer.flush(TIMEOUT) == 0

    def first_record(self, topic):
        consumer = confluent_kafka.Consumer(self.settings | {"group.id": "neighbour"})
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
        return consumer.poll(TIMEOUT)

    def derive(self, source, topic, payloads):
        """Publishes payloads with all headers of the first record of the source, as Kafka Streams does."""
        self.produce(topic, 0, None, payloads, self.first_record(source).headers())

    def await_compaction(self, topic):
        deadline = time.monotonic() + TIMEOUT
        while self.first_record(topic).offset() == 0:
            assert time.monotonic() < deadline
            time.sleep(1)

    def apply(self, script):
        """Carries out the calls of kafka-topics.sh and kafka-acls.sh in a script, without starting Java for each."""
        parser = argparse.ArgumentParser()
        for flag in ["--create", "--if-not-exists", "--add"]:
            parser.add_argument(flag, action="store_true")
        for option in ["--topic", "--group", "--partitions", "--replication-factor", "--allow-principal"]:
            parser.add_argument(option)
        parser.add_argument("--resource-pattern-type", default="literal")
        parser.add_argument("--config", action="append")
        parser.add_argument("--operation", action="append", default=[])
        for line in script.replace("\\\n", "").splitlines():
            if not line.startswith("kafka-"):
                continue
            call = parser.parse_args(shlex.split(line)[2:])
            if call.create:
                self.create(call.topic, int(call.partitions), dict(pair.split("=") for pair in call.config))
            for operation in call.operation:
                resource = ("topic", call.topic) if call.topic else ("group", call.group)
                operation = operation.replace("Configs", "_configs")
                acl = admin.AclBinding(*resource, call.resource_pattern_type, call.allow_principal, "*", operation, "allow")
                wait(self.admin.create_acls([acl]))


broker = {"rabbitmq": RabbitMq, "kafka": Kafka}[sys.argv[1]](sys.argv[2])
getattr(broker, sys.argv[3])(*json.loads(sys.argv[4]))
