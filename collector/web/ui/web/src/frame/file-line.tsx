// The line above every page of an incident file: what it is about, its time, what was masked and what it lacks.
import { get } from '../api/client';
import { withPrefix } from '../api/prefix';
import { useLoad } from './load';
import { href } from './router';
import { texts } from './texts';
import { dateTime } from './time';

const text = texts({
  en: {
    file: 'Incident file',
    range: (start: string, end: string) => `${start} to ${end}, read-only`,
    view: 'Saved view',
    fired: (count: number) => `${count || 'No'} ${count === 1 ? 'alert' : 'alerts'} fired in this time range`,
    lasted: (since: string, until?: string | null) => `${since} to ${until ?? 'the end'}`,
    masked: (count: number) => `${count} masked`,
    unmasked: 'not masked',
    rules: 'Masked',
    lacks: 'Not included',
    values: 'the same values elsewhere',
    phrases: {} as Record<string, string>,
  },
  ko: {
    file: '인시던트 파일',
    range: (start: string, end: string) => `${start} ~ ${end}, 읽기 전용`,
    view: '저장된 보기',
    fired: (count: number) => `이 구간에 발생한 알림 ${count}건`,
    lasted: (since: string, until?: string | null) => `${since}부터 ${until ?? '끝'}까지`,
    masked: (count: number) => `${count}곳 마스킹`,
    unmasked: '마스킹하지 않음',
    rules: '마스킹',
    lacks: '포함되지 않은 항목',
    values: '다른 위치의 동일한 값',
    phrases: {
      'data of other times, including the time that the findings were compared with':
        '다른 시간대의 데이터(비교 기준 구간 포함)',
      'the rules, annotations and silences of alerts': '알림의 규칙, 어노테이션, 음소거',
      'saved views, caches, queues and ingest counters': '저장된 보기, 캐시, 큐, 수집 카운터',
      'masking in free text for secrets that are too short to tell from other words':
        '다른 단어와 구별하기에 너무 짧은 비밀 값의 본문 내 마스킹',
      'masking in free text for some values of the chosen fields: too short, long or many':
        '선택한 필드 값 일부의 본문 내 마스킹(너무 짧거나 길거나 많음)',
    },
  },
});

const useFile = () => useLoad('incident file', (signal) => get('/api/v1/incident', {}, signal)).value;

export function FileLine() {
  const file = useFile();
  if (!file)
    return (
      <p class="file-line">
        <b>{text().file}</b>
      </p>
    );
  const { about, start, end, view, masked, lacks } = file;
  const count = masked.reduce((sum, rule) => sum + rule.count, 0);
  return (
    <details class="file-line">
      <summary>
        <b>
          {text().file}
          {about && `: ${about}`}
        </b>{' '}
        · {text().range(dateTime(Date.parse(start)), dateTime(Date.parse(end)))} ·{' '}
        {masked.length > 0 ? text().masked(count) : text().unmasked}
      </summary>
      {masked.length > 0 && (
        <p>
          {text().rules}: {masked.map((rule) => `${rule.name || text().values} (${rule.count})`).join(', ')}
        </p>
      )}
      <p>
        {text().lacks}: {lacks.map((lack) => text().phrases[lack] ?? lack).join('; ')}
      </p>
      <p>
        <a href={withPrefix(view)}>{text().view}</a>
      </p>
    </details>
  );
}

/** Takes the place of the Alerts page, since a file has no rules. */
export function FileAlerts() {
  const file = useFile();
  if (!file) return null;
  const { alerts, start, end } = file;
  return (
    <>
      <div class="finding">
        <h1>{text().fired(alerts.length)}</h1>
      </div>
      {alerts.map(({ labels: { alertname, ...labels }, since, until }, place) => (
        <p class="remark" key={place}>
          <a href={href('/metrics', { q: `ALERTS{alertname=${JSON.stringify(alertname ?? '')}}`, start, end })}>
            {alertname}
          </a>{' '}
          {text().lasted(dateTime(Date.parse(since)), until && dateTime(Date.parse(until)))} ·{' '}
          {Object.entries(labels)
            .map((label) => label.join('='))
            .join(', ')}
        </p>
      ))}
    </>
  );
}
