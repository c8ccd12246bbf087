// Ranks services and patterns by their stored bytes, and offers a rule for each.
import { ALL_ENVIRONMENTS, environment, type Schemas } from '../../api/client';
import { bytes, count } from '../../frame/figures';
import { useLoad, type Loaded } from '../../frame/load';
import { now, range } from '../../frame/range';
import { href } from '../../frame/router';
import { texts } from '../../frame/texts';
import { ErrorNotice, PartialNotice } from '../../components/error-notice';
import { legible, plain } from '../../components/message';
import { TimePicker } from '../../components/time-picker';
import { colourOf } from '../../lib/services';
import { storageUsage } from './calls';
import { signalName } from './rule-effects';

type LoadedUsage = Loaded<Schemas['StorageUsage']>;
type Row = Schemas['UsageRow'];

const text = texts({
  en: {
    title: 'Storage usage',
    total: (size: string) =>
      `Logs and spans of all environments take ≈ ${size} in this range. All figures are estimates from a sample.`,
    none: 'No logs or spans are stored in this range.',
    service: 'Service',
    pattern: 'Pattern or span name',
    size: 'Stored',
    records: 'Records',
    rule: 'Rule',
    offer: 'Try keeping 10%',
  },
  ko: {
    title: '스토리지 사용량',
    total: (size: string) =>
      `이 범위에서 전체 환경의 로그와 스팬이 ≈ ${size}를 차지합니다. 모든 수치는 표본으로 계산한 추정치입니다.`,
    none: '이 범위에 저장된 로그나 스팬이 없습니다.',
    service: '서비스',
    pattern: '패턴 또는 스팬 이름',
    size: '용량',
    records: '레코드',
    rule: '규칙',
    offer: '10% 보관 테스트',
  },
});

/** The estimate reads many records, so it follows the range and not the polling of the ledger. */
export function useUsage(): LoadedUsage {
  const chosen = range();
  return useLoad(JSON.stringify([chosen, now.value]), (signal) => storageUsage(chosen, signal));
}

export function Usage({ usage, tryRule }: { usage: LoadedUsage; tryRule: (rule: string) => void }) {
  const { value, error, again, isLate } = usage;
  return (
    <section class="usage">
      <div class="bar">
        <h2>{text().title}</h2>
        <div class="query-bar">
          <TimePicker />
        </div>
      </div>
      {error && <ErrorNotice error={error} again={again} />}
      {value?.services.length === 0 && !value.cut_short && <p class="remark">{text().none}</p>}
      {value && value.services.length > 0 && (
        <div class={isLate ? 'late' : undefined}>
          <p>{text().total(bytes(value.bytes))}</p>
          <Ranking title={text().service} rows={value.services} tryRule={tryRule} />
          <Ranking title={text().pattern} rows={value.patterns} tryRule={tryRule} />
        </div>
      )}
      {value?.cut_short && <PartialNotice reason={value.cut_short} onward={again} />}
    </section>
  );
}

interface RankingProps {
  title: string;
  rows: Row[];
  tryRule: (rule: string) => void;
}

function Ranking({ title, rows, tryRule }: RankingProps) {
  const largest = Math.max(1, ...rows.map((row) => row.bytes));
  return (
    <table class="ledger ranking">
      <thead>
        <tr>
          <th scope="col">{title}</th>
          <th scope="col">{text().size}</th>
          <td class="share" />
          <th scope="col">{text().records}</th>
          <th scope="col">{text().rule}</th>
        </tr>
      </thead>
      <tbody>
        {rows.map((row, index) => (
          <tr key={index}>
            <th scope="row">
              <span class={colourOf(row.service)}>{legible(row.service)}</span> <small>{signalName(row.signal)}</small>{' '}
              {plain(row.pattern ?? '')}
            </th>
            <td>
              ≈ <b>{bytes(row.bytes)}</b>
            </td>
            <td class="share">
              <i style={{ width: `${(row.bytes / largest) * 100}%` }} />
            </td>
            <td>
              <a href={recordsHref(row)}>≈ {count(row.records)}</a>
            </td>
            <td>
              <button type="button" class="act" onClick={() => tryRule(row.rule)}>
                {text().offer}
              </button>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The row counts the records of all environments, so its link shows them all. */
function recordsHref({ signal, query }: Row): string {
  const env = environment.value ? ALL_ENVIRONMENTS : undefined;
  return href(signal === 'spans' ? '/traces' : '/logs', { q: query, env });
}
