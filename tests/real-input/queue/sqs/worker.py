"""Publishes three orders to a topic with boto3, and then consumes its subscription `billing`."""

import sys
import time

import boto3
from botocore.exceptions import BotoCoreError

topic = sys.argv[1]
sqs = boto3.client("sqs")
try:
    sqs.get_queue_url(QueueName=f"{topic}.biling")
    sys.exit("a mistyped queue exists")
except sqs.exceptions.QueueDoesNotExist:
    pass

attributes = {"seal": {"DataType": "Binary", "BinaryValue": b"\xff\x00"}}
bodies = ["주문", "flaky", "poison"]
entries = [
    {"Id": str(index), "MessageBody": body, "MessageAttributes": attributes} for index, body in enumerate(bodies)
]
sent = sqs.send_message_batch(QueueUrl=sqs.get_queue_url(QueueName=topic)["QueueUrl"], Entries=entries)
assert len(sent["Successful"]) == len(bodies), sent

url = sqs.get_queue_url(QueueName=f"{topic}.billing")["QueueUrl"]
while True:
    try:
        received = sqs.receive_message(
            QueueUrl=url, WaitTimeSeconds=20, MessageSystemAttributeNames=["All"], MessageAttributeNames=["All"]
        )
        for message in received.get("Messages", []):
            body = message["Body"]
            assert body not in bodies or message["MessageAttributes"] == attributes, message
            if body == "poison" or (body == "flaky" and message["Attributes"]["ApproximateReceiveCount"] == "1"):
                sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=0)
            else:
                print("done", body, flush=True)
                sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    except BotoCoreError:
        time.sleep(0.2)
