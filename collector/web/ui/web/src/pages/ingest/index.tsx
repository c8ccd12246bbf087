// Who sends what, where all of it is, what was turned away and how to mend that, and how long the room lasts.
// It also shows what takes the most space, and what ingestion rules do or would do.
import { useEffect, useRef } from 'preact/hooks';
import { get } from '../../api/client';
import { isCut } from '../../api/missing';
import { bytes, count, short } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { rangeParams, now, range, type Range } from '../../frame/range';
import { href } from '../../frame/router';
import { useTitle } from '../../frame/title';
import { plural, texts } from '../../frame/texts';
import { zone } from '../../frame/time';
import { AdviceList } from '../../components/advice';
import { collectors } from '../../lib/collectors';
import { condition } from '../../lib/query-syntax';
import { ledger, refusedOf, rejectedOf, type Account, type Ledger, type Stored } from '../../lib/ledger';
import { refusal } from '../../lib/refusals';
import { Causes, causesOf, refusedRequests } from '../../components/refused';
import { PartialNotice, ErrorNotice } from '../../components/error-notice';
import { colourOf } from '../../lib/services';
import { tableOfSpans } from '../../lib/spans';
import { TimePicker } from '../../components/time-picker';
import { savedRules } from './calls';
import { CollectorTable } from './collectors';
import { DraftEditor, useDraft, type Offer } from './draft';
import { ActiveRules, ReloadError } from './rule-effects';
import { SavedList } from './saved';
import { Targets } from './targets';
import { Usage, useUsage } from './usage';
import './ingest.css';

const LOOK_MS = 5000;

const text = texts({
  en: {
    title: 'Ingestion',
    whole: 'All received data is accounted for',
    lost: (records: string) => `${plural(records, 'record')} lost after being accepted`,
    broken: 'The ingestion totals do not add up',
    report: 'This is a bug. Please report it, and include the numbers on this page.',
    since: 'since startup',
    signal: 'Signal',
    tenant: 'Tenant',
    received: 'Received',
    stored: 'Stored',
    rejected: 'Rejected',
    dropped: 'Dropped',
    flight: 'In flight',
    retries: 'Retried',
    protocols: 'Received by protocol',
    protocolNames: { file: 'log files', scrape: 'scraping', rule: 'recording rules' } as Record<string, string>,
    signals: { logs: 'log records', spans: 'spans', traces: 'spans', metrics: 'metric points' } as Record<
      string,
      string
    >,
    refused: 'Refused requests',
    refusedWhy: 'the senders still have the data',
    rejections: 'Rejected and dropped records',
    records: (number: string) => plural(number, 'record'),
    masks: 'Masked values',
    masked: (number: string) => `${plural(number, 'value')} masked`,
    room: 'Storage',
    disk: 'On disk',
    parts: (size: string, records: string) => `${size}, ${plural(records, 'record')}`,
    daily: 'Growth',
    aDay: (size: string) => `${size}/day`,
    left: 'Time until full',
    days: (days: string) => `${plural(days, 'day')} at this rate`,
    byAge: 'records expire before the disk fills up',
    wal: 'Write-ahead log (all signals)',
    walUsed: (used: string, limit: string) => `${used} of ${limit}`,
    damaged: 'Damaged',
    damagedParts: (parts: string) => `${plural(parts, 'part')} quarantined; run outrigger data check`,
    advice: 'Instrumentation issues',
    senders: 'Senders',
    service: 'Service',
    version: 'Version',
    another: 'Add a service',
    none: 'No services sent data in this range.',
  },
  ko: {
    title: '수집',
    whole: '수신한 데이터가 빠짐없이 집계되었습니다',
    lost: (records: string) => `수신 후 유실된 레코드 ${records}건`,
    broken: '수집 합계가 일치하지 않습니다',
    report: '버그입니다. 이 페이지의 내용과 함께 제보해 주세요.',
    since: '프로세스 시작 이후',
    signal: '시그널',
    tenant: '테넌트',
    received: '수신',
    stored: '저장',
    rejected: '거부',
    dropped: '폐기',
    flight: '처리 중',
    retries: '재전송',
    protocols: '프로토콜별 수신',
    protocolNames: { file: '로그 파일', scrape: '스크레이핑', rule: '레코딩 규칙' } as Record<string, string>,
    signals: { logs: '로그 레코드', spans: '스팬', traces: '스팬', metrics: '메트릭 포인트' } as Record<string, string>,
    refused: '거부된 요청',
    refusedWhy: '데이터는 클라이언트에 남아 있음',
    rejections: '거부 및 폐기된 레코드',
    records: (number: string) => `레코드 ${number}건`,
    masks: '마스킹된 값',
    masked: (number: string) => `값 ${number}개 마스킹`,
    room: '스토리지',
    disk: '디스크',
    parts: (size: string, records: string) => `${size}, ${records}건`,
    daily: '증가량',
    aDay: (size: string) => `하루 ${size}`,
    left: '남은 기간',
    days: (days: string) => `현재 추세로 ${days}일`,
    byAge: '디스크가 차기 전에 보존 기간 만료',
    wal: 'WAL(전체 시그널)',
    walUsed: (used: string, limit: string) => `${limit} 중 ${used}`,
    damaged: '손상',
    damagedParts: (parts: string) => `파트 ${parts}개 격리됨, outrigger data check로 확인`,
    advice: '계측 개선 사항',
    senders: '수집 중인 서비스',
    service: '서비스',
    version: '버전',
    another: '서비스 추가',
    none: '이 범위에 데이터를 보낸 서비스가 없습니다.',
  },
});

export default function Ingest() {
  useTitle(text().title);
  const { value, error, again } = useLoad('ledger', async (signal) => {
    const [received, refused, shared, targets] = await Promise.all([
      ledger(signal),
      refusedRequests(signal),
      collectors(signal),
      get('/api/v1/targets', {}, signal),
    ]);
    return { ...received, refused, shared, targets: targets.data };
  });
  useEffect(() => {
    const next = setTimeout(again, LOOK_MS);
    return () => clearTimeout(next);
  }, [value, error]);
  if (!value) return error ? <ErrorNotice error={error} again={again} /> : null;
  const causes = causesOf(refusedOf(value.accounts), value.refused);
  const lost = sum(value.accounts, lostOf);
  const isBalanced = value.accounts.every((account) => account.is_balanced);
  return (
    <>
      <div class="finding">
        <h1>{!isBalanced ? <b>{text().broken}</b> : lost > 0 ? <b>{text().lost(count(lost))}</b> : text().whole}</h1>
        <p>{isBalanced ? text().since : text().report}</p>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value.replay.is_replaying && <PartialNotice reason="replaying" />}
      {value.rules_error_wording && <ReloadError errors={value.rules_error_wording} />}
      <Accounts accounts={value.accounts} />
      <Protocols accounts={value.accounts} />
      {value.shared.collectors.length > 0 && <CollectorTable collectors={value.shared.collectors} />}
      {causes.length > 0 && (
        <section class="refusals">
          <h2>
            {text().refused} <span>{text().refusedWhy}</span>
          </h2>
          <Causes causes={causes} />
        </section>
      )}
      {rejectedOf(value.accounts).length > 0 && (
        <Reasons
          title={text().rejections}
          rows={rejectedOf(value.accounts).map(([reason, records]) => [reason, text().records(count(records))])}
        />
      )}
      <Targets targets={value.targets} />
      <Advice />
      <ActiveRules accounts={value.accounts} />
      <Masks accounts={value.accounts} />
      <Storage
        wal={value.wal}
        signals={[['logs', value], ...(value.spans ? [['spans', value.spans] as [string, Stored]] : [])]}
      />
      <UsageAndDraft />
      <Senders />
    </>
  );
}

const total = (reasons: Record<string, number>) => Object.values(reasons).reduce((all, one) => all + one, 0);
/** Records that a rule dropped, and copies of stored spans, are not lost. */
const lostOf = ({ dropped }: Account) => total(dropped) - (dropped['rule'] ?? 0) - (dropped['duplicate'] ?? 0);
const sum = (accounts: Account[], of: (account: Account) => number) =>
  accounts.reduce((all, account) => all + of(account), 0);

function Accounts({ accounts }: { accounts: Account[] }) {
  return (
    <table class="ledger accounts">
      <thead>
        <tr>
          <th scope="col">{text().signal}</th>
          <th scope="col">{text().tenant}</th>
          {[text().received, text().stored, text().rejected, text().dropped, text().flight, text().retries].map(
            (name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ),
          )}
        </tr>
      </thead>
      <tbody>
        {accounts.map((account) => (
          <tr key={account.tenant + account.signal}>
            <th scope="row">{text().signals[account.signal] ?? account.signal}</th>
            <td>{account.tenant}</td>
            <td>
              <b>{count(account.since_startup.received)}</b>
            </td>
            <td>{count(account.since_startup.stored)}</td>
            <td>{count(account.since_startup.rejected)}</td>
            <td class={lostOf(account) ? 'bad' : undefined}>{count(account.since_startup.dropped)}</td>
            <td>{count(account.in_flight)}</td>
            <td>{count(account.retries)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const PROTOCOL_NAMES: Record<string, string> = {
  otlp: 'OTLP',
  remote_write: 'remote write',
  loki: 'Loki',
  elasticsearch: 'Elasticsearch',
  zipkin: 'Zipkin',
};

function Protocols({ accounts }: { accounts: Account[] }) {
  const sums = new Map<string, number>();
  for (const account of accounts.filter(({ tenant }) => tenant !== '_self')) {
    for (const [protocol, records] of Object.entries(account.received_by_protocol ?? {}))
      sums.set(protocol, (sums.get(protocol) ?? 0) + records);
  }
  if (sums.size === 0) return null;
  const name = (protocol: string) => text().protocolNames[protocol] ?? PROTOCOL_NAMES[protocol] ?? protocol;
  const shown = [...sums].sort((a, b) => b[1] - a[1]).map(([protocol, sum]) => `${name(protocol)} ${count(sum)}`);
  return (
    <p class="remark protocols">
      {text().protocols}: {shown.join(' · ')}
    </p>
  );
}

function Advice() {
  const chosen = range();
  const { value, error, again } = useLoad(`advice ${JSON.stringify(chosen)} ${now.value}`, (signal) =>
    get('/api/v1/ingest/advice', { ...rangeParams(chosen), tz: zone() }, signal),
  );
  if (error) return <ErrorNotice error={error} again={again} />;
  if (!value || (value.advice.length === 0 && !isCut(value.cut_short))) return null;
  return (
    <section class="refusals">
      <h2>{text().advice}</h2>
      <AdviceList advice={value.advice} />
      {value.cut_short && <PartialNotice reason={value.cut_short} />}
    </section>
  );
}

/** The ranking and the list of saved rules offer rules to the editor below them. */
function UsageAndDraft() {
  const usage = useUsage();
  const draft = useDraft();
  const saved = useLoad(`saved rules ${now.value}`, savedRules);
  const section = useRef<HTMLElement>(null);
  // A link with a draft leads to its result once the layout is settled, unless the reader has scrolled in the meantime.
  const isLinked = useRef(draft.tried !== '');
  const isSettled = !usage.isLoading && !draft.preview.isLoading;
  useEffect(() => {
    if (!isSettled) return;
    if (isLinked.current && scrollY === 0) section.current?.scrollIntoView();
    isLinked.current = false;
  }, [isSettled]);
  const offer = (offered: Offer) => {
    draft.offer(offered);
    section.current?.focus({ preventScroll: true });
    section.current?.scrollIntoView();
  };
  return (
    <>
      <Usage usage={usage} tryRule={(rules) => offer({ rules, replaces: null })} />
      <SavedList saved={saved} edit={({ rules, id }) => offer({ rules, replaces: id })} />
      <DraftEditor draft={draft} saved={saved} section={section} />
    </>
  );
}

function Masks({ accounts }: { accounts: Account[] }) {
  const rows = accounts.flatMap((account) =>
    Object.entries(account.masked).map(([rule, values]) => ({ account, rule, did: text().masked(count(values)) })),
  );
  if (rows.length === 0) return null;
  return (
    <section class="reasons">
      <h2>{text().masks}</h2>
      <ul>
        {rows.map(({ account, rule, did }, place) => (
          <li key={place}>
            <b>{rule}</b>
            <span>{did}</span>
            <span>
              {text().signals[account.signal] ?? account.signal}, {account.tenant}
            </span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function Reasons({ title, rows }: { title: string; rows: [reason: string, size: string][] }) {
  return (
    <section class="reasons">
      <h2>{title}</h2>
      <ul>
        {rows.map(([reason, size]) => (
          <li key={reason}>
            <b>{refusal(reason)[0]}</b>
            <span>{size}</span>
            <span>{refusal(reason)[1]}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

function Storage({ signals, wal }: { wal: Ledger['wal']; signals: [signal: string, stored: Stored][] }) {
  const days = ({ parts }: Stored) =>
    !parts.bytes_per_day ? '–' : parts.days_left === null ? text().byAge : `≈ ${text().days(short(parts.days_left))}`;
  const rows: [name: string, of: (stored: Stored) => string][] = [
    [text().disk, ({ parts }) => text().parts(bytes(parts.bytes), count(parts.records))],
    [text().daily, ({ parts }) => (parts.bytes_per_day ? `≈ ${text().aDay(bytes(parts.bytes_per_day))}` : '–')],
    [text().left, days],
  ];
  if (signals.some(([, { parts }]) => parts.quarantined > 0))
    rows.push([text().damaged, ({ parts }) => text().damagedParts(count(parts.quarantined))]);
  return (
    <section class="room">
      <table class="ledger">
        <thead>
          <tr>
            <th scope="col">{text().room}</th>
            {signals.map(([signal]) => (
              <th key={signal} scope="col">
                {text().signals[signal]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(([name, of]) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              {signals.map(([signal, stored]) => (
                <td key={signal}>{of(stored)}</td>
              ))}
            </tr>
          ))}
          {wal && (
            <tr>
              <th scope="row">{text().wal}</th>
              <td colSpan={signals.length}>{text().walUsed(bytes(wal.used_bytes), bytes(wal.limit_bytes))}</td>
            </tr>
          )}
        </tbody>
      </table>
    </section>
  );
}

interface Sender {
  service: string | null;
  version: string | null;
  records: number;
  spans: number;
}

/** The services of a range, by what they sent of each signal. */
async function sendersOf(chosen: Range, signal: AbortSignal): Promise<Sender[]> {
  const q = '* | stats count() as n by service, service.version | sort by n desc';
  const params = { q, ...rangeParams(chosen), tz: zone(), limit: 500 };
  const [records, spans] = await Promise.all([get('/api/v1/logs/query', params, signal), tableOfSpans(params, signal)]);
  const all = new Map<string, Sender>();
  const add = (of: 'records' | 'spans', rows: unknown[]) => {
    for (const [service, version, n] of rows as [string | null, string | null, number][]) {
      const key = JSON.stringify([service, version]);
      const sender = all.get(key) ?? { service, version, records: 0, spans: 0 };
      all.set(key, { ...sender, [of]: n });
    }
  };
  add('records', 'rows' in records ? records.rows : []);
  add('spans', spans.rows);
  return [...all.values()].sort((a, b) => b.records + b.spans - a.records - a.spans);
}

function Senders() {
  const chosen = range();
  const { value, error, again } = useLoad(`${JSON.stringify(chosen)} ${now.value}`, (signal) =>
    sendersOf(chosen, signal),
  );
  return (
    <section class="senders">
      <div class="bar">
        <span>
          <b>{text().senders}</b>
        </span>
        <div class="query-bar">
          <TimePicker />
        </div>
        <a class="act" href={href('/welcome')}>
          {text().another}
        </a>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.length === 0 && <p class="remark">{text().none}</p>}
      {value && value.length > 0 && (
        <table class="ledger">
          <thead>
            <tr>
              {[text().service, text().version, text().signals.logs, text().signals.spans].map((name) => (
                <th key={name} scope="col">
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {value.map(({ service, version, records, spans }) => {
              const link = (path: string, number: number) =>
                number ? <a href={href(path, { q: condition('service', service) })}>{count(number)}</a> : '0';
              return (
                <tr key={`${service} ${version}`}>
                  <th scope="row">
                    <span class={colourOf(service ?? undefined)}>{service ?? '–'}</span>
                  </th>
                  <td>{version ?? '–'}</td>
                  <td>{link('/logs', records)}</td>
                  <td>{link('/traces', spans)}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
      )}
    </section>
  );
}
