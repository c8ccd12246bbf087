// Beside the records: the patterns of their messages, new ones first, and the values of fields with their counts.
import { useEffect, useState } from 'preact/hooks';
import { count, share } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { change, hrefWith, param } from '../../frame/router';
import { minute } from '../../frame/time';
import { sharedByAll, type NewPattern } from '../../parts/findings';
import { bodyText, plain } from '../../parts/message';
import { and, condition, named, ofPattern } from '../../parts/question';
import { facet, fields, patterns, type Question } from './calls';
import { newSince, wasAbsent } from './newness';
import { text } from './texts';

const SHOWN = 5;
/** Most patterns of one answer that are looked up in the time before its range. */
const CHECKED = 8;

interface Noted {
  question: Question;
  /** What is counted; undefined while something else comes first. */
  of: string | undefined;
  /** When the first record of the range came; its end until that is known, so that nothing is called new too early. */
  begun: number;
  finding: NewPattern | undefined;
  /** They belong to an earlier search. */
  isOld: boolean;
  /** Hears whether a warning or an error is new. */
  tellNews: (hasNews: boolean) => void;
}

export function Notes({ question, of, begun, finding, isOld, tellNews }: Noted) {
  const chosen = named(param('facets'));
  return (
    <aside class={isOld ? 'notes late' : 'notes'}>
      <Patterns question={question} of={of} begun={begun} tellNews={tellNews} />
      {['level', 'service', ...chosen].map((field) => <Facet key={field} field={field} question={question} of={of} isChosen={chosen.includes(field)} />)}
      {finding && sharedByAll(finding.shared).slice(0, 1).map(({ field }) => !chosen.includes(field) && (
        <Facet key={field} field={field} service={finding.service} question={question} of={of} isChosen={false} />
      ))}
      <MoreFields question={question} of={of} chosen={chosen} />
    </aside>
  );
}

function Patterns({ question, of, begun, tellNews }: Omit<Noted, 'finding' | 'isOld'>) {
  const [isWhole, setWhole] = useState(false);
  const { value, isLate, of: answered } = useLoad(of && `patterns ${of}`, (signal) => patterns(question, signal));
  const starts = value?.bucket_starts.map(Date.parse) ?? [];
  const within = (value?.patterns ?? []).map((pattern) => ({ ...pattern, since: newSince(pattern.trend, starts, begun) }));
  // What begins within the range may have come before it too.
  const beginners = within.filter(({ since }) => since !== null).map(({ pattern }) => pattern).slice(0, CHECKED);
  const key = beginners.length > 0 && answered === `patterns ${of}` ? JSON.stringify([answered, beginners]) : null;
  const checked = useLoad(key, async (signal) => {
    const absent = new Set<string>();
    for (const pattern of beginners) if (await wasAbsent(and(question.q, ofPattern(pattern)), question.range, signal)) absent.add(pattern);
    return absent;
  });
  const absent = checked.of === key ? checked.value : undefined;
  const all = within.map((one) => ({ ...one, since: absent?.has(one.pattern) ? one.since : null, isUnknown: one.since !== null && !(absent && beginners.includes(one.pattern)) }));
  const hasNews = all.some(({ since, record }) => since !== null && ['warn', 'error', 'fatal'].includes(record?.level ?? ''));
  useEffect(() => tellNews(hasNews), [hasNews]);
  if (!value?.patterns.length) return null;
  all.sort((a, b) => Number(b.since !== null) - Number(a.since !== null) || b.count - a.count);
  const rest = all.slice(SHOWN);
  return (
    <section class={`patterns${isLate ? ' late' : ''}`}>
      <h2>{text().patterns}</h2>
      <ul>
        {(isWhole ? all : all.slice(0, SHOWN)).map((pattern) => (
          <li key={pattern.pattern} class={pattern.since === null ? undefined : pattern.record?.level === 'error' || pattern.record?.level === 'fatal' ? 'new bad' : pattern.record?.level === 'warn' ? 'new odd' : 'new'}>
            <a href={hrefWith({ q: and(question.q, ofPattern(pattern.pattern)), open: null })} title={plain(pattern.example).slice(0, 400)}>{told(pattern.pattern)}</a>
            <span><Trend counts={pattern.trend} /><b>{count(pattern.count)}</b>{pattern.isUnknown ? '' : pattern.since === null ? (pattern.count > 2 ? text().asBefore : text().rare) : text().newAt(minute(pattern.since))}</span>
          </li>
        ))}
      </ul>
      {rest.length > 0 && (
        <button type="button" onClick={() => setWhole(!isWhole)}>
          {isWhole ? text().fewerPatterns : text().more(value.has_more ? `${rest.length}+` : String(rest.length), rest.filter((pattern) => pattern.since !== null).length)}
        </button>
      )}
    </section>
  );
}

/** A pattern for people: what varies is an ellipsis, and neighbours are one. */
export function told(pattern: string): string {
  return bodyText(pattern).replace(/<_>(?:[.,:_/-]?<_>)*/g, '…').replace(/\s+/g, ' ') || '…';
}

export function Trend({ counts }: { counts: number[] }) {
  const most = Math.max(1, ...counts);
  const step = 120 / Math.max(1, counts.length - 1);
  const line = counts.map((one, index) => `${index ? 'L' : 'M'}${(index * step).toFixed(1)} ${(15 - (one / most) * 13).toFixed(1)}`).join('');
  return <svg viewBox="0 0 120 16" aria-hidden="true"><path d={line} /></svg>;
}

interface Faceted {
  field: string;
  /** Only records of this service are counted. */
  service?: string;
  question: Question;
  of: string | undefined;
  isChosen: boolean;
}

function Facet({ field, service, question, of, isChosen }: Faceted) {
  const [isWhole, setWhole] = useState(false);
  const asked = service ? { ...question, q: and(question.q, condition('service', service)) } : question;
  const { value: values, error, isLate } = useLoad(of && `facet ${field} ${service} ${of}`, (signal) => facet(asked, field, signal));
  if ((error && !values) || (!isChosen && !values?.length)) return null;
  const most = Math.max(1, ...(values ?? []).map((one) => one.count));
  const facets = named(param('facets')).filter((name) => name !== field);
  return (
    <section class={`facet${isLate ? ' late' : ''}`}>
      <h2>{field} {service && <small>{text().ofService(service)}</small>}{isChosen && <button class="act hide" type="button" onClick={() => change({ facets: facets.join(' ') }, 'replace')} aria-label={`${text().hide}: ${field}`}>{text().hide}</button>}</h2>
      <ul>
        {(values ?? []).slice(0, isWhole ? 100 : 6).map((one) => {
          const name = one.value === null ? text().none : bodyText(one.value);
          return (
            <li key={name}>
              <a href={hrefWith({ q: and(asked.q, condition(field, one.value)), open: null })} title={one.errors ? `${name}: ${share(one.errors / one.count)} error` : name}>{name}</a>
              <i style={{ width: `${Math.max(1, (one.count / most) * 60)}px` }}><i style={{ width: `${(one.errors / one.count) * 100}%` }} /></i>
              <span>{count(one.count)}</span>
            </li>
          );
        })}
      </ul>
      {(values?.length ?? 0) > 6 && <button type="button" onClick={() => setWhole(!isWhole)}>{isWhole ? text().fewerPatterns : `${count((values?.length ?? 0) - 6)} ${text().moreValues}`}</button>}
    </section>
  );
}

const UNFIT = new Set(['level', 'service', 'body', 'time', 'service.name', 'trace_id', 'span_id', 'severity_text', 'severity_number', 'sequence', 'observed_time', 'flags']);

function MoreFields({ question, of, chosen }: { question: Question; of: string | undefined; chosen: string[] }) {
  const { value } = useLoad(of && `fields ${of}`, (signal) => fields(question, signal));
  const names = (value?.fields ?? []).map((field) => field.name).filter((name) => !UNFIT.has(name) && !chosen.includes(name));
  if (names.length === 0) return null;
  return (
    <section class="fields">
      <h2>{text().fields}</h2>
      <ul>{names.slice(0, 24).map((name) => <li key={name}><button type="button" onClick={() => change({ facets: [...chosen, name].join(' ') }, 'replace')}>{name}</button></li>)}</ul>
    </section>
  );
}
