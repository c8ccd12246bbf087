"""Publishes, pulls and settles with the client that openapi-python-client made as `queue_client`.

Arguments: the URL of the queue-bridge, and the topic.
"""

import io
import sys

from queue_client import Client, models
from queue_client.api.messages import publish_batch, publish_message, pull_messages, settle_messages
from queue_client.api.subscriptions import put_subscription
from queue_client.types import File

client, topic = Client(sys.argv[1], raise_on_unexpected_status=True), sys.argv[2]

settings = models.PutSubscriptionBody.from_dict({"filter": {"not": {"any": [{"exact": {"region": "test"}}]}}})
subscription = put_subscription.sync(topic, "billing", client=client, body=settings)
assert subscription.filter_.not_.any_[0].exact["region"] == "test", subscription

order = models.PublishMessageJsonBody.from_dict({"order": 1})
stored = publish_message.sync(topic, client=client, body=order, idempotency_key="order-1", outrigger_ordering_key="shop-7")
assert (stored.id, stored.duplicate) == ("order-1", False), stored
assert publish_message.sync(topic, client=client, body=order, idempotency_key="order-1").duplicate
publish_message.sync(topic, client=client, body=File(io.BytesIO(bytes([0, 159, 146, 150]))))

Message = models.PublishBatchBodyMessagesItem
batch = models.PublishBatchBody([Message(data={"order": 2}), Message(ordering_key="k" * 10_000)])
results = publish_batch.sync(topic, client=client, body=batch).results
assert [type(result) for result in results] == [models.Stored, models.Refused], results

pull = models.PullMessagesBody(max_messages=10, wait_ms=30_000)
first, binary, second = pull_messages.sync(topic, "billing", client=client, body=pull).messages
assert (first.data, first.ordering_key, first.content_type) == ({"order": 1}, "shop-7", "application/json"), first
assert (binary.data_base64, second.data) == ("AJ+Slg==", {"order": 2}), (binary, second)

Settlement = models.SettleMessagesBodyItem
Action = models.SettleMessagesBodyItemAction
settlements = [Settlement(receipt=message.receipt, action=Action.ACK) for message in (first, binary)]
settlements.append(Settlement(receipt=second.receipt, action=Action.REJECT, error="no such address"))
results = settle_messages.sync(topic, "billing", client=client, body=settlements).results
assert [result.result for result in results] == ["done"] * 3, results

error = publish_message.sync(topic, client=client, body=order, outrigger_delay="soon")
assert isinstance(error, models.Error) and "outrigger-delay" in error.error.message, error
