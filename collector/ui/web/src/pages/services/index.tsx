// The services: what fails, since when and where it began; the calls between them as streams; and their figures.
import { useMemo, useState } from 'preact/hooks';
import { count, duration, share, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { carried, now, range, refresh, toIncident, type Range } from '../../frame/range';
import { go, href } from '../../frame/router';
import { texts } from '../../frame/texts';
import { clock, minute, zone } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { Ask } from '../../parts/ask';
import { Alerts } from '../../parts/alerts';
import { byUrgency, sharedByAll, type Fault } from '../../parts/findings';
import { Found, type Told } from '../../parts/found';
import { proxyText, refusalOf, refusedCalls, troubleOf } from '../../parts/proxies';
import { condition } from '../../parts/question';
import { Cut, Failed } from '../../parts/said';
import { colourOf } from '../../parts/services';
import type { ServiceFigures } from '../../parts/spans';
import { traceIdIn } from '../../parts/trace-id';
import { When } from '../../parts/when';
import { lasting, overview, placeIn, sketch, troubleIn, type Overview, type Series } from './calls';
import { place, WIDE } from './layout';
import { Proxies, RefusedCalls } from './proxies';
import './services.css';

const text = texts({
  en: {
    title: 'Services', calm: 'Nothing started failing or slowing down in this range.',
    steady: (names: string) => `Nothing new, but ${names} fails often: it did so before, or there is no time before this range to compare with.`, hint: 'A service, a trace id, or any words', label: 'Search',
    fails: (work: string, part: string) => `${part} of ${work} fail`, slow: (work: string, now: string, before: string) => `${work} took ${now}, up from ${before}`, callsTo: (name: string) => `calls to ${name}`,
    callsFrom: (name: string) => `calls from ${name}`, refused: 'refused by a proxy: a circuit breaker is open, or no instance is available',
    after: (took: string, version: string) => `${took} after version ${version} was deployed`, pass: (names: string) => `passed on by ${names}`, all: (field: string, value: string) => `all with ${field} ${value}`,
    map: 'Calls between services; the table below says the same', fail: (part: string) => `${part} fail`,
    troubleOnly: (count: string) => `The map shows what fails or is slow, with its neighbours. ${count} more are in the table.`, busiestOnly: (count: string) => `The map shows the busiest services, with their neighbours. ${count} more are in the table.`,
    service: 'Service', requests: 'Requests, failures below', rate: 'Rate (/s)', failing: 'Failures', before: (time: string) => `before ${time}`, earlier: 'earlier', over: 'p95 over time', version: 'Version',
    kinds: { service: '', database: 'database', cache: 'cache', queue: 'queue', external: 'external' }, at: (version: string, time: string) => `${version} at ${time}`, none: 'No spans in this range.', logs: 'Show the logs', send: 'How to send spans',
    onlyLogs: 'Services that send logs but no spans are not listed here.',
  },
  ko: {
    title: '서비스', calm: '이 범위에서 새로 실패하거나 느려진 것이 없습니다.',
    steady: (names: string) => `새로 생긴 문제는 없지만 자주 실패합니다: ${names}. 전에도 그랬거나, 비교할 이전 시간이 없습니다.`, hint: '서비스, 트레이스 ID 또는 아무 단어', label: '검색',
    fails: (work: string, part: string) => `${work} ${part} 실패`, slow: (work: string, now: string, before: string) => `${work} ${now} 걸림(이전 ${before})`, callsTo: (name: string) => `${name} 호출`,
    callsFrom: (name: string) => `${name}의 호출`, refused: '도중에 거부됨: 서킷 브레이커가 열렸거나 응답할 인스턴스가 없음',
    after: (took: string, version: string) => `버전 ${version} 배포 ${took} 뒤`, pass: (names: string) => `영향: ${names}`, all: (field: string, value: string) => `모두 ${field} ${value}`,
    map: '서비스 사이의 호출, 아래 표와 같은 내용', fail: (part: string) => `${part} 실패`,
    troubleOnly: (count: string) => `지도에는 실패하거나 느린 서비스와 그 이웃만 표시합니다. 나머지 ${count}개는 표에 있습니다.`, busiestOnly: (count: string) => `지도에는 트래픽이 많은 서비스와 그 이웃만 표시합니다. 나머지 ${count}개는 표에 있습니다.`,
    service: '서비스', requests: '요청, 아래는 실패', rate: '초당', failing: '실패', before: (time: string) => `${time} 이전`, earlier: '이전', over: 'p95 추이', version: '버전',
    kinds: { service: '', database: '데이터베이스', cache: '캐시', queue: '큐', external: '외부' }, at: (version: string, time: string) => `${time} ${version}`, none: '이 범위에 스팬이 없습니다.', logs: '로그 보기', send: '스팬 보내는 방법',
    onlyLogs: '스팬 없이 로그만 보내는 서비스는 여기에 나오지 않습니다.',
  },
});

/** From this part of its requests on, a service that fails is named though nothing changed. */
const OFTEN = 0.05;

function steady(services: ServiceFigures[]): string {
  const failing = services.filter(({ requests, errors }) => requests > 0 && errors / requests >= OFTEN);
  const worst = failing.sort((one, other) => other.errors / other.requests - one.errors / one.requests)[0];
  return worst ? text().steady(worst.service) : text().calm;
}

export default function Services() {
  const within = range();
  const of = JSON.stringify([within, now.value, zone()]);
  // The figures come first; later ones wait for all that belongs to them, so that nothing is drawn and taken back.
  const [first, setFirst] = useState<Overview>();
  const { value: whole, error, again, isLate } = useLoad(of, async (signal) => {
    const drawn = await sketch(within, signal);
    setFirst(drawn);
    // Without a request there is nothing that could have changed.
    if (drawn.services.length === 0) return drawn;
    const all = await overview(within, drawn, signal);
    // No row moves away from a person who is about to click it.
    return document.querySelector('.services:hover, .services :focus') ? { ...all, order: drawn.order } : all;
  });
  const value = whole ?? first;
  useTitle(text().title);
  const run = (asked: string) => {
    refresh();
    const id = traceIdIn(asked);
    if (id) return go(href(`/trace/${id}`));
    const isService = value?.services.some(({ service }) => service === asked);
    return go(isService ? href('/traces', { ...carried(), q: condition('service', asked) }) : href('/logs', { ...carried(), q: asked }));
  };
  return (
    <>
      <Ask question="" label={text().label} hint={text().hint} run={run}><When /></Ask>
      {error && <Failed error={error} again={again} />}
      {value?.services.length !== 0 && <Found all={value?.findings ? byUrgency(value.findings.faults).map((fault) => toldOf(fault, within)) : error ? null : undefined} none={steady(value?.services ?? [])} />}
      <Alerts />
      {value && value.services.length === 0 && (
        <p class="said"><b>{text().none}</b> <a href={href('/logs', carried())}>{text().logs}</a> · <a href={href('/welcome')}>{text().send}</a></p>
      )}
      {value && value.services.length > 0 && (
        <div class={whole && isLate ? 'late' : undefined}>
          <Map overview={value} />
          <Table overview={value} />
          <p class="said">{text().onlyLogs} <a href={href('/logs', carried())}>{text().logs}</a></p>
          <Proxies graph={value.graph} />
          {value.cutShort && <Cut reason={value.cutShort} onward={again} />}
        </div>
      )}
    </>
  );
}

/** What finds the calls of something that sends no spans, by the present and the former names of the attributes that name it. */
function callsOf(name: string, kind: Row['kind']): string {
  const any = (fields: string[], value: string) => `(${fields.map((field) => condition(field, value)).join(' OR ')})`;
  if (kind === 'external') return any(['peer.service', 'server.address', 'net.peer.name', 'net.sock.peer.addr'], name).replace(/\)$/, () => ` OR upstream_cluster:${JSON.stringify(name)})`);
  const [system = '', ...rest] = name.split('/');
  const [systems, names] = kind === 'queue'
    ? [['messaging.system'], ['messaging.destination.name', 'messaging.destination']]
    : [['db.system.name', 'db.system'], ['db.namespace', 'db.name']];
  return [any(systems, system), rest.length > 0 && any(names, rest.join('/'))].filter(Boolean).join(' ');
}
const took = (nanoseconds: number | null | undefined) => (nanoseconds == null ? '–' : duration(nanoseconds));

/** A fault as the finding of the page. */
function toldOf(fault: Fault, within: Range): Told {
  const { during, before, calls, caller, operations, release } = fault;
  const work = caller ? text().callsFrom(caller.name) : calls?.name ? text().callsTo(calls.name) : (operations[0] ?? '');
  const facts: string[] = fault.refusal ? [refusalOf(fault.refusal)] : caller?.refused ? [text().refused] : [];
  if (release) facts.push(text().after(duration(Math.max(0, Date.parse(fault.since) - Date.parse(release.time)) * 1e6), release.version));
  if (fault.passed_on_by?.length) facts.push(text().pass(fault.passed_on_by.join(', ')));
  for (const { field, value } of sharedByAll(fault.shared).slice(0, 2)) if (field !== 'service.version') facts.push(text().all(field, value));
  const isFailure = fault.kind === 'failure';
  return {
    href: href('/traces', { ...carried(), ...toIncident(fault, within), q: fault.q }),
    service: fault.service,
    what: isFailure ? text().fails(work, share((during.errors ?? 0) / Math.max(1, during.spans ?? 0))) : text().slow(work, took(during.p95_nano), took(before.p95_nano)),
    isWarning: !isFailure,
    since: fault.since,
    until: fault.until,
    facts,
  };
}

function Map({ overview }: { overview: Overview }) {
  const { graph, shown } = overview;
  const seconds = (shown.end - shown.start) / 1000;
  const { troubled, slow } = useMemo(() => troubleIn(overview), [overview]);
  const map = useMemo(() => place(graph, troubled), [graph, troubled.join('\n')]);
  if (map.streams.length === 0) return null;
  const refused = refusedCalls(graph.edges);
  return (
    <>
      <svg class="map" viewBox={`0 0 ${WIDE} ${map.high}`} role="group" aria-label={text().map}>
        <path d={map.streams.map((one) => one.path).join('') + map.nodes.map(({ x, y, thick }) => `M${x} ${y}h168v${thick}h-168Z`).join('')} />
        <path class="w" d={map.nodes.map(({ name, x, y, thick }) => (slow.has(name) ? `M${x} ${y}h168v${thick}h-168Z` : '')).join('')} />
        <path class="x" d={map.streams.map((one) => one.bad).join('') + map.nodes.map(({ x, y, thick, bad }) => (bad ? `M${x} ${y + thick - bad}h168v${bad}h-168Z` : '')).join('')} />
        {map.nodes.map(({ name, kind, node, x, y, thick }) => (
          <a key={name} href={href('/traces', { ...carried(), q: kind === 'service' ? condition('service', name) : callsOf(name, kind) })}>
            <text class="n" x={x} y={y - 6}>{name.length > 26 ? `${name.slice(0, 25)}…` : name}<title>{name}</title></text>
            <text x={x} y={y + thick + 15}>
              {node.errors > 0 && <tspan class="f">{text().fail(share(node.errors / node.requests))}</tspan>}
              {node.errors > 0 && '  '}{short(node.requests / seconds)}/s{'  '}<tspan class={slow.has(name) ? 'slow' : undefined}>{took(node.p95_nano)}</tspan>
            </text>
            {kind === 'service' && troubleOf(node.proxy) && <text x={x} y={y + thick + 30}>{troubleOf(node.proxy)}</text>}
            {refused.has(name) && <text class="f" x={x} y={y + thick + (kind === 'service' && troubleOf(node.proxy) ? 45 : 30)}>{proxyText().callsRefused(count(refused.get(name)?.calls ?? 0))}</text>}
          </a>
        ))}
      </svg>
      {map.left > 0 && <p class="said">{(troubled.length > 0 ? text().troubleOnly : text().busiestOnly)(count(map.left))}</p>}
    </>
  );
}

/** A service, or what services call: then with its kind. */
type Row = Omit<ServiceFigures, 'spans' | 'last_time'> & { kind?: 'service' | 'database' | 'cache' | 'queue' | 'external' };

function Table({ overview: { services, graph, over, findings, current, before, shown, order } }: { overview: Overview }) {
  const fault = lasting(findings);
  const seconds = (shown.end - shown.start) / 1000;
  // Databases, caches and what is outside send no spans; what their callers saw stands in the map.
  const called = graph.nodes.filter((node) => node.kind !== 'service' && !services.some(({ service }) => service === node.name));
  const all: Row[] = [...services, ...called.map((node) => ({ ...node, service: node.name, rate_per_s: node.requests / seconds }))];
  const failing = (one: Row) => one.errors / Math.max(1, one.requests);
  all.sort((a, b) => placeIn(order, a.service) - placeIn(order, b.service));
  const isService = (one: Row) => one.kind === undefined;
  const traces = (one: Row, and = '') => href('/traces', { ...carried(), q: `${isService(one) ? condition('service', one.service) : callsOf(one.service, one.kind)}${and}` });
  const refused = refusedCalls(graph.edges);
  return (
    <table class="services">
      <thead>
        <tr>{[text().service, text().requests, text().rate, text().failing, 'p50', 'p95', fault ? text().before(minute(Date.parse(fault.since))) : text().earlier, text().over, text().version].map((name) => <th key={name} scope="col">{name}</th>)}</tr>
      </thead>
      <tbody>
        {all.map((one) => {
          const series = over.services.get(one.service);
          const usually = before.find((other) => other.service === one.service)?.p95_nano;
          const isSlow = usually != null && usually > 0 && (one.p95_nano ?? 0) > 2 * usually;
          const part = failing(one);
          const toIt = refused.get(one.service);
          const deployed = findings?.releases.findLast((release) => release.service === one.service);
          return (
            <tr key={one.service}>
              <th scope="row"><a class={isService(one) ? colourOf(one.service) : 's6'} href={traces(one)} title={one.service}>{one.service}</a></th>
              <td>{series && <Requests series={series} />}</td>
              <td><a href={traces(one)} title={count(one.requests)}>{short(one.rate_per_s)}</a></td>
              <td>
                <a href={traces(one, ' status:error')}>{part >= 0.01 ? <b>{share(part)}</b> : part > 0 ? share(part) : '0'}</a>
                {toIt && <RefusedCalls callee={one.service} {...toIt} />}
              </td>
              <td>{took(one.p50_nano)}</td>
              <td><a href={`${traces(one)}&order=slowest`}>{isSlow ? <b>{took(one.p95_nano)}</b> : took(one.p95_nano)}</a></td>
              <td>{took(usually)}</td>
              <td>{series && <Line series={series} isBad={isSlow} />}</td>
              <td>{deployed ? <b class="calm">{text().at(deployed.version, clock(Date.parse(deployed.time)))}</b> : (current.get(one.service) ?? (isService(one) ? '' : text().kinds[one.kind ?? 'external']))}</td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

/** Requests upwards, failures below, on one scale. */
function Requests({ series: { all, errors } }: { series: Series }) {
  const most = Math.max(1, ...all);
  const step = 240 / all.length;
  const bars = (of: number[], draw: (left: number, high: number) => string, high: number) =>
    of.map((one, index) => (one ? draw(index * step, Math.max(1, (one / most) * high)) : '')).join('');
  const wide = Math.max(0.5, step * 0.75);
  return (
    <svg viewBox="0 0 240 30" preserveAspectRatio="none" aria-hidden="true">
      <path class="c" d={bars(all, (left, high) => `M${left.toFixed(1)} 17v-${high.toFixed(1)}h${wide.toFixed(1)}V17`, 15)} />
      <path class="x" d={bars(errors, (left, high) => `M${left.toFixed(1)} 18v${high.toFixed(1)}h${wide.toFixed(1)}V18`, 12)} />
    </svg>
  );
}

function Line({ series: { p95 }, isBad }: { series: Series; isBad: boolean }) {
  const most = Math.max(1, ...p95.map((one) => one ?? 0));
  const step = 120 / Math.max(1, p95.length - 1);
  let line = '';
  for (const [index, one] of p95.entries()) {
    // Where nothing was asked there is no line.
    if (one !== null) line += `${p95[index - 1] === null || index === 0 ? 'M' : 'L'}${(index * step).toFixed(1)} ${(16 - (one / most) * 13).toFixed(1)}`;
  }
  return <svg class={isBad ? 'l bad' : 'l'} viewBox="0 0 120 18" aria-hidden="true"><path d={line} /></svg>;
}

