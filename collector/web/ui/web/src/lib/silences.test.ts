import { expect, test } from 'vitest';
import { fromInput, matchersText, nextMorning, parseMatchers, toInput, unknownName } from './silences';

test('matchers are read as people type them', () => {
  const read = (text: string) => {
    const matchers = parseMatchers(text);
    return matchers && matchersText(matchers);
  };
  expect(read('DiskFull instance=db-1')).toBe('alertname="DiskFull", instance="db-1"');
  expect(read('{ job =~ "c.*", zone!="" ,route!~GET.+ }')).toBe('job=~"c.*", zone!="", route!~"GET.+"');
  expect(read('"카드 거절" route="GET /a, \\"b\\""')).toBe('alertname="카드 거절", route="GET /a, \\"b\\""');
  expect(parseMatchers('id=~"\\d+"')?.[0]?.value).toBe('\\d+');
  for (const malformed of ['', 'job=', '=cart', 'job="cart', 'a=b=c', 'service:cart'])
    expect(read(malformed)).toBeNull();
});

test('the words of a name stay together, and a name that no rule has is noticed', () => {
  const rules = ['Backlog high', 'pay: errors, p95=slow'];
  const read = (text: string) => parseMatchers(text, rules) ?? [];
  expect(matchersText(read('Backlog high topic=orders'))).toBe('alertname="Backlog high", topic="orders"');
  expect(matchersText(read('pay: errors, p95=slow'))).toBe('alertname="pay: errors, p95=slow"');
  const unknown = ['Backlog high', 'Incident', 'alertname=~B.*', 'Backlog hihg', 'route=GET /a'];
  expect(unknown.flatMap((text) => unknownName(read(text), rules) ?? [])).toEqual(['Backlog hihg', '/a']);
});

test('a silence until the morning ends at the next 09:00 of the zone', () => {
  const of = (time: string) => new Date(nextMorning(Date.parse(time), 'Asia/Seoul')).toISOString();
  expect([of('2026-12-18T03:00:00+09:00'), of('2026-12-18T09:00:00+09:00')]).toEqual([
    '2026-12-18T00:00:00.000Z',
    '2026-12-19T00:00:00.000Z',
  ]);
});

test('the times of the form are in the zone of the page', () => {
  expect(fromInput('2027-03-01T02:00', 'Asia/Seoul')).toBe('2027-02-28T17:00:00.000Z');
  expect(toInput(Date.parse('2027-02-28T17:00:00Z'), 'Asia/Seoul')).toBe('2027-03-01T02:00');
  expect(fromInput('', 'UTC')).toBeUndefined();
});
