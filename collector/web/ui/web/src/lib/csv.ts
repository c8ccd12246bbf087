// A table that the page holds, as a file of CSV (RFC 4180).

/** Spreadsheets run texts that begin like a formula, and any sender can write one; `'` marks them as text, as in the server's exports. */
function field(value: unknown): string {
  if (value === null || value === undefined) return '';
  const text = typeof value === 'string' ? value.replace(/^(?=[=+@\t\r-])/, "'") : JSON.stringify(value);
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

export const csvOf = (rows: unknown[][]) => rows.map((row) => `${row.map(field).join(',')}\r\n`).join('');

export function saveCsv(name: string, rows: unknown[][]): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([csvOf(rows)], { type: 'text/csv' }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
