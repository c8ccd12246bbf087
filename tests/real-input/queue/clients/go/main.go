// Publishes, pulls and settles with the client that openapi-generator made in the folder queue-bridge.
//
// Arguments: the URL of the queue-bridge, and the topic.
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"strings"

	queue "example.com/generated/queue-bridge"
)

func must[T any](value T, _ *http.Response, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}

func check(holds bool, value any) {
	if !holds {
		log.Panicf("unexpected %+v", value)
	}
}

func main() {
	config := queue.NewConfiguration()
	config.Servers = queue.ServerConfigurations{{URL: os.Args[1]}}
	client := queue.NewAPIClient(config)
	topic := os.Args[2]
	ctx := context.Background()

	settings := queue.PutSubscriptionRequest{Start: "latest"}
	settings.SetFilter(queue.PutSubscriptionRequestFilter{Not: &queue.Filter{Exact: &map[string]string{"region": "test"}}})
	subscription := must(client.SubscriptionsAPI.PutSubscription(ctx, topic, "billing").PutSubscriptionRequest(settings).Execute())
	check(subscription.Filter.Not.GetExact()["region"] == "test", subscription)

	publish := client.MessagesAPI.PublishMessage(ctx, topic).Body(map[string]any{"order": 1})
	stored := must(publish.IdempotencyKey("order-1").OutriggerOrderingKey("shop-7").Execute()).Stored
	check(stored.Id == "order-1" && !stored.Duplicate, stored)

	batch := make([]queue.PublishBatchRequestMessagesInner, 3)
	batch[0].SetDataBase64("AJ+Slg==")
	batch[1].SetData(map[string]any{"order": 2})
	batch[2].SetOrderingKey(strings.Repeat("k", 10_000))
	outcomes := must(client.MessagesAPI.PublishBatch(ctx, topic).PublishBatchRequest(*queue.NewPublishBatchRequest(batch)).Execute())
	check(outcomes.Results[1].Stored != nil && outcomes.Results[2].Refused != nil, outcomes)

	pull := queue.NewPullMessagesRequest()
	pull.SetWaitMs(30_000)
	pulled := must(client.MessagesAPI.PullMessages(ctx, topic, "billing").PullMessagesRequest(*pull).Execute()).Messages
	check(pulled[0].GetOrderingKey() == "shop-7" && pulled[1].GetDataBase64() == "AJ+Slg==", pulled)

	settlements := []queue.SettleMessagesRequestInner{
		{Receipt: pulled[0].Receipt, Action: "ack"},
		{Receipt: pulled[1].Receipt, Action: "ack"},
		{Receipt: pulled[2].Receipt, Action: "reject", Error: new("no such address")},
	}
	settled := must(client.MessagesAPI.SettleMessages(ctx, topic, "billing").SettleMessagesRequestInner(settlements).Execute())
	for _, receipt := range settled.Results {
		check(receipt.Result == "done", receipt)
	}
}
