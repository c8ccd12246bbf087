import { expect, test } from 'vitest';
import { IS_REQUEST } from './query-syntax';
import { achievedText, periodText, remainingText, toBadRequests, type Slo } from './slos';

test('the bad requests of an SLO are requests, in all of its period and its environments', () => {
  const slo = { service: 'pay', route: null, latency: null, environment: null } as Slo;
  const params = Object.fromEntries(new URL(toBadRequests(slo, null), 'http://127.0.0.1').searchParams);
  expect(params).toMatchObject({ q: `service=pay status:error ${IS_REQUEST}`, since: '30d', env: '*' });
});

test('a short period is told in minutes', () => {
  const budget = { since: '2027-01-05T08:50:00Z', is_partial: true } as NonNullable<Slo['budget']>;
  const periods = ['09:37', '11:20'].map((time) => periodText(budget, Date.parse(`2027-01-05T${time}:00Z`)));
  expect(periods).toEqual(['only 47 min', 'only 2 h']);
});

test('a missed objective never looks met, and a spent budget never looks whole', () => {
  expect([99.89999, 99.9, 100].map((achieved) => achievedText(achieved, 99.9))).toEqual(['99.899%', '99.9%', '100%']);
  expect([100, 99.99, -0.01, -13233.3].map(remainingText)).toEqual(['100%', '99.9%', '-0.1%', '-13,234%']);
});
