// Publishes three orders to a topic with AWS's SDK, and then consumes its subscription `billing` with sqs-consumer.

import { GetQueueUrlCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { Consumer } from 'sqs-consumer';

const topic = process.argv[2];
const sqs = new SQSClient({});

async function urlOf(name) {
  const { QueueUrl } = await sqs.send(new GetQueueUrlCommand({ QueueName: name }));
  return QueueUrl;
}

for (const body of ['주문', 'flaky', 'poison']) {
  await sqs.send(new SendMessageCommand({ QueueUrl: await urlOf(topic), MessageBody: body }));
}

const consumer = Consumer.create({
  sqs,
  queueUrl: await urlOf(`${topic}.billing`),
  messageSystemAttributeNames: ['ApproximateReceiveCount'],
  terminateVisibilityTimeout: true,
  authenticationErrorTimeout: 200,
  handleMessage: async (message) => {
    const isFirst = message.Attributes.ApproximateReceiveCount === '1';
    if (message.Body === 'poison' || (message.Body === 'flaky' && isFirst)) throw new Error(message.Body);
    process.stdout.write(`done ${message.Body}\n`);
    return message;
  },
});
consumer.on('error', (error) => process.stderr.write(`${error.message}\n`));
consumer.start();
