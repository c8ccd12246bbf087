import { expect, test } from 'vitest';
import { nanoseconds, ofNanoseconds, parse, precise, dateTime, written } from './time';

const moment = Date.parse('2026-12-18T03:07:12.795Z');

test('times are shown in their zone', () => {
  expect(precise(moment, 'Asia/Seoul')).toBe('12:07:12.795');
  expect(written(moment, 'UTC')).toBe('2026-12-18 03:07:12');
  expect(dateTime(moment, 'UTC', moment + 1000)).toBe('03:07:12');
  expect(dateTime(moment, 'UTC', moment + 864e5)).toBe('18 Dec 03:07:12');
  expect(ofNanoseconds('1797563232795123456')).toBeCloseTo(1797563232795.123, 2);
  expect(nanoseconds('2026-12-22T14:21:08.466518Z')).toBe(1797949268466518000n);
  expect(nanoseconds('2026-12-22T14:21:08Z')).toBe(1797949268000000000n);
});

test('what a person writes is read in the zone, through changes of clocks', () => {
  for (const zone of ['UTC', 'Asia/Seoul', 'America/New_York', 'Australia/Lord_Howe']) {
    for (let day = 0; day < 366; day += 1) {
      const time = Date.parse('2026-01-01T04:30:00Z') + day * 864e5;
      expect(parse(written(time, zone), zone), `${zone} ${written(time, zone)}`).toBe(time);
    }
  }
  expect(parse('03:07', 'UTC', moment)).toBe(Date.parse('2026-12-18T03:07:00Z'));
  expect(parse('2026-12-18', 'Asia/Seoul')).toBe(Date.parse('2026-12-17T15:00:00Z'));
  for (const wrong of ['', 'tomorrow', '25:99', '2026-13-01']) expect(parse(wrong, 'UTC'), wrong).toBeNull();
});

test('a day that does not exist is refused, and a time with an offset is that moment', () => {
  for (const wrong of ['2027-02-30', '2027-04-31 10:00', '2027-02-29T10:00:00Z', '10:00Z', '2027-01-05 10:00+25:00'])
    expect(parse(wrong, 'UTC'), wrong).toBeNull();
  const at = Date.parse('2027-01-05T14:55:00Z');
  for (const same of [
    '2027-01-05T14:55:00Z',
    '2027-01-05 23:55 +09:00',
    '2027-01-05T09:55:00-0500',
    '2027-01-05 14:55 UTC',
  ])
    expect(parse(same, 'Asia/Seoul'), same).toBe(at);
  expect(parse('2027-01-05T14:55:00.123456789Z', 'Asia/Seoul')).toBe(at + 123);
  expect(parse('2027-01-05 23:55:00,5', 'Asia/Seoul')).toBe(at + 500);
});

test('a time of another year says so', () => {
  expect(dateTime(moment, 'UTC', moment + 365 * 864e5)).toBe('18 Dec 2026 03:07:12');
});
