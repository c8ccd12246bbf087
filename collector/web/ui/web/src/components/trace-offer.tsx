// A question that is the id of a trace: the way to that trace, and to what was logged in it.
import { carried } from '../frame/range';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { traceIdIn } from './trace-id';

const text = texts({
  en: { is: 'This is the id of a trace.', open: 'Open the trace', logs: 'Its log records' },
  ko: { is: '트레이스 ID입니다.', open: '트레이스 열기', logs: '그 트레이스의 로그' },
});

export function TraceOffer({ question }: { question: string }) {
  const id = traceIdIn(question);
  if (!id) return null;
  const ofTrace = `trace_id:${id}`;
  return (
    <p class="said">
      {text().is} <a href={href(`/trace/${id}`)}>{text().open}</a>
      {question.trim() !== ofTrace && (
        <>
          {' '}
          · <a href={href('/logs', { ...carried(), q: ofTrace })}>{text().logs}</a>
        </>
      )}
    </p>
  );
}
