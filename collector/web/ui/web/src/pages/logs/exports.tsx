// Everything that matches, as a file. The server writes it as it reads, so its size does not matter.
import { useState } from 'preact/hooks';
import { address } from '../../api/client';
import { inEnvironment } from '../../frame/environment';
import { rangeParams, range } from '../../frame/range';
import { zone } from '../../frame/time';
import { Download } from '../../components/download';
import { text } from './texts';

function addressOf(q: string, columns: string[], format: 'ndjson' | 'csv'): string {
  const listed =
    format === 'csv' && columns.length ? ['time', 'level', 'service', 'body', ...columns].join(',') : undefined;
  return address('/api/v1/logs/export', {
    q: inEnvironment(q),
    ...rangeParams(range()),
    tz: zone(),
    format,
    spreadsheet: format === 'csv' ? true : undefined,
    columns: listed,
  });
}

export function Exports({ q, columns }: { q: string; columns: string[] }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <span class="wide exports">
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {text().exports}
      </button>
      {isOpen && (
        <>
          <Download address={addressOf(q, columns, 'ndjson')} name="records.ndjson">
            {text().json}
          </Download>
          <Download address={addressOf(q, columns, 'csv')} name="records.csv">
            {text().csv}
          </Download>
        </>
      )}
    </span>
  );
}
