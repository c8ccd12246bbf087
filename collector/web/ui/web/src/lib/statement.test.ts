import { expect, test } from 'vitest';
import { briefly, withoutValues } from './statement';

test('a long list of columns gives way to the table and the condition', () => {
  const columns = '"book"."id", "book"."title", "book"."author_id"';
  expect(briefly(`SELECT ${columns}\n  FROM "book" WHERE id = ?`)).toBe('SELECT … FROM "book" WHERE id = ?');
  for (const whole of ['SELECT count(*) FROM book', `SELECT ${columns}, (SELECT 1 FROM a) FROM b`, 'GET cart'])
    expect(briefly(whole)).toBe(whole);
});

test('statements that differ only in their values are alike', () => {
  expect(withoutValues("SELECT a FROM t1 WHERE id IN (1, 2) AND b = 'x'")).toBe(
    withoutValues("SELECT a FROM t1 WHERE id IN (30) AND b = 'it'"),
  );
  expect(withoutValues('SELECT a FROM t1')).not.toBe(withoutValues('SELECT a FROM t2'));
});
