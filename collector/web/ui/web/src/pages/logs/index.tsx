// The Logs page: the query, findings, the volume chart, and the records with their sidebar.
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Record_ } from '../../api/client';
import { count, duration } from '../../frame/figures';
import { useKeys } from '../../frame/keys';
import { useLoad } from '../../frame/load';
import { now, range, refresh, since, toMoments, toSince, type Range } from '../../frame/range';
import { change, hrefWith, param } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { zone } from '../../frame/time';
import { QueryBox } from '../../components/query-box';
import { Columns } from '../../components/columns';
import { completion } from '../../lib/completion';
import { histogram, type Query } from '../../lib/counts';
import { marked } from '../../lib/marks';
import {
  concerning,
  countedOf,
  findings,
  marks,
  sharedByAll,
  type Findings,
  type NewPattern,
} from '../../lib/findings';
import { FindingBanner, type FindingSummary } from '../../components/finding-banner';
import { NoResults } from '../../components/no-results';
import { named, pipes } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice, SampledNotice } from '../../components/error-notice';
import { countIn } from '../../lib/scale';
import { CompareLink, Selection, usePicked } from '../../components/selection';
import { Table } from '../../components/table';
import { firstLine } from '../../components/finding-text';
import { TraceOffer } from '../../components/trace-offer';
import { VolumeChart } from '../../components/volume-chart';
import { ChartActions } from '../../components/chart-actions';
import { TimePicker } from '../../components/time-picker';
import { Around } from './around';
import { Exports } from './exports';
import { above, hasUncountedGap, recordsIn, useFollowing } from './follow';
import { List } from './list';
import { firstOf } from '../../lib/newness';
import { Notes } from './notes';
import { useRecords } from './records';
import { Selected } from './selected';
import { text } from './texts';
import './logs.css';

const complete = completion('logs');
/** While following, the range, the chart and the notes move on this often. */
const ADVANCE_MS = 30_000;

/** A range that has ended gets no new records. */
const isFollowing = () => param('follow') === '1' && param('end') === '';

export default function Logs() {
  const q = param('q');
  const query: Query = { q, range: range() };
  // Reload when the query, the time range or the refresh time changes.
  const of = JSON.stringify([query, now.value, zone()]);
  const hasPipes = pipes(q).pipes !== '';
  const around = param('around');
  const isLive = isFollowing();
  // A live list is searched once, and then only continued: a new search would lack the records that came late.
  const listedOf = isLive ? JSON.stringify(['live', q, since(), param('start'), zone()]) : of;
  const records = useRecords({ ...query, isLive }, hasPipes || around ? null : listedOf);
  // Records load first. Aggregates follow, and are never requested for an invalid query.
  const loaded = useRef('');
  if (hasPipes || (records.response && !records.isLoading && !records.error)) loaded.current = of;
  // Other requests wait for the search, because the server limits concurrent queries.
  const then = around ? '' : records.isLoading && !hasPipes ? undefined : loaded.current;
  const counted: Query = { ...query, q: pipes(q).query };
  const counts = useLoad(then && `histogram ${then}`, (signal) => histogram(counted, signal));
  // Then the chart, and the notes at last.
  const charted = useRef<string | undefined>('');
  if (then === undefined || !counts.isLoading) charted.current = then;
  const begun = useLoad(then && `first ${then}`, (signal) => firstOf(query.range, signal)).value;
  const looked = useLoad(then && `findings ${JSON.stringify(query.range)}`, (signal) => findings(query.range, signal));
  const made =
    useLoad(then && `marks ${JSON.stringify(query.range)}`, (signal) => marked(query.range, signal)).value ?? [];
  const found = looked.value && concerning(looked.value, q);
  const patterns = found?.patterns ?? [];
  // The notes may know a new warning that is too rare to be a finding.
  const [hasNews, setHasNews] = useState(false);
  // A link may name a record that its range or the first page no longer holds.
  const linked = useRef(hasPipes || around ? '' : param('open'));
  useEffect(() => {
    if (!records.response) return;
    const id = linked.current;
    linked.current = '';
    if (id && id === param('open') && !records.records.some((record) => record.id === id))
      change({ around: id }, 'replace');
  }, [records.response]);
  const isOld = records.isLate && !hasPipes;
  const [picked, pick] = usePicked();
  useTitle(q || text().title);
  const run = (requested: string) => {
    refresh();
    change({ q: requested, open: null, around: null });
  };
  const listed = (piped: unknown[]) => (
    <List lines={(piped as Record_[]).map((record) => ({ record }))} columns={named(param('columns'))} q={q} />
  );
  return (
    <>
      <QueryBox query={q} label={text().label} hint={text().hint} run={run} complete={complete} error={records.error}>
        <TimePicker />
      </QueryBox>
      <TraceOffer query={q} />
      {around ? (
        <Around position={around} />
      ) : (
        <>
          <Selection
            signal="logs"
            query={counted}
            picked={picked}
            pick={pick}
            size={picked && countIn(counts.value?.bars ?? [], picked, counts.value?.interval ?? 1)}
          >
            <FindingBanner
              all={
                found
                  ? patterns.map((pattern) => summaryOf(pattern, found, query.range))
                  : records.error || looked.error
                    ? null
                    : undefined
              }
              none={found === looked.value && !hasNews ? text().calm : '\u00a0'}
            />
          </Selection>
          <VolumeChart
            bars={counts.value?.bars ?? []}
            interval={counts.value?.interval ?? 1}
            range={query.range}
            marks={[...marks(found, text().deployed), ...made]}
            scale={{ above: text().above, below: text().below }}
            isLate={counts.isLate || isOld}
            picked={picked}
            pick={pick}
          />
          {counts.value?.cutShort && <PartialNotice reason={counts.value.cutShort} onward={counts.again} />}
          <div class="book">
            {hasPipes ? (
              <Table source="logs" query={query} of={of} list={listed} />
            ) : (
              <Result
                query={query}
                records={records}
                hasSelection={picked !== null}
                matched={
                  counts.of === `histogram ${records.of}` && !counts.value?.cutShort ? counts.value?.matched : undefined
                }
              />
            )}
            <Notes
              query={counted}
              of={charted.current}
              begun={begun ?? query.range.end}
              finding={patterns[0]}
              isOld={isOld}
              isLive={isLive}
              onNewPatterns={setHasNews}
            />
          </div>
        </>
      )}
      <Selected q={q} run={run} />
    </>
  );
}

/** A new message as the finding of the page. */
function summaryOf(pattern: NewPattern, { compared_with }: Findings, within: Range): FindingSummary {
  const { start, end } = countedOf(pattern, within);
  const baseline = pattern.baseline ?? compared_with;
  const compared = duration((Date.parse(baseline.end) - Date.parse(baseline.start)) * 1e6);
  return {
    id: pattern.id,
    href: hrefWith({ ...toMoments(start, end), q: pattern.q, open: null, follow: null }),
    service: pattern.service,
    environment: pattern.environment,
    what: firstLine(pattern.message),
    isWarning: pattern.record?.level === 'warn',
    since: pattern.since,
    until: pattern.until,
    facts: [
      text().times(count(pattern.records)),
      ...sharedByAll(pattern.shared)
        .slice(0, 2)
        .map(({ field, value }) => text().all(field, value)),
      pattern.before === 0 ? text().never(compared) : text().rarer(count(pattern.before), compared),
    ],
  };
}

interface Shown {
  query: Query;
  records: ReturnType<typeof useRecords>;
  /** Of the response that is shown; undefined until it is counted. */
  matched: number | undefined;
  hasSelection: boolean;
}

function Result({ query, records, matched, hasSelection }: Shown) {
  const follows = isFollowing();
  const columns = named(param('columns'));
  const [choosesColumns, setChoosesColumns] = useState(false);
  const response = records.response;
  const isFree = () => scrollY < 400 && param('open') === '' && (getSelection()?.isCollapsed ?? true);
  // The tail stays until the next search replaces the list.
  const isContinued = records.searched?.isLive && response?.cut_short !== 'replaying';
  const following = useFollowing({
    q: records.searched?.q ?? '',
    searched: isContinued ? response : undefined,
    isFree,
  });
  const advances = follows && following.state !== 'paused';
  useEffect(() => {
    if (!advances) return undefined;
    const timer = setInterval(() => isFree() && !document.hidden && refresh(), ADVANCE_MS);
    return () => clearInterval(timer);
  }, [advances]);
  const follow = () => {
    // A range in the past moves to the present, and "back" returns to it.
    const isPast = param('end') !== '';
    refresh();
    change({ follow: follows ? null : '1', open: null, ...(isPast && toSince('15m')) }, isPast ? 'push' : 'replace');
  };
  useKeys({ f: follow });
  const lines = above(following.lines, records.records);
  const isInvalid = records.error?.details.parameter === 'q';
  const found = response?.total ?? matched;
  const isOpenEnded =
    hasUncountedGap(following.lines) || (found === undefined && (records.hasMore || records.cutShort !== null));
  const total =
    count(found === undefined ? recordsIn(lines) : found + recordsIn(following.lines)) + (isOpenEnded ? '+' : '');
  const state = follows && isContinued ? following.state : null;
  return (
    <section>
      <div class="bar">
        <span role="status" class={records.isLate ? 'late' : undefined}>
          {records.isLoading && records.isLate && !records.error?.isSilence ? (
            <Searching stop={records.stop} />
          ) : (
            response && (
              <>
                <b>{text().records(total)}</b>
                {text().order(duration(response.took_ms * 1e6))}
              </>
            )
          )}
          {state && <>, {text()[state]}</>}
        </span>
        {!hasSelection && lines.length > 0 && (
          <CompareLink
            signal="logs"
            among=""
            range={query.range}
            {...(/^\*?$/.test(query.q)
              ? { selected: 'level>=error', of: 'errors' }
              : { selected: query.q, of: 'matches' })}
          />
        )}
        {state && (
          <button type="button" onClick={following.pause}>
            {state === 'paused' ? text().resume : text().pause}
          </button>
        )}
        <button type="button" aria-pressed={follows} onClick={follow}>
          {text().follow} <kbd>f</kbd>
        </button>
        <button
          type="button"
          class="wide"
          aria-pressed={param('wrap') === '1'}
          onClick={() => change({ wrap: param('wrap') ? null : '1' }, 'replace')}
        >
          {text().wrap} <kbd>w</kbd>
        </button>
        <button
          type="button"
          class="wide"
          aria-expanded={choosesColumns}
          onClick={() => setChoosesColumns(!choosesColumns)}
        >
          {text().columns}
        </button>
        <Exports q={query.q} columns={columns} />
        <ChartActions
          language="logs"
          query={query.q}
          kind="volume"
          otherKinds={['records', 'patterns']}
          columns={columns}
          title={query.q || text().title}
        />
      </div>
      {choosesColumns && <Columns source="logs" chosen={columns} query={query} />}
      {records.error && !isInvalid && <ErrorNotice error={records.error} again={records.again} />}
      {response?.sampled && <SampledNotice />}
      {following.isLacking && <PartialNotice reason="missing" />}
      {following.waiting > 0 && (
        <button
          type="button"
          class="waiting"
          onClick={() => {
            scrollTo(0, 0);
            following.show();
          }}
        >
          {text().arrived(count(following.waiting))}
        </button>
      )}
      {lines.length > 0 && (
        <List lines={lines} columns={columns} q={query.q} isLate={records.isLate} more={records.more} />
      )}
      {response && lines.length === 0 && !records.isLoading && !response.cut_short && (
        <NoResults why={response.nothing} q={query.q} of="records" />
      )}
      {records.cutShort && !(following.isLacking && records.cutShort === 'missing') && (
        <PartialNotice reason={records.cutShort} onward={records.hasMore ? records.more : records.again} />
      )}
      {lines.length > 0 && !records.hasMore && !records.cutShort && <p class="remark end">{text().end}</p>}
    </section>
  );
}

/** How long a search has taken so far, with a way to end it. */
function Searching({ stop }: { stop: () => void }) {
  const [since] = useState(Date.now());
  const [now_, tick] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => tick(Date.now()), 100);
    return () => clearInterval(timer);
  }, []);
  return (
    <>
      {text().searching}, {duration((now_ - since + 300) * 1e6)}{' '}
      <button type="button" class="act" onClick={stop}>
        {text().stop}
      </button>
    </>
  );
}
