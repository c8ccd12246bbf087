// Sends one failure with each client for Node.js. Arguments: the URLs of the API and of OTLP, and a trace id.
const { once } = require('node:events');
const pino = require('pino');
const pinoElasticsearch = require('pino-elasticsearch');
const winston = require('winston');
const { ElasticsearchTransport } = require('winston-elasticsearch');
const LokiTransport = require('winston-loki');

const [web, otlp, trace_id] = process.argv.slice(2);

async function main() {
  for (const [app, json] of [['winston-loki', false], ['winston-loki-json', true]]) {
    const transport = new LokiTransport({ host: web, labels: { app }, json, interval: 0.1, onConnectionError: console.error });
    winston.createLogger({ transports: [transport] }).error('payment failed', { trace_id });
    await transport.flush();
  }

  const toLoki = pino.transport({ target: require.resolve('pino-loki'), options: { host: otlp, labels: { app: 'pino-loki' } } });
  pino(toLoki).error({ trace_id }, 'payment failed');
  await once(toLoki, 'ready');
  toLoki.end();

  const transport = new ElasticsearchTransport({ indexPrefix: 'winston-es', flushInterval: 100, clientOpts: { node: otlp } });
  winston.createLogger({ transports: [transport] }).error('payment failed', { trace_id });
  await new Promise((resolve) => transport.client.diagnostic.on('response', (_, result) => result?.body?.items && resolve()));

  const toElasticsearch = pinoElasticsearch({ index: 'pino-es', node: `${web}/elasticsearch`, flushInterval: 100 });
  pino(toElasticsearch).error({ trace_id }, 'payment failed');
  toElasticsearch.end();
  await once(toElasticsearch, 'insert');
  process.exit(0);
}

main();
