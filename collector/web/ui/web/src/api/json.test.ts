import { afterEach, expect, test, vi } from 'vitest';
import { condition } from '../lib/query-syntax';
import { getJson } from './client';

afterEach(() => vi.unstubAllGlobals());

async function received(text: string): Promise<Record<string, unknown>> {
  vi.stubGlobal('fetch', () => Promise.resolve(new Response(text)));
  return (await getJson('/api/v1/logs/search')) as Record<string, unknown>;
}

test.each([
  '{"id":9007199254740993}',
  '{"ids":[1234567890123456789,-9223372036854775808,18446744073709551615]}',
  '{"price":0.1234567890123456789012,"text":"[12345678901234567891","took":0.30000000000000004}',
])('every digit of %s is kept', async (text) => {
  expect(JSON.stringify(await received(text))).toBe(text);
});

test('a filter on a long number names that number', async () => {
  const { id } = await received('{"id": -9007199254740993}');
  expect(condition('id', id)).toBe('id=-9007199254740993');
});

test('a long number can be calculated with, and others stay plain', async () => {
  const { long, safe } = await received('{"long":10000000000000001,"safe":9007199254740991}');
  expect((long as number) / 1e15).toBe(10);
  expect(safe).toBe(Number.MAX_SAFE_INTEGER);
});
