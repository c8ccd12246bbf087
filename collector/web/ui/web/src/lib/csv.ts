// A table that the page holds, as a file of CSV (RFC 4180).

/** Spreadsheets run texts that begin like a formula, and any sender can write one; `'` marks them as text, as in the server's exports. */
function field(value: unknown): string {
  if (value === null || value === undefined) return '';
  const text = typeof value === 'string' ? value.replace(/^(?=[=+@\t\r-])/, "'") : JSON.stringify(value);
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}

export const csvOf = (rows: unknown[][]) => rows.map((row) => `${row.map(field).join(',')}\r\n`).join('');

export const saveCsv = (name: string, rows: unknown[][]) => saveFile(name, csvOf(rows), 'text/csv');

/** Lets the browser save a text as a file of this media type. */
export function saveFile(name: string, content: string, type: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
}
