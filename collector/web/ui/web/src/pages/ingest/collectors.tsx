// The collectors that share the bucket: how each is, and what it has.
import { bytes, count } from '../../frame/figures';
import { texts } from '../../frame/texts';
import { dateTime } from '../../frame/time';
import type { Collectors } from '../../components/collectors';

const text = texts({
  en: {
    collector: 'Collector',
    state: 'State',
    heard: 'Last seen',
    records: 'Records',
    parts: 'Parts',
    size: 'Size',
    own: 'this collector',
    lacks: 'results may be missing some of its data',
    silent: 'Restart it, or have another collector adopt its data:',
    states: {
      live: 'running',
      stopped: 'stopped',
      silent: 'not responding',
      behind: 'catching up',
      incomplete: 'incomplete',
    },
  },
  ko: {
    collector: '컬렉터',
    state: '상태',
    heard: '마지막 확인',
    records: '레코드',
    parts: '파트',
    size: '크기',
    own: '현재 컬렉터',
    lacks: '일부 데이터가 결과에서 빠질 수 있음',
    silent: '재시작하거나 다른 컬렉터로 데이터를 인계하세요:',
    states: { live: '실행 중', stopped: '중지됨', silent: '응답 없음', behind: '동기화 중', incomplete: '불완전' },
  },
});

export function CollectorTable({ collectors }: Pick<Collectors, 'collectors'>) {
  return (
    <section class="collectors">
      <table class="ledger">
        <thead>
          <tr>
            {[text().collector, text().state, text().heard, text().records, text().parts, text().size].map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {collectors.map((one) => (
            <tr key={one.name}>
              <th scope="row" title={one.name}>
                {one.name}
              </th>
              <td class={one.is_missing ? 'bad' : undefined}>
                {text().states[one.state]}
                {one.is_self && `, ${text().own}`}
                {one.is_missing && `, ${text().lacks}`}
              </td>
              <td>{one.last_heard ? dateTime(Date.parse(one.last_heard)) : '–'}</td>
              <td>
                <b>{count(one.records)}</b>
              </td>
              <td>{count(one.parts)}</td>
              <td>{bytes(one.bytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {collectors.map(
        (one) =>
          (one.problem || one.state === 'silent') && (
            <p key={one.name}>
              <b>{one.name}</b>{' '}
              {one.problem ?? (
                <>
                  {text().silent} <code>outrigger data adopt {one.name} --url URL</code>
                </>
              )}
            </p>
          ),
      )}
    </section>
  );
}
