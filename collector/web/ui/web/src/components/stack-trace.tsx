// A stack trace, or another text of many lines. It opens at the line that threw, and the rest is a click away.
import { useState } from 'preact/hooks';
import { count } from '../frame/figures';
import { plural, texts } from '../frame/texts';
import { pieces, plain } from './message';
import './stack-trace.css';

const text = texts({
  en: {
    above: (lines: string) => `${plural(lines, 'line')} above`,
    below: (lines: string) => plural(lines, 'more line'),
    fewer: 'Show less',
  },
  ko: {
    above: (lines: string) => `위 ${lines}줄 보기`,
    below: (lines: string) => `${lines}줄 더 보기`,
    fewer: '접기',
  },
});

/** The lines that are shown at first, and how many of them precede a marked line. */
const [SHOWN, LEAD] = [8, 3];
/** A button for fewer lines would save no room. */
const FOLDED_MIN = 3;

/** The lines that are shown at first, from `from` up to but not including `to`. */
export function excerptOf(lines: string[], marked?: number): { from: number; to: number } {
  // Python prints the innermost frame last, and other languages print it first.
  const isPython = lines.some((line) => line.includes('Traceback (most recent call last):'));
  const wanted = marked === undefined ? (isPython ? lines.length : 0) : marked - LEAD;
  const from = Math.max(0, Math.min(wanted, lines.length - SHOWN));
  return {
    from: from < FOLDED_MIN ? 0 : from,
    to: lines.length - from - SHOWN < FOLDED_MIN ? lines.length : from + SHOWN,
  };
}

/** `marked` is the index of the line that threw, where that is known. */
export function StackTrace({ value, marked }: { value: string; marked?: number | undefined }) {
  const [isWhole, setWhole] = useState(false);
  const lines = plain(value).trimEnd().split(/\r?\n/);
  const excerpt = excerptOf(lines, marked);
  const { from, to } = isWhole ? { from: 0, to: lines.length } : excerpt;
  const fold = (hidden: number, label: (lines: string) => string) =>
    hidden > 0 && (
      <button class="act" type="button" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
        {isWhole ? text().fewer : label(count(hidden))}
      </button>
    );
  return (
    <div class="stack">
      {fold(excerpt.from, text().above)}
      <pre>
        {marked === undefined || marked >= lines.length ? (
          <Lines lines={lines.slice(from, to)} />
        ) : (
          <>
            <Lines lines={lines.slice(from, marked)} />
            <mark>{lines[marked]}</mark>
            <Lines lines={lines.slice(marked + 1, to)} />
          </>
        )}
      </pre>
      {fold(lines.length - excerpt.to, text().below)}
    </div>
  );
}

function Lines({ lines }: { lines: string[] }) {
  const all = pieces(lines.join('\n'));
  return <>{all.map((piece, index) => (piece.varies ? <var key={index}>{piece.text}</var> : piece.text))}</>;
}
