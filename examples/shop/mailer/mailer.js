// Takes messages from the queue and sends a mail for each. One address is known to refuse all mail: its messages become dead letters.
//
// The agent that is loaded before this file (`--require`) measures requests, the cache and the log.
const { CreateQueueCommand, SQSClient } = require('@aws-sdk/client-sqs');
const { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } = require('@opentelemetry/api');
const { suppressTracing } = require('@opentelemetry/core');
const Redis = require('ioredis');
const log = require('pino')({ name: 'mailer' });
const { Consumer } = require('sqs-consumer');

const sqs = new SQSClient({ maxAttempts: 20 });
const cache = new Redis(process.env.CACHE_URL);
const tracer = trace.getTracer('mailer');

async function send(message) {
  const { to, article } = JSON.parse(message.Body);
  if (to.startsWith('nobody@')) throw new Error(`mailbox ${to} refused the mail`);
  const sent = await cache.incr(`mails:${to}`);
  log.info({ to, article }, `mail ${sent} sent about ${article}`);
}

// The consumer's work belongs to the trace of the order, which came with the message.
function handleMessage(message) {
  const caller = propagation.extract(ROOT_CONTEXT, { traceparent: message.MessageAttributes?.traceparent?.StringValue });
  return tracer.startActiveSpan('send mail', { kind: SpanKind.CONSUMER }, caller, async (span) => {
    try {
      await send(message);
      return message;
    } catch (error) {
      span.recordException(error);
      span.setStatus({ code: SpanStatusCode.ERROR, message: error.message });
      log.error({ err: error }, 'a mail was not sent');
      throw error;
    } finally {
      span.end();
    }
  });
}

async function run() {
  // The queue `mails.mailer` is the subscription `mailer` of the topic `mails`.
  const Attributes = { RedrivePolicy: JSON.stringify({ maxReceiveCount: 1 }) };
  const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: 'mails.mailer', Attributes }));
  const consumer = Consumer.create({
    sqs,
    queueUrl: QueueUrl,
    batchSize: 10,
    messageAttributeNames: ['traceparent'],
    terminateVisibilityTimeout: true,
    authenticationErrorTimeout: 1000,
    handleMessage,
  });
  consumer.on('error', (error) => log.error({ err: error }, 'the queue does not answer; trying again'));
  consumer.start();
}

// The agent takes the signal for itself, and Node then goes on. It has a second to send what it holds.
process.once('SIGTERM', () => setTimeout(() => process.exit(0), 1000));
// To wait for work is no work: a span of twenty seconds would look like a slow call.
context.with(suppressTracing(ROOT_CONTEXT), run);
