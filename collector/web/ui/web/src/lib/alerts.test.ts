import { expect, test } from 'vitest';
import { describeAlert, leadingAlert } from './alerts';

const alert = (labels: Record<string, string>, summary = '') => ({ labels, annotations: { summary } });

test('an alert names its group, unless its summary does', () => {
  const labels = { alertname: 'Slow', severity: 'warning', service: 'pay', shard: '5' };
  expect(describeAlert(alert(labels, 'The value is 5'))).toBe('The value is 5 · service=pay, shard=5');
  expect(describeAlert(alert(labels, 'pay: slow'))).toBe('pay: slow · shard=5');
});

test('a warning never heads the page above something critical', () => {
  const warning = alert({ severity: 'warning' });
  const page = alert({ severity: 'page' });
  expect(leadingAlert([warning], [{ severity: 'critical' }])).toBeUndefined();
  expect(leadingAlert([warning, page], [{ severity: 'warning' }])).toBe(page);
  expect(leadingAlert([warning], [])).toBe(warning);
});
