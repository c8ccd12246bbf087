import { render, type ComponentChild } from 'preact';
import { expect, test } from 'vitest';
import type { Record_ } from '../../api/client';
import type { Span, Trace, TraceSummary } from '../../lib/spans';
import { Clocks, Finding } from '.';
import { Logs, rangeOf, recordsOf } from './logs';
import { causeOf, treeOf, type Node } from '../../lib/tree';

const span: Span = {
  time: '',
  time_unix_nano: '1',
  duration_nano: 18e6,
  sequence: '1',
  service: 'cart.shop',
  name: 'cart:80/*',
  trace_id: 't',
  span_id: 'a',
};
const resource = { 'outrigger.proxy': 'inbound' };
const record = (service: string, more = {}) =>
  ({ id: service, time_unix_nano: '1', service, body: 'GET /', ...more }) as unknown as Record_;

function textsOf(view: ComponentChild, selector: string): string[] {
  const root = document.createElement('div');
  render(view, root);
  return [...root.querySelectorAll(selector)].map((element) => element.textContent.replace(/\s/g, ' '));
}

test('a span without records of its own leads to those of its service, else of its trace', () => {
  const search = (logs: Record_[], has_more_logs = false) => recordsOf(span, { logs, has_more_logs }).q;
  expect(search([record('cart'), record('cart', { span_id: 'a' })])).toBe('trace_id:t span_id:a');
  expect(search([record('web', { span_id: 'b' }), record('cart')])).toBe('trace_id:t service=cart');
  expect(search([record('cart', { span_id: 'b' })])).toBe('trace_id:t service=cart');
  expect(search([record('cart', { span_id: 'b' })], true)).toBe('trace_id:t span_id:a');
  expect(search([record('car')])).toBe('trace_id:t');
});

test('the headline says that a span failed, and with which status', () => {
  const headline = (more: Partial<Span>) => {
    const tree = treeOf([{ ...span, status: 'error', ...more }]);
    return textsOf(
      <Finding root={tree.nodes[0] as Node} cause={causeOf(tree)} slow={null} usual={undefined} />,
      'h1',
    )[0];
  };
  expect(headline({ resource, attributes: { 'http.status_code': '500' } })).toBe(
    'cart.shop: cart:80/* failed with 500 after 18 ms',
  );
  expect(headline({ resource, attributes: { 'http.status_code': '0' } })).toBe(
    'cart.shop: cart:80/* failed after 18 ms',
  );
  expect(
    headline({ resource, attributes: { 'http.response.status_code': 503, 'outrigger.proxy.refusal': 'no_route' } }),
  ).toContain('failed with 503, refused by the proxy');
  expect(headline({ status_message: 'timeout' })).toBe('cart.shop: cart:80/*, timeout after 18 ms');
});

test('the lines of a sidecar are marked', () => {
  expect(
    textsOf(
      <Logs trace={{ logs: [record('cart', { resource }), record('web')] } as Trace} begun={null} chosen="" id="t" />,
      'li p',
    ),
  ).toEqual(['sidecar in GET /', 'GET /']);
});

test('a wrong clock is named', () => {
  const trace = {
    clock_skews: [
      { service: 'stock', offset_nano: -5.003e9 },
      { service: 'bank', offset_nano: 3e8 },
    ],
  } as TraceSummary;
  const lines = textsOf(<Clocks trace={{ trace }} />, 'p').map((line) => line.split('. ')[0]);
  expect(lines).toEqual(['Clock skew: stock is 5.00 s behind', 'Clock skew: bank is 300 ms ahead']);
});

test('a span that got a new id leads to the records with the id that it was sent with', () => {
  const renamed = { ...span, attributes: { 'outrigger.sent_span_id': 'b' } };
  expect(recordsOf(renamed, { logs: [record('cart', { span_id: 'a' })], has_more_logs: false }).q).toBe(
    'trace_id:t span_id:b',
  );
});

test('the logs of a trace are searched at its own time, also those that came long after its spans', () => {
  const spans = [{ ...span, time: '2026-03-01T12:00:00Z' }];
  expect(rangeOf({ spans, logs: [record('cart', { time: '2026-03-01T15:00:00Z' })] })).toMatchObject({
    start: '2026-03-01T11:30:00.000Z',
    end: '2026-03-01T15:30:00.000Z',
  });
});
