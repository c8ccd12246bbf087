// What a selection of spans or log records has in common, against the other matches of a query.
import { useState } from 'preact/hooks';
import { get } from '../../api/client';
import { count, duration, share } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, refresh, toMoments, type Range } from '../../frame/range';
import { change, go, href, hrefWith, param, path, type Changes } from '../../frame/router';
import { zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import type { Signal } from '../../lib/compare-link';
import { completion } from '../../lib/completion';
import { CopyText } from '../../components/copy-text';
import { histogram, params, type Query } from '../../lib/counts';
import { durationsOverTime, Heatmap } from '../../components/heatmap';
import { and, servicesIn } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { durationsIn, ofDurations, timesText, type Picked } from '../../components/selection';
import { CreateAlert } from '../../components/create-alert';
import { VolumeChart } from '../../components/volume-chart';
import { TimePicker } from '../../components/time-picker';
import { Conditions, Steps } from './tables';
import { text } from './texts';
import { asText, clearest, findingOf, phraseOf, significant, type CompareResponse, type Condition } from './words';
import '../../components/notes.css';
import './compare.css';

const COMPLETE = { spans: completion('spans'), logs: completion('logs') };
/** Rows that are shown before the rest is unfolded. */
const SHOWN = 8;
const SHOWN_ELSEWHERE = 4;

/** A response with its request, so that an old response is never labelled with a new selection. */
interface Shown {
  signal: Signal;
  response: CompareResponse;
  among: string;
  selected: string;
  during: Range | null;
  isSlowest: boolean;
}

async function compare(signal: Signal, query: Query, stop: AbortSignal): Promise<Shown> {
  const [selected, from, to, isSlowest] = [param('selected'), param('from'), param('to'), param('slowest') === '1'];
  const response = await get(
    `/api/v1/${signal}/compare`,
    { ...params(query), selected, selected_start: from, selected_end: to, slowest: isSlowest || null },
    stop,
  );
  const slow = response.slow_operations[0];
  const during =
    from || to ? { start: Date.parse(from) || query.range.start, end: Date.parse(to) || query.range.end } : null;
  return {
    signal,
    response,
    among: slow ? and(query.q, slow.q) : query.q,
    selected: slow?.selected ?? selected,
    during,
    isSlowest,
  };
}

export default function Compare() {
  const signal: Signal = path.value.startsWith('/compare-logs') ? 'logs' : 'spans';
  const query = { q: param('q'), range: range() };
  const of = JSON.stringify([query, ['selected', 'from', 'to', 'slowest'].map(param), now.value, zone()]);
  const { value: shown, error, again, isLate } = useLoad(of, (stop) => compare(signal, query, stop));
  const finding = shown && findingOf(shown.response, signal, shown.isSlowest);
  useTitle(text().title);
  const run = (q: string) => {
    refresh();
    change({ q });
  };
  return (
    <div class="comparison">
      <QueryBox
        query={query.q}
        label={text().label}
        hint={text().hint[signal]}
        run={run}
        complete={COMPLETE[signal]}
        error={error}
      >
        <TimePicker />
      </QueryBox>
      <div class={`finding${isLate ? ' late' : ''}`}>
        <h1>
          {finding ? (
            <>
              <b>{finding[0]}</b>
              {finding[1]}
            </>
          ) : error ? (
            text().title
          ) : (
            text().comparing
          )}
        </h1>
        {shown && <p>{selectionText(shown)}</p>}
      </div>
      <Chart signal={signal} shown={shown} range={query.range} />
      {error && error.details.parameter !== 'q' && <ErrorNotice error={error} again={again} />}
      {shown?.response.cut_short && <PartialNotice reason={shown.response.cut_short} onward={again} />}
      {shown?.response.has_more_fields && <p class="cut">{text().moreFields}</p>}
      {shown && (
        <Result key={JSON.stringify([shown.among, shown.selected, shown.during])} shown={shown} isLate={isLate} />
      )}
    </div>
  );
}

const nameOf = ({ service, name }: { service: string; name: string | null }) =>
  name === null ? service : `${service} ${name}`;

function selectionText({ response, selected, during }: Shown): string {
  const slow = response.slow_operations[0];
  return slow
    ? text().slow(nameOf(slow), duration(slow.slow_from_nano))
    : [selected, during && timesText(during)].filter(Boolean).join(', ');
}

/** Both sides over time. Dragging in it selects anew. */
function Chart({ signal, shown, range: within }: { signal: Signal; shown: Shown | undefined; range: Range }) {
  const query = { q: shown?.among ?? '', range: within };
  const key = shown ? JSON.stringify(query) : null;
  const heat = useLoad(signal === 'spans' ? key : null, (stop) => durationsOverTime(query, stop));
  const bars = useLoad(signal === 'logs' ? key : null, (stop) => histogram(query, stop));
  const bounds = shown && durationsIn(shown.selected);
  const picked =
    shown && (shown.during || (bounds && shown.selected)) ? { ...(shown.during ?? within), ...bounds } : null;
  const pick = (chosen: Picked) => {
    const { start, end } = toMoments(chosen.start, chosen.end);
    change({ q: query.q, selected: ofDurations(chosen), slowest: null, from: start, to: end });
  };
  if (signal === 'spans')
    return <Heatmap durations={heat.value} range={within} picked={picked} pick={pick} isLate={heat.isLate} />;
  return (
    <VolumeChart
      bars={bars.value?.bars ?? []}
      interval={bars.value?.interval ?? 1}
      range={within}
      picked={picked}
      pick={pick}
      isLate={bars.isLate}
    />
  );
}

const toList = (signal: Signal, changes: Changes) => href(signal === 'spans' ? '/traces' : '/logs', { ...changes });

function Result({ shown, isLate }: { shown: Shown; isLate: boolean }) {
  const { signal, response, among } = shown;
  const { compared, matched, traces, main_operation: main } = response;
  const [isWhole, setWhole] = useState(false);
  const [place, setPlace] = useState<number | null>(null);
  const all = significant(response);
  const own = isWhole ? all : all.slice(0, SHOWN);
  const elsewhere = traces?.differences.slice(0, isWhole ? undefined : SHOWN_ELSEWHERE) ?? [];
  const rows = [...own, ...elsewhere];
  const chosen = place === null ? clearest(response)?.condition : rows[place];
  // Another span of the trace meets such a condition, so it cannot be joined with the query.
  const queryOf = (one: Condition) => (elsewhere.includes(one) ? one.q : and(among, one.q));
  const links = (one: Condition): [string, string][] => {
    const column: [string, string][] = ['body', 'level', 'service', 'duration'].includes(one.field)
      ? []
      : [[text().column, toList(signal, { q: among, columns: one.field, order: shown.isSlowest ? 'slowest' : null })]];
    const only = toList(signal, { q: queryOf(one) });
    return elsewhere.includes(one)
      ? [[text().find, only], ...column]
      : [[text().only, only], [text().not, toList(signal, { q: and(among, one.not_q) })], ...column];
  };
  const step = (by: number) =>
    setPlace(Math.min(rows.length - 1, Math.max(0, (chosen ? rows.indexOf(chosen) : 0) + by)));
  const enter = ({ target }: KeyboardEvent) =>
    target instanceof HTMLElement && target.matches('a, button')
      ? target.click()
      : chosen && go(toList(signal, { q: queryOf(chosen) }));
  useKeys({ j: () => step(1), k: () => step(-1), Enter: enter });

  const explained = response.differences.filter((one) => one.explained_by !== null);
  const fields = (conditions: Condition[]) => new Set(conditions.map((one) => one.field)).size;
  const because = (reason: 'failure' | 'operation') => fields(explained.filter((one) => one.explained_by === reason));
  const folded = [
    because('failure') && text().folded.failure(because('failure')),
    because('operation') && text().folded.operation(because('operation'), signal),
    response.totals.alike && text().alike(response.totals.alike),
    response.totals.unique && text().unique(response.totals.unique),
  ].filter(Boolean);
  const sampleOf = (side: 'selected' | 'others') =>
    compared[side] === matched[side]
      ? text().allOf(count(matched[side]))
      : text().partOf(count(compared[side]), count(matched[side]));
  const isCompared = matched.selected > 0 && matched.others > 0 && !response.is_too_few;
  const hasMore = folded.length > 0 || all.length > SHOWN;
  return (
    <div class={`book${isLate ? ' late' : ''}`}>
      <section>
        <div class="bar">
          <span role="status">
            {all.length > 0 && (
              <>
                <b>{text().apart(fields(all))}</b>
                {text().apartRest(fields(all), duration(response.took_ms * 1e6))}
              </>
            )}
          </span>
          <a href={toList(signal, { q: param('q') })}>{text().back}</a>
          <CopyText
            value={asText(response, [findingOf(response, signal, shown.isSlowest).join(''), selectionText(shown)])}
            hint="y"
            hasKey
          />
        </div>
        {main && isCompared && (
          <p class="remark like">
            {text().main(
              share(main.counts.selected / compared.selected),
              nameOf(main),
              share(main.counts.others / compared.others),
            )}
            <a href={hrefWith({ q: and(among, main.q) })}>{text().within(nameOf(main))}</a>
          </p>
        )}
        <Conditions title={text().attribute} conditions={own} of={compared} chosen={chosen} links={links} />
        {matched.others > 0 && response.untested.length > 0 && (
          <>
            <Conditions
              title={text().untested}
              conditions={response.untested.slice(0, SHOWN)}
              of={compared}
              links={links}
            />
            <p class="aside">{text().mayBeChance}</p>
          </>
        )}
        {isCompared && (
          <p class="aside">
            {(compared.selected < matched.selected || compared.others < matched.others) &&
              `${text().sampled(sampleOf('selected'), sampleOf('others'))} `}
            {folded.length > 0 && `${text().further}${folded.join(', ')}. `}
            {hasMore && (
              <button type="button" class="act" aria-expanded={isWhole} onClick={() => setWhole(!isWhole)}>
                {isWhole ? text().hide : text().show}
              </button>
            )}
          </p>
        )}
        {isWhole && (
          <>
            <Conditions title={text().explained} conditions={explained} of={compared} links={links} />
            <Conditions title={text().alikeHead} conditions={response.alike} of={compared} links={links} />
            {response.unique.length > 0 && (
              <p class="aside">
                {text().uniqueHead} {response.unique.join(', ')}
              </p>
            )}
          </>
        )}
        {traces && (
          <Conditions
            title={text().elsewhere}
            conditions={elsewhere}
            of={traces.compared}
            chosen={chosen}
            links={links}
          />
        )}
        {traces && <Steps traces={traces} />}
      </section>
      {matched.selected > 0 && (
        <Notes
          shown={shown}
          chosen={chosen && { condition: chosen, q: queryOf(chosen), isElsewhere: elsewhere.includes(chosen) }}
        />
      )}
    </div>
  );
}

function Notes({
  shown,
  chosen,
}: {
  shown: Shown;
  chosen: { condition: Condition; q: string; isElsewhere: boolean } | undefined;
}) {
  const {
    signal,
    response: { traces, slow_operations: slow, totals, has_more_operations },
    among,
    selected,
    during,
  } = shown;
  const search = selected ? and(among, /\bOR\b|\|\|/.test(selected) ? `(${selected})` : selected) : among;
  const medians = [traces?.median_nano.selected ?? 0, traces?.median_nano.others ?? 0];
  return (
    <aside class="notes">
      <section class="next">
        <h2>{text().next}</h2>
        <ul>
          {chosen && (
            <li>
              <a href={toList(signal, { q: chosen.q })}>{text().onlyValue(phraseOf(chosen.condition))}</a>
              <kbd>Enter</kbd>
            </li>
          )}
          {chosen && !chosen.isElsewhere && (
            <li>
              <a href={toList(signal, { q: and(among, chosen.condition.not_q) })}>
                {text().allBut(phraseOf(chosen.condition))}
              </a>
            </li>
          )}
          <li>
            <a href={toList(signal, { q: search, ...(during && toMoments(during.start, during.end)) })}>
              {text().onlySelected}
            </a>
          </li>
          {selected && (
            <li>
              <CreateAlert
                signal={signal}
                q={search}
                name={selectionText({ ...shown, during: null })}
                service={servicesIn(search)[0] ?? ''}
              />
            </li>
          )}
        </ul>
      </section>
      {traces && traces.median_nano.others !== null && (
        <section class="medians">
          <h2>{text().median}</h2>
          <ul>
            {[text().selected, text().theOthers].map((name, side) => (
              <li key={name}>
                {name}
                <i style={{ width: `${((medians[side] ?? 0) / Math.max(1, ...medians)) * 100}%` }} />
                <span>{duration(medians[side] ?? 0)}</span>
              </li>
            ))}
          </ul>
        </section>
      )}
      {traces && traces.examples.length > 0 && (
        <section>
          <h2>{text().three}</h2>
          <ul>
            {traces.examples.map((one, index) => (
              <li key={index}>
                <a href={href(`/trace/${one.trace_id}`)}>{text().examples[index]}</a>
                <span>{duration(one.duration_nano)}</span>
              </li>
            ))}
          </ul>
        </section>
      )}
      {slow.length > 1 && (
        <section>
          <h2>{text().otherSlow}</h2>
          <ul>
            {slow.slice(1).map((one) => (
              <li key={one.q}>
                <a href={hrefWith({ q: and(param('q'), one.q), selected: one.selected, slowest: null })}>
                  {nameOf(one)}
                </a>
                <span>{text().slowOnes(count(one.slow), duration(one.slow_from_nano))}</span>
              </li>
            ))}
          </ul>
        </section>
      )}
      {(has_more_operations || totals.slow_operations > slow.length) && <p class="cut">{text().moreSlow}</p>}
    </aside>
  );
}
