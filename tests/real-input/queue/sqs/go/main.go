// Publishes three orders to a topic with AWS's SDK, and then consumes its subscription `billing`.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	topic := os.Args[1]
	client := sqs.NewFromConfig(must(config.LoadDefaultConfig(ctx)))
	_, err := client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new(topic + ".biling")})
	if _, isMissing := errors.AsType[*types.QueueDoesNotExist](err); !isMissing {
		log.Fatalf("a mistyped queue gave %v", err)
	}

	topicURL := must(client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: &topic})).QueueUrl
	for _, body := range []string{"주문", "flaky", "poison"} {
		must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: topicURL, MessageBody: &body}))
	}

	url := must(client.GetQueueUrl(ctx, &sqs.GetQueueUrlInput{QueueName: new(topic + ".billing")})).QueueUrl
	for {
		if err := consume(ctx, client, url); err != nil {
			log.Print(err)
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// consume handles one batch. A message that has failed returns when its lease ends.
func consume(ctx context.Context, client *sqs.Client, url *string) error {
	received, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
		QueueUrl:                    url,
		MaxNumberOfMessages:         10,
		WaitTimeSeconds:             20,
		MessageSystemAttributeNames: []types.MessageSystemAttributeName{"All"},
	})
	if err != nil {
		return err
	}
	for _, message := range received.Messages {
		body := *message.Body
		if body == "poison" || (body == "flaky" && message.Attributes["ApproximateReceiveCount"] == "1") {
			continue
		}
		fmt.Println("done", body)
		if _, err := client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: url, ReceiptHandle: message.ReceiptHandle}); err != nil {
			return err
		}
	}
	return nil
}
