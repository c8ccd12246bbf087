// The statements of database spans, as text.
import type { Span } from './spans';

/** More of a statement fits in no row. */
const BRIEF_MAX = 300;
/** A shorter list of columns is left as it is. */
const COLUMNS_MIN = 40;

/** Empty for a span without a statement. */
export function statementOf({ attributes }: Span): string {
  const sent = attributes?.['db.query.text'] ?? attributes?.['db.statement'];
  return typeof sent === 'string' ? sent : '';
}

/** A statement for one line. A long list of columns is left out, because the table and the condition say more. */
export function briefly(statement: string): string {
  const line = statement.replace(/\s+/g, ' ').trim();
  const from = /^select /i.test(line) ? line.search(/ from /i) : -1;
  // The first FROM may be that of a subquery or of a function.
  const columns = line.slice(0, from);
  const isCut = from > COLUMNS_MIN && columns.split('(').length === columns.split(')').length;
  return (isCut ? `${line.slice(0, 7)}…${line.slice(from)}` : line).slice(0, BRIEF_MAX);
}

/** Equal for statements that differ only in their values. */
export function withoutValues(statement: string): string {
  return statement.replace(/'[^']*'|\b\d[\w.-]*|%s/g, '?').replace(/\?(?:, ?\?)+/g, '?');
}
