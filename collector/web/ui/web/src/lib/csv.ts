// A table that the page holds, as a file of CSV (RFC 4180) for a spreadsheet.
import { date, precise, zone } from '../frame/time';
import { amountOf, isTime } from './statistics';

/** Without it, Excel reads a file in the machine's code page instead of UTF-8. */
const BYTE_ORDER_MARK = '\ufeff';
/** Spreadsheets run texts that begin like a formula, and any sender can write one; `'` marks them as text, as in the server's exports. */
const FORMULA = /^[=+@\t\r\n＝＋－＠-]/;
const NUMBER = /^[+-]?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/** Spreadsheets round numbers to 15 digits, which makes two ids one, so longer ones are marked as text too. */
const LONG_INTEGER = /^-?\d{16,}$/;

function field(value: unknown): string {
  if (value === null || value === undefined) return '';
  const written = typeof value === 'string' ? value : JSON.stringify(value);
  const isMarked = LONG_INTEGER.test(written) || (FORMULA.test(written) && !NUMBER.test(written));
  const text = isMarked ? `'${written}` : written;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

export function csvOf(rows: unknown[][]): string {
  return BYTE_ORDER_MARK + rows.map((row) => `${row.map(field).join(',')}\r\n`).join('');
}

/** How the cells of a column become values that a spreadsheet calculates with. */
interface Conversion {
  /** The unit or zone, for the heading. */
  unit: string;
  convert: (cell: unknown) => unknown;
}

function conversionOf(cells: unknown[], zoned: string): Conversion | undefined {
  if (cells.length === 0) return undefined;
  if (cells.every(isTime)) return { unit: zoned, convert: (cell) => wallTime(Date.parse(String(cell)), zoned) };
  const amount = (cell: unknown): number => amountOf(cell)?.value ?? 0;
  if (cells.every((cell) => amountOf(cell)?.unit === 'duration'))
    return { unit: 'seconds', convert: (cell) => Math.round(amount(cell)) / 1e9 };
  if (cells.every((cell) => amountOf(cell)?.unit === 'bytes')) return { unit: 'bytes', convert: amount };
  return undefined;
}

function wallTime(milliseconds: number, zoned: string): string {
  return `${date(milliseconds, zoned)} ${precise(milliseconds, zoned).replace(/\.000$/, '')}`;
}

/** The headings and rows of a table, with times in a zone, durations in seconds and sizes in bytes. */
export function forSpreadsheet(columns: string[], rows: unknown[][], zoned: string): unknown[][] {
  const conversions = columns.map((_, column) =>
    conversionOf(
      rows.map((row) => row[column]).filter((cell) => cell !== null),
      zoned,
    ),
  );
  const headings = columns.map((name, column) =>
    conversions[column] ? `${name} (${conversions[column].unit})` : name,
  );
  const converted = rows.map((row) =>
    row.map((cell, column) => (cell === null || !conversions[column] ? cell : conversions[column].convert(cell))),
  );
  return [headings, ...converted];
}

/** `cutShort` says what the rows lack. It becomes the last line, as in the server's exports. */
export function saveCsv(name: string, columns: string[], rows: unknown[][], cutShort?: string): void {
  const last = cutShort ? [[`# cut short: ${cutShort}`]] : [];
  saveFile(name, csvOf([...forSpreadsheet(columns, rows, zone()), ...last]), 'text/csv');
}

/** Lets the browser save a text as a file of this media type. */
export function saveFile(name: string, content: string, type: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
