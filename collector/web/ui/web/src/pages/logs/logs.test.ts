import { expect, test } from 'vitest';
import type { Record_ } from '../../api/client';
import { placeOfByte } from '../../api/client';
import { entriesOf } from './detail';
import { above, limited, newestFirst } from './follow';
import { newSince } from '../../lib/newness';
import { valueOf } from '../../components/record-value';
import { repeated } from './record';

const record: Record_ = {
  time: '',
  time_unix_nano: '1',
  observed_time: '',
  sequence: '1',
  body: '{"code":503}',
  service: 'shop',
  level: 'error',
  attributes: { user: 'anna', level: 'high' },
  resource: { 'service.name': 'shop', host: 'a' },
  scope: { name: 'x', attributes: { user: 'bob' } },
} as unknown as Record_;

test('digits of a time that stand in the line above are pale, by whole figures', () => {
  expect(repeated('03:15:41.898', '03:15:41.908')).toBe(9);
  expect(repeated('03:15:40.981', '03:15:41.214')).toBe(6);
  expect(repeated('03:15:41.908', '')).toBe(0);
  expect(repeated('03:15:41.908', '03:15:41.908')).toBe(12);
});

test('a field is looked up in the record, its scope, its resource and its body', () => {
  expect(['user', 'host', 'level', '"level"', 'body.code', 'gone'].map((field) => valueOf(record, field))).toEqual([
    'anna',
    'a',
    'error',
    'high',
    503,
    undefined,
  ]);
});

test('an open record shows its logger, trace and exception before its other attributes, and its resource apart', () => {
  const attributes = { ...record.attributes, 'exception.message': 'm', 'exception.type': 'T', 'thread.name': 'main' };
  const { own, resource } = entriesOf({ ...record, attributes, trace_id: 'ab' });
  expect([own, resource].map((entries) => entries.map(({ field }) => field).join(' '))).toEqual([
    'scope_name thread.name trace_id exception.type exception.message user "level"',
    'host',
  ]);
});

test('a pattern is new when the first tenth of the range lacks it', () => {
  const starts = Array.from({ length: 20 }, (_, index) => index * 1000);
  const trend = (from: number) => starts.map((_, index) => (index >= from ? 2 : 0));
  expect(newSince(trend(14), starts, 0)).toBe(14_000);
  expect(newSince(trend(1), starts, 0)).toBeNull();
  expect(newSince([...Array(19).fill(0), 1], starts, 0)).toBeNull();
  // The store itself began then.
  expect(newSince(trend(14), starts, 14_000)).toBeNull();
});

test('a place in bytes is found in texts of any script', () => {
  expect(placeOfByte('서비스:x', 9)).toBe(3);
  expect(placeOfByte('a😀b', 5)).toBe(3);
  expect(placeOfByte('ab', 9)).toBe(2);
});

test('followed records are ordered by their time, and none crosses a gap', () => {
  const line = (time: string) => (time === 'gap' ? { missed: 3 } : { record: { ...record, time_unix_nano: time } });
  expect(newestFirst(['98', '100', '99', 'gap', '97', '101'].map(line))).toEqual(
    ['100', '99', '98', 'gap', '97', '101'].map(line),
  );
});

test('followed lines beyond the limit become one gap with their size', () => {
  const one = { record };
  expect(limited([one, one], 2)).toEqual([one, one]);
  expect(limited([one, one, one, { missed: 40 }, one], 2)).toEqual([one, one, { missed: 42 }]);
  expect(limited([one, { missed: null }, one], 1)).toEqual([one, { missed: 1 }, { missed: null }]);
});

test('a late record that an older page of the search also has is listed once', () => {
  const [late, old] = ['late', 'old'].map((id) => ({ ...record, id })) as [Record_, Record_];
  expect(above([{ record: late }], [old, late])).toEqual([{ record: late }, { record: old }]);
});
