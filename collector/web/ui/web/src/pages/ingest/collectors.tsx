// The collectors of one ClickHouse, and how far each has stored its data.
import { texts } from '../../frame/texts';
import { dateTime } from '../../frame/time';
import type { Collectors } from '../../lib/collectors';

const text = texts({
  en: {
    collector: 'Collector',
    state: 'State',
    stored: 'Stored until',
    own: 'this collector',
    lacks: 'results may be missing some of its data',
    states: { live: 'running', stopped: 'stopped', behind: 'behind' },
  },
  ko: {
    collector: '컬렉터',
    state: '상태',
    stored: '저장 완료 시각',
    own: '현재 컬렉터',
    lacks: '일부 데이터가 결과에서 빠질 수 있음',
    states: { live: '실행 중', stopped: '중지됨', behind: '지연됨' },
  },
});

export function CollectorTable({ collectors }: Pick<Collectors, 'collectors'>) {
  return (
    <section class="collectors">
      <table class="ledger">
        <thead>
          <tr>
            {[text().collector, text().state, text().stored].map((name) => (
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
              <td class={one.state === 'behind' ? 'bad' : undefined}>
                {text().states[one.state]}
                {one.is_self && `, ${text().own}`}
                {one.state === 'behind' && `, ${text().lacks}`}
              </td>
              <td>{one.stored_until ? dateTime(Date.parse(one.stored_until)) : '–'}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
