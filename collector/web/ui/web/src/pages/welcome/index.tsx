// While nothing has arrived: what to copy, and whether something comes. The first data that is stored leads to its page by itself.
import { useEffect, useRef } from 'preact/hooks';
import { addressOfArrived, firstPage } from '../../frame/arrival';
import { count } from '../../frame/figures';
import { useLoad } from '../../frame/load';
import { go, hrefWith, param } from '../../frame/router';
import { minute } from '../../frame/time';
import { useTitle } from '../../frame/title';
import { plural, texts } from '../../frame/texts';
import { collectors, withOthers } from '../../lib/collectors';
import { CopyText } from '../../components/copy-text';
import { endpoints } from '../../lib/endpoints';
import { ledger, refusedOf, rejectedOf, storedOf } from '../../lib/ledger';
import { refusal } from '../../lib/refusals';
import { Causes, causesOf, refusedRequests } from '../../components/refused';
import { ErrorNotice } from '../../components/error-notice';
import { plainText, senders } from './senders';
import './welcome.css';

const LOOK_MS = 1000;

const text = texts({
  en: {
    title: 'No data received yet',
    then: 'Send a log record and it will appear here.',
    demo: 'For sample data, run',
    another: 'Add a service',
    already: 'Existing agents',
    files: 'Log files',
    records: 'log records',
    spans: 'spans',
    listening: (grpc: string, http: string) => `listening on ${grpc} (gRPC) and ${http} (HTTP)`,
    since: 'page opened',
    refused: (number: number) => `${plural(number, 'request')} refused`,
    rejected: (count: string) => `${plural(count, 'record')} not stored`,
    mend: 'causes and fixes',
    credential: 'Senders need a token with the ingest scope:',
  },
  ko: {
    title: '아직 수신한 데이터가 없습니다',
    then: '로그를 전송하면 여기에 바로 표시됩니다.',
    demo: '샘플 데이터로 시작하려면 실행하세요:',
    another: '서비스 추가',
    already: '기존 에이전트 연동',
    files: '로그 파일',
    records: '로그 레코드',
    spans: '스팬',
    listening: (grpc: string, http: string) => `${grpc} (gRPC), ${http} (HTTP)에서 수신 대기 중`,
    since: '페이지를 연 시각',
    refused: (number: number) => `거부된 요청 ${number}건`,
    rejected: (count: string) => `저장되지 않은 레코드 ${count}건`,
    mend: '원인과 해결 방법',
    credential: '클라이언트에는 ingest 권한이 있는 토큰이 필요합니다:',
  },
});

const opened = Date.now();

export default function Welcome() {
  useTitle(text().title);
  const addresses = useLoad('endpoints', endpoints);
  // If the store already has records, the user came for the settings, not for the first record.
  const wasEmpty = useRef<boolean | null>(null);
  const state = useLoad('received', async (signal) => {
    const [received, refused, shared] = await Promise.all([
      ledger(signal),
      refusedRequests(signal),
      collectors(signal),
    ]);
    const page = firstPage(withOthers(storedOf(received), shared));
    wasEmpty.current ??= page === '/welcome';
    const onward = wasEmpty.current ? await addressOfArrived(page, signal) : null;
    return { ledger: received, refused, hasData: page !== '/welcome', onward, at: Date.now() };
  });
  const sums = state.value ? storedOf(state.value.ledger) : new Map<string, number>();
  const hasData = state.value?.hasData ?? false;
  useEffect(() => {
    if (state.value?.onward) {
      go(state.value.onward, 'replace');
      return undefined;
    }
    const next = setTimeout(state.again, LOOK_MS);
    return () => clearTimeout(next);
  }, [state.value, state.error]);

  const sender = senders.find((one) => one.name === param('from')) ?? senders.find((one) => one.name === 'curl');
  const causes = state.value ? causesOf(refusedOf(state.value.ledger.accounts), state.value.refused) : [];
  const rejected = rejectedOf(state.value?.ledger.accounts ?? []);
  const port = (url: string) => new URL(url).port;
  const link = (one: (typeof senders)[number]) => (
    <li key={one.name}>
      <a href={hrefWith({ from: one.name })} aria-current={one === sender ? 'true' : undefined}>
        {one.name === 'files' ? text().files : one.name}
      </a>
    </li>
  );
  return (
    <>
      <div class="finding">
        <h1>{hasData ? text().another : text().title}</h1>
        {!hasData && (
          <p>
            {text().then} {text().demo} <code>outrigger demo</code>
          </p>
        )}
      </div>
      <div class="send">
        <ul class="from">
          {senders.filter((one) => !one.collects).map(link)}
          <li>
            <small>{text().already}</small>
          </li>
          {senders.filter((one) => one.collects).map(link)}
        </ul>
        <section>
          {addresses.error && <ErrorNotice error={addresses.error} again={addresses.again} />}
          {addresses.value && sender && <Settings marked={sender.text(addresses.value)} />}
          {addresses.value?.has_credentials && (
            <p class="remark">
              {text().credential} <code>outrigger token new NAME --scope ingest</code>
            </p>
          )}
          <div class="flat-chart">
            <p>
              <span>
                <b>{count(sums.get('logs') ?? 0)}</b> {text().records}
              </span>
              <span>
                <b>{count(sums.get('spans') ?? sums.get('traces') ?? 0)}</b> {text().spans}
              </span>
              {addresses.value && (
                <span>{text().listening(port(addresses.value.otlp_grpc), port(addresses.value.otlp_http))}</span>
              )}
            </p>
            <div />
            <ol>
              <li>
                {minute(opened)}, {text().since}
              </li>
              <li>{minute(state.value?.at ?? opened)}</li>
            </ol>
          </div>
          {rejected.map(([reason, records]) => (
            <p key={reason} class="error-text" role="alert">
              <b>
                {text().rejected(count(records))}: {refusal(reason)[0]}.
              </b>{' '}
              {refusal(reason)[1]}
            </p>
          ))}
          {causes.length > 0 && (
            <div class="refused">
              <h2>
                {text().refused(causes.reduce((all, one) => all + one.requests, 0))} <span>{text().mend}</span>
              </h2>
              <Causes causes={causes} />
            </div>
          )}
        </section>
      </div>
    </>
  );
}

function Settings({ marked }: { marked: string }) {
  return (
    <div class="query-bar">
      <pre tabIndex={0}>
        {marked.split(/«([^»]*)»/).map((piece, index) => (index % 2 ? <var key={index}>{piece}</var> : piece))}
      </pre>
      <CopyText value={plainText(marked)} />
    </div>
  );
}
