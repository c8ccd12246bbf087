import { expect, test } from 'vitest';
import { plainText, senders } from './senders';

const direct = {
  otlp_grpc: 'http://127.0.0.1:4317',
  otlp_http: 'http://127.0.0.1:4318',
  web: 'http://127.0.0.1:7070',
  queue: null,
  has_credentials: false,
};
const proxied = { ...direct, otlp_http: 'https://ops.example/outrigger', web: 'https://ops.example/outrigger' };

function snippet(name: string, endpoints: typeof direct): string {
  return plainText(senders.find((sender) => sender.name === name)?.text(endpoints) ?? '');
}

test('behind a proxy, the snippets have its path and the prefix for Elasticsearch', () => {
  expect(snippet('Elasticsearch', direct)).toContain('curl http://127.0.0.1:4318/checkout/_doc');
  expect(snippet('Elasticsearch', proxied)).toContain('curl https://ops.example/outrigger/elasticsearch/checkout/_doc');
  expect(snippet('Fluent Bit', direct)).toContain('logs_uri: /v1/logs');
  expect(snippet('Fluent Bit', proxied)).toContain('logs_uri: /outrigger/v1/logs');
});
