// The services: what fails, since when and where it began; the calls between them as streams; and their figures.
import { useMemo, useRef } from 'preact/hooks';
import { count, share } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { isAutoRefresh, now, range, refresh, useAutoRefresh } from '../../frame/range';
import { go, href } from '../../frame/router';
import { texts } from '../../frame/texts';
import { dateMinute, dateTime, period, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { QueryBox } from '../../components/query-box';
import { Alerts } from '../../components/alerts';
import { isSlower } from '../../lib/request-series';
import { countedOf, findings, lasting } from '../../lib/findings';
import { narrowedTo } from '../../lib/incidents';
import { proxyText, refusedCalls, troubleOf } from '../../lib/proxies';
import { condition } from '../../lib/query-syntax';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { colourOf } from '../../lib/services';
import { callsOf, type ServiceFigures } from '../../lib/spans';
import { Line, Requests } from '../../components/sparkline';
import { destination, rateText, took, toSearch, toService, toStatements } from '../../components/finding-text';
import { TimePicker } from '../../components/time-picker';
import { overview, placeIn, silentIn, sketch, troubleIn, unansweredIn, type Overview } from './calls';
import { LINE, place } from './layout';
import { TopIncidents } from './incidents';
import { Proxies, RefusedCalls } from './proxies';
import './services.css';

const text = texts({
  en: {
    title: 'Services',
    calm: 'No incidents in this range.',
    steady: (service: string, rate: string) =>
      `${service} has an error rate of ${rate}. The errors began before this range, or there is no earlier data to compare with.`,
    hint: 'Search by service, trace ID or keyword',
    label: 'Search',
    unanswered: (count: string) => `${count} with no response`,
    idle: 'no requests',
    silent: 'silent',
    map: 'Service map; the table below has the same data',
    fail: (part: string) => `${part} errors`,
    troubleOnly: (count: string) =>
      `The map shows failing and slow services and their neighbours. The table lists ${count} more.`,
    busiestOnly: (count: string) =>
      `The map shows the busiest services and their neighbours. The table lists ${count} more.`,
    covered: (time: string) => `Figures for ${time}`,
    sinceIncident: (time: string) =>
      `Figures for ${time}, since the incident began. The small charts show the whole range.`,
    service: 'Service',
    requests: 'Requests / errors',
    rate: 'req/s',
    failing: 'Errors',
    before: (time: string) => `p95 before ${time}`,
    earlier: 'Previous p95',
    over: 'p95 trend',
    version: 'Version',
    kinds: { service: '', database: 'database', cache: 'cache', queue: 'queue', external: 'external' },
    at: (version: string, time: string) => `${version} at ${time}`,
    none: 'No spans in this range.',
    logs: 'View logs',
    infrastructure: 'View infrastructure',
    send: 'How to send spans',
    onlyLogs: 'Services that send logs but no spans are not listed here.',
  },
  ko: {
    title: '서비스',
    calm: '이 범위에 인시던트가 없습니다.',
    steady: (service: string, rate: string) =>
      `${service}의 오류율이 ${rate}입니다. 이 범위 이전에 시작되었거나 비교할 이전 데이터가 없습니다.`,
    hint: '서비스, 트레이스 ID 또는 검색어',
    label: '검색',
    unanswered: (count: string) => `응답 없음 ${count}건`,
    idle: '요청 없음',
    silent: '처리 중단',
    map: '서비스 맵, 아래 표와 같은 내용',
    fail: (part: string) => `오류 ${part}`,
    troubleOnly: (count: string) =>
      `서비스 맵에는 오류나 지연이 있는 서비스와 인접 서비스만 표시합니다. 나머지 ${count}개는 표에서 확인하세요.`,
    busiestOnly: (count: string) =>
      `서비스 맵에는 트래픽이 많은 서비스와 인접 서비스만 표시합니다. 나머지 ${count}개는 표에서 확인하세요.`,
    covered: (time: string) => `${time}의 수치`,
    sinceIncident: (time: string) =>
      `인시던트가 시작된 이후인 ${time}의 수치입니다. 작은 차트는 전체 범위를 보여 줍니다.`,
    service: '서비스',
    requests: '요청 / 오류',
    rate: 'req/s',
    failing: '오류율',
    before: (time: string) => `${time} 이전 p95`,
    earlier: '이전 p95',
    over: 'p95 추이',
    version: '버전',
    kinds: { service: '', database: '데이터베이스', cache: '캐시', queue: '큐', external: '외부' },
    at: (version: string, time: string) => `${time} ${version}`,
    none: '이 범위에 스팬이 없습니다.',
    logs: '로그 보기',
    infrastructure: '인프라 보기',
    send: '스팬 전송 방법',
    onlyLogs: '스팬 없이 로그만 보내는 서비스는 여기에 나오지 않습니다.',
  },
});

/** From this part of its requests on, a service that fails is named though nothing changed. */
const OFTEN = 0.05;

function steady(services: ServiceFigures[]): string {
  const failing = services.filter(({ requests, errors }) => requests > 0 && errors / requests >= OFTEN);
  const worst = failing.sort((one, other) => other.errors / other.requests - one.errors / one.requests)[0];
  return worst ? text().steady(worst.service, share(worst.errors / worst.requests)) : text().calm;
}

const isTableInUse = () => document.querySelector('.services:hover, .services :focus') !== null;

export default function Services() {
  const within = range();
  const of = JSON.stringify([within, now.value, zone()]);
  const found = useLoad(of, (signal) => findings(within, signal));
  const first = useLoad(of, (signal) => sketch(within, signal));
  const [drawn, facts] = [first.of === of ? first.value : undefined, found.of === of ? found.value : undefined];
  const shownOrder = useRef<string[]>([]);
  // The charts load at once, and again with the findings. An automatic refresh keeps the old charts until then, to avoid flicker.
  const keepsCharts = isAutoRefresh() && found.isLoading;
  const whole = useLoad(drawn && !keepsCharts ? `${of} ${Boolean(facts)}` : undefined, async (signal) => {
    // Without a request there is nothing that could have changed.
    if (!drawn || drawn.services.length === 0) return drawn;
    const all = await overview(within, drawn, facts, signal);
    // No row moves away from a person who is about to click it.
    return isTableInUse() ? { ...all, order: shownOrder.current } : all;
  });
  const value = whole.value ?? first.value;
  shownOrder.current = value?.order ?? [];
  const loads = [found, first, whole];
  useAutoRefresh({ isLoading: loads.some((load) => load.isLoading) });
  const error = loads.find((load) => load.error)?.error;
  const again = () => loads.forEach((load) => load.again());
  const isLate = whole.value !== undefined && (first.isLate || whole.isLate);
  useTitle(text().title);
  const run = (requested: string) => {
    refresh();
    go(
      destination(
        requested,
        value?.services.map(({ service }) => service),
      ),
    );
  };
  return (
    <>
      <QueryBox query="" label={text().label} hint={text().hint} run={run}>
        <TimePicker />
      </QueryBox>
      {error && <ErrorNotice error={error} again={again} />}
      <TopIncidents
        within={within}
        found={value && found.value ? (facts ?? narrowedTo(found.value, within)) : error ? null : undefined}
        calm={value?.services.length === 0 ? undefined : steady(value?.services ?? [])}
        isBelowInUse={isTableInUse}
      />
      <Alerts />
      {value && value.services.length === 0 && (
        <p class="remark">
          <b>{text().none}</b> <a href={href('/logs')}>{text().logs}</a> ·{' '}
          <a href={href('/infrastructure')}>{text().infrastructure}</a> · <a href={href('/welcome')}>{text().send}</a>
        </p>
      )}
      {value && value.services.length > 0 && (
        <div class={isLate ? 'late' : undefined}>
          <p class="covered">
            {(value.shown.start > within.start ? text().sinceIncident : text().covered)(period(value.shown))}
          </p>
          <Map overview={value} />
          <Table overview={value} />
          <p class="remark">
            {text().onlyLogs} <a href={href('/logs')}>{text().logs}</a>
          </p>
          <Proxies graph={value.graph} />
          {value.cutShort && <PartialNotice reason={value.cutShort} onward={again} />}
        </div>
      )}
    </>
  );
}

function toNode(name: string, kind: NonNullable<Row['kind']>): string {
  if (kind === 'service') return toService(name);
  return kind === 'database' ? toStatements({ database: name }) : href('/traces', { q: callsOf(name, kind) });
}

/** The lines that the map writes below the figures of each node. */
function notesOf({ graph, findings: found }: Overview): Record<string, { words: string; isBad: boolean }[]> {
  const refused = refusedCalls(graph.edges);
  const unanswered = unansweredIn(found);
  return Object.fromEntries(
    graph.nodes.map(({ name, kind, errors, requests, proxy }) => {
      const notes = [
        { words: errors > 0 ? text().fail(share(errors / requests)) : '', isBad: true },
        { words: (kind === 'service' && troubleOf(proxy)) || '', isBad: false },
      ];
      const calls = refused.get(name)?.calls;
      const lost = unanswered.get(name)?.during.affected;
      if (calls !== undefined) notes.push({ words: proxyText().callsRefused(count(calls)), isBad: true });
      else if (lost !== undefined) notes.push({ words: text().unanswered(count(lost)), isBad: true });
      return [name, notes.filter(({ words }) => words)];
    }),
  );
}

function Map({ overview }: { overview: Overview }) {
  const { graph } = overview;
  const { troubled, slow } = useMemo(() => troubleIn(overview), [overview]);
  const notes = useMemo(() => notesOf(overview), [overview, text()]);
  const map = useMemo(() => place(graph, troubled, (name) => 1 + (notes[name]?.length ?? 0)), [notes]);
  if (map.streams.length === 0) return null;
  const silent = silentIn(overview.findings);
  return (
    <>
      <svg
        class="map"
        viewBox={`0 ${map.top} ${map.wide} ${map.bottom - map.top}`}
        role="group"
        aria-label={text().map}
      >
        <path
          d={
            map.streams.map((one) => one.path).join('') +
            map.nodes.map(({ x, y, thick }) => `M${x} ${y}h168v${thick}h-168Z`).join('')
          }
        />
        <path
          class="w"
          d={map.nodes.map(({ name, x, y, thick }) => (slow.has(name) ? `M${x} ${y}h168v${thick}h-168Z` : '')).join('')}
        />
        <path
          class="x"
          d={
            map.streams.map((one) => one.bad).join('') +
            map.nodes.map(({ x, y, thick, bad }) => (bad ? `M${x} ${y + thick - bad}h168v${bad}h-168Z` : '')).join('')
          }
        />
        <path class="arrow" d={map.streams.map((one) => one.arrow).join('')} />
        {map.nodes.map(({ name, kind, node, x, y, thick }) => (
          <a key={name} href={toNode(name, kind)}>
            <text class="n" x={x} y={y - 6}>
              {name.length > 26 ? `${name.slice(0, 25)}…` : name}
              <title>{name}</title>
            </text>
            <text x={x} y={y + thick + LINE}>
              {silent.has(name) ? (
                <tspan class="f">{text().silent}</tspan>
              ) : node.requests === 0 ? (
                text().idle
              ) : (
                <>
                  {node.rate_per_s !== null && `${rateText(node.rate_per_s, ' req/s')}  `}
                  <tspan class={slow.has(name) ? 'slow' : undefined}>p95 {took(node.p95_nano)}</tspan>
                </>
              )}
            </text>
            {notes[name]?.map(({ words, isBad }, index) => (
              <text key={words} class={isBad ? 'f' : undefined} x={x} y={y + thick + (index + 2) * LINE}>
                {words}
              </text>
            ))}
          </a>
        ))}
      </svg>
      {map.left > 0 && (
        <p class="remark">{(troubled.length > 0 ? text().troubleOnly : text().busiestOnly)(count(map.left))}</p>
      )}
    </>
  );
}

/** A service, or what services call: then with its kind. */
type Row = Omit<ServiceFigures, 'spans' | 'last_time'> & {
  kind?: 'service' | 'database' | 'cache' | 'queue' | 'external';
};

function Table({
  overview: { services, graph, series: courses, findings: found, current, before, shown, order },
}: {
  overview: Overview;
}) {
  const fault = lasting(found?.faults);
  // Databases, caches and what is outside send no spans; what their callers saw stands in the map.
  const called = graph.nodes.filter(
    (node) => node.kind !== 'service' && !services.some(({ service }) => service === node.name),
  );
  const all: Row[] = [...services, ...called.map((node) => ({ ...node, service: node.name }))];
  const failing = (one: Row) => one.errors / Math.max(1, one.requests);
  all.sort((a, b) => placeIn(order, a.service) - placeIn(order, b.service));
  const isService = (one: Row) => one.kind === undefined;
  const traces = (one: Row, and = '') =>
    href('/traces', {
      q: `${isService(one) ? condition('service', one.service) : callsOf(one.service, one.kind)}${and}`,
    });
  const refused = refusedCalls(graph.edges);
  const unanswered = unansweredIn(found);
  const silent = silentIn(found);
  return (
    <table class="services">
      <thead>
        <tr>
          {[
            text().service,
            text().requests,
            text().rate,
            text().failing,
            'p50',
            'p95',
            fault ? text().before(dateMinute(Date.parse(fault.since))) : text().earlier,
            text().over,
            text().version,
          ].map((name) => (
            <th key={name} scope="col">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {all.map((one) => {
          const series = courses.get(one.service);
          const usually = before.find((other) => other.service === one.service)?.p95_nano;
          const isSlow = isSlower(one.p95_nano, usually);
          const part = failing(one);
          const toIt = refused.get(one.service);
          const lost = toIt ? undefined : unanswered.get(one.service);
          const deployed = found?.releases.findLast((release) => release.service === one.service);
          return (
            <tr key={one.service}>
              <th scope="row">
                <a
                  class={isService(one) ? colourOf(one.service) : 's6'}
                  href={toNode(one.service, one.kind ?? 'service')}
                  title={one.service}
                >
                  {one.service}
                </a>
              </th>
              <td>{series && <Requests series={series} />}</td>
              <td>
                <a href={traces(one)} title={count(one.requests)}>
                  {silent.has(one.service) ? <b>{text().silent}</b> : rateText(one.rate_per_s)}
                </a>
              </td>
              <td>
                <a href={traces(one, ' status:error')}>
                  {part >= 0.01 ? <b>{share(part)}</b> : part > 0 ? share(part) : '0'}
                </a>
                {toIt && <RefusedCalls callee={one.service} {...toIt} />}
                {lost && (
                  <a class="to-it" href={toSearch('/traces', lost.q, countedOf(lost, shown))}>
                    <b>{text().unanswered(count(lost.during.affected))}</b>
                  </a>
                )}
              </td>
              <td>{took(one.p50_nano)}</td>
              <td>
                <a href={`${traces(one)}&order=slowest`}>
                  {isSlow ? <b class="slow">{took(one.p95_nano)}</b> : took(one.p95_nano)}
                </a>
              </td>
              <td>{took(usually)}</td>
              <td>{series && <Line values={series.p95} tone={isSlow ? 'slow' : ''} />}</td>
              <td>
                {deployed ? (
                  <b class="calm">{text().at(deployed.version, dateTime(Date.parse(deployed.time)))}</b>
                ) : (
                  (current.get(one.service) ?? (isService(one) ? '' : text().kinds[one.kind ?? 'external']))
                )}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
