// Beside a list: the values of fields with their counts. A click keeps only one value, or excludes it.
import { useState } from 'preact/hooks';
import { isCut } from '../api/missing';
import { count, share } from '../frame/figures';
import { useLoad } from '../frame/load';
import { change, hrefWith, param } from '../frame/router';
import { texts } from '../frame/texts';
import type { Signal } from '../lib/compare-link';
import { facet, fields, type Query } from '../lib/counts';
import { ErrorNotice, PartialNotice } from './error-notice';
import { bodyText } from './message';
import { and, condition, named } from '../lib/query-syntax';
import './notes.css';

const text = texts({
  en: {
    fields: 'More fields',
    hide: 'Hide',
    ofService: (service: string) => `in ${service}`,
    none: 'none',
    more: (count: string) => `${count} more`,
    mostFrequent: (count: string) => `Only the ${count} most frequent are shown.`,
    fewer: 'Show less',
    not: 'Exclude',
    errors: (part: string) => `${part} errors`,
    spans: 'spans',
  },
  ko: {
    fields: '다른 필드',
    hide: '숨기기',
    ofService: (service: string) => service,
    none: '없음',
    more: (count: string) => `${count}개 더 보기`,
    mostFrequent: (count: string) => `가장 많이 나온 ${count}개만 표시합니다.`,
    fewer: '접기',
    not: '제외',
    errors: (part: string) => `오류 ${part}`,
    spans: '스팬 수',
  },
});

const SHOWN = 6;
const FIELDS_SHOWN = 24;
/** Fields whose values do not repeat, or that another facet shows. */
const UNFIT = new Set([
  'body',
  'time',
  'service.name',
  'trace_id',
  'span_id',
  'parent_span_id',
  'duration',
  'severity_text',
  'severity_number',
  'sequence',
  'observed_time',
  'flags',
]);

interface Counted {
  source: Signal;
  query: Query;
  /** What is counted; undefined while something else comes first. */
  of: string | undefined;
}

export interface Faceted extends Counted {
  always: string[];
  /** A field that a finding names; only its service is counted. */
  significant?: { field: string; service: string } | undefined;
}

export function Facets({ always, significant, ...counted }: Faceted) {
  const chosen = named(param('facets')).filter((field) => !always.includes(field));
  const shown = [...always, ...chosen];
  return (
    <>
      {shown.map((field) => (
        <Facet key={field} field={field} isChosen={chosen.includes(field)} {...counted} />
      ))}
      {significant && !shown.includes(significant.field) && (
        <Facet key={significant.field} {...significant} isChosen={false} {...counted} />
      )}
      <MoreFields shown={shown} chosen={chosen} {...counted} />
    </>
  );
}

function Facet({
  source,
  field,
  service,
  query,
  of,
  isChosen,
}: Counted & { field: string; service?: string; isChosen: boolean }) {
  const [isWhole, setWhole] = useState(false);
  const within = (q: string) => (service ? and(q, condition('service', service)) : q);
  const {
    value: found,
    error,
    again,
    isLate,
  } = useLoad(of && `facet ${field} ${service} ${of}`, (signal) =>
    facet(source, { ...query, q: within(query.q) }, field, signal),
  );
  const all = found?.values ?? [];
  if (!isChosen && all.length === 0 && !found?.cutShort) return null;
  const most = Math.max(1, ...all.map((one) => one.count));
  const hide = () =>
    change(
      {
        facets: named(param('facets'))
          .filter((name) => name !== field)
          .join(' '),
      },
      'replace',
    );
  // The query of the address keeps its pipes.
  const narrowed = (value: unknown, isWanted: boolean) =>
    hrefWith({ q: and(within(param('q')), condition(field, value, isWanted)), open: null });
  return (
    <section class={`facet${isLate ? ' late' : ''}`}>
      <h2>
        {field} {service && <small>{text().ofService(service)}</small>}
        {source === 'spans' && !isChosen && <small class="hide">{text().spans}</small>}
        {isChosen && (
          <button class="act hide" type="button" onClick={hide} aria-label={`${text().hide}: ${field}`}>
            {text().hide}
          </button>
        )}
      </h2>
      <ul>
        {(isWhole ? all : all.slice(0, SHOWN)).map((one) => {
          const name = one.value === null ? text().none : bodyText(one.value);
          return (
            <li key={JSON.stringify(one.value)}>
              <a
                href={narrowed(one.value, true)}
                title={one.errors ? `${name}: ${text().errors(share(one.errors / one.count))}` : name}
              >
                {name || '""'}
              </a>
              <i style={{ width: `${Math.max(1, (one.count / most) * 60)}px` }}>
                <i style={{ width: `${(one.errors / one.count) * 100}%` }} />
              </i>
              <a class="not" href={narrowed(one.value, false)} aria-label={`${text().not}: ${field} ${name}`}>
                {text().not}
              </a>
              <span>{count(one.count)}</span>
            </li>
          );
        })}
      </ul>
      {isWhole && found?.hasMore && <p class="cut">{text().mostFrequent(count(all.length))}</p>}
      {all.length > SHOWN && (
        <button type="button" onClick={() => setWhole(!isWhole)}>
          {isWhole ? text().fewer : text().more(count(all.length - SHOWN) + (found?.hasMore ? '+' : ''))}
        </button>
      )}
      {found?.cutShort && isCut(found.cutShort) && <PartialNotice reason={found.cutShort} onward={again} />}
      {error && isChosen && <ErrorNotice error={error} again={again} />}
    </section>
  );
}

function MoreFields({ source, query, of, shown, chosen }: Counted & { shown: string[]; chosen: string[] }) {
  const [isWhole, setWhole] = useState(false);
  const { value } = useLoad(of && `fields ${of}`, (signal) => fields(source, query, signal));
  const names = (value?.fields ?? [])
    .map((field) => field.name)
    .filter((name) => !UNFIT.has(name) && !shown.includes(name));
  if (names.length === 0) return null;
  return (
    <section class="fields">
      <h2>{text().fields}</h2>
      <ul>
        {(isWhole ? names : names.slice(0, FIELDS_SHOWN)).map((name) => (
          <li key={name}>
            <button type="button" onClick={() => change({ facets: [...chosen, name].join(' ') }, 'replace')}>
              {name}
            </button>
          </li>
        ))}
      </ul>
      {isWhole && value?.has_more && <p class="cut">{text().mostFrequent(count(names.length))}</p>}
      {names.length > FIELDS_SHOWN && (
        <button type="button" class="act" onClick={() => setWhole(!isWhole)}>
          {isWhole ? text().fewer : text().more(count(names.length - FIELDS_SHOWN) + (value?.has_more ? '+' : ''))}
        </button>
      )}
    </section>
  );
}
