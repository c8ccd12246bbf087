// Links to a trace and its logs when the query is a trace ID.
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { traceIdIn } from '../lib/trace-id';

const text = texts({
  en: { is: 'This looks like a trace ID.', open: 'View trace', logs: 'View logs' },
  ko: { is: '트레이스 ID입니다.', open: '트레이스 보기', logs: '로그 보기' },
});

export function TraceOffer({ query }: { query: string }) {
  const id = traceIdIn(query);
  if (!id) return null;
  const ofTrace = `trace_id:${id}`;
  return (
    <p class="remark">
      {text().is} <a href={href(`/trace/${id}`)}>{text().open}</a>
      {query.trim() !== ofTrace && (
        <>
          {' '}
          · <a href={href('/logs', { q: ofTrace })}>{text().logs}</a>
        </>
      )}
    </p>
  );
}
