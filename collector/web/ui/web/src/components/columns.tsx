// Which attributes stand in the list as columns.
import { useLoad } from '../frame/load';
import { change } from '../frame/router';
import { texts } from '../frame/texts';
import type { Signal } from '../lib/compare-link';
import { fields, type Query } from '../lib/counts';
import './notes.css';

const text = texts({
  en: { mostFrequent: 'Only the most frequent fields are shown. Narrow the query to see others.' },
  ko: { mostFrequent: '자주 나오는 필드만 표시합니다. 다른 필드를 보려면 쿼리 조건을 좁히세요.' },
});

const SHOWN_ALWAYS = {
  logs: new Set(['time', 'level', 'service', 'service.name', 'body']),
  spans: new Set(['time', 'service', 'service.name', 'duration', 'span_id', 'parent_span_id', 'trace_id']),
};

export function Columns({ source, chosen, query }: { source: Signal; chosen: string[]; query: Query }) {
  const { value } = useLoad(JSON.stringify(query), (signal) => fields(source, query, signal));
  const names = [...new Set([...chosen, ...(value?.fields ?? []).map((field) => field.name)])].filter(
    (name) => !SHOWN_ALWAYS[source].has(name),
  );
  const toggle = (name: string) => {
    const next = chosen.includes(name) ? chosen.filter((one) => one !== name) : [...chosen, name];
    change({ columns: next.join(' ') }, 'replace');
  };
  return (
    <>
      <ul class="columns">
        {names.map((name) => (
          <li key={name}>
            <label title={name}>
              <input type="checkbox" checked={chosen.includes(name)} onChange={() => toggle(name)} /> {name}
            </label>
          </li>
        ))}
      </ul>
      {value?.has_more && <p class="cut">{text().mostFrequent}</p>}
    </>
  );
}
