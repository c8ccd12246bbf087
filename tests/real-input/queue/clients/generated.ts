// Publishes, pulls and settles with the client that @hey-api/openapi-ts made in `queue_client`.
//
// Arguments: the URL of the queue-bridge, and the topic.

import assert from "node:assert/strict";
import { client } from "./queue_client/client.gen";
import { publishBatch, publishMessage, pullMessages, putSubscription, settleMessages } from "./queue_client";

async function main(baseUrl: string, topic: string) {
  client.setConfig({ baseUrl });
  const onTopic = { path: { topic }, throwOnError: true } as const;
  const onSubscription = { path: { topic, subscription: "billing" }, throwOnError: true } as const;

  const filter = { not: { any: [{ exact: { region: "test" } }] } };
  assert.deepEqual((await putSubscription({ ...onSubscription, body: { filter } })).data.filter, filter);

  const headers = { "idempotency-key": "order-1", "outrigger-ordering-key": "shop-7" };
  const stored = (await publishMessage({ ...onTopic, headers, body: { order: 1 } })).data;
  assert("id" in stored && stored.id === "order-1" && !stored.duplicate);

  const messages = [{ data_base64: "AJ+Slg==" }, { data: { order: 2 } }, { ordering_key: "k".repeat(10_000) }];
  const outcomes = (await publishBatch({ ...onTopic, body: { messages } })).data.results;
  assert.deepEqual(outcomes.map((outcome) => "error" in outcome), [false, false, true]);

  const pulled = await pullMessages({ ...onSubscription, body: { max_messages: 10, wait_ms: 30_000 } });
  const [first, binary, second] = pulled.data.messages;
  assert.deepEqual([first.data, first.ordering_key, first.content_type], [{ order: 1 }, "shop-7", "application/json"]);
  assert.deepEqual([binary.data_base64, second.data], ["AJ+Slg==", { order: 2 }]);

  const settled = await settleMessages({
    ...onSubscription,
    body: [
      { receipt: first.receipt, action: "ack" },
      { receipt: binary.receipt, action: "ack" },
      { receipt: second.receipt, action: "reject", error: "no such address" },
    ],
  });
  assert.deepEqual(settled.data.results.map(({ result }) => result), ["done", "done", "done"]);

  const { error } = await publishMessage({ path: { topic }, headers: { "outrigger-delay": "soon" }, body: {} });
  assert.match(error?.error.message ?? "", /outrigger-delay/);
}

main(process.argv[2], process.argv[3]);
