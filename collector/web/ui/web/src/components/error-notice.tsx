// Notices for a failed request and for an incomplete result. Each says what to do.
import type { ApiError } from '../api/client';
import { missing } from '../api/missing';
import { href } from '../frame/router';
import { texts } from '../frame/texts';
import { dateTime } from '../frame/time';

const text = texts({
  en: {
    silent: 'The server is not responding. Retrying…',
    again: 'Retry',
    cut: {
      replaying: 'Partial results: the server is still replaying its write-ahead log after a restart.',
      damaged: 'Partial results: some stored data is damaged. Run “outrigger data check” for details.',
      unreachable: 'Partial results: some data could not be fetched from remote storage.',
      missing: 'Results may be partial: another collector is unreachable or lagging.',
      memory: 'Partial results: the query reached the memory limit.',
      deadline: 'Partial results: the query timed out.',
      indexing: 'Some names are missing: older data is still being indexed.',
      limit: 'Some names are missing: the name index is full.',
    } as Record<string, string>,
    cutOther: 'Partial results: ',
    sampled:
      'Sampled: ingestion rules kept only a share of these records. Some are missing, and counts are of the kept ones.',
    rules: 'Show rules',
    lacks: (name: string, since: string | null) =>
      `Data from collector ${name}${since === null ? '' : ` since ${since}`} may be missing.`,
  },
  ko: {
    silent: '서버가 응답하지 않습니다. 계속 다시 시도합니다.',
    again: '다시 시도',
    cut: {
      replaying: '재시작 후 WAL을 복구하는 중이라 일부 레코드가 누락되었습니다.',
      damaged: '저장소 일부가 손상되어 일부 레코드가 누락되었습니다. “outrigger data check”로 확인하세요.',
      unreachable: '원격 저장소에서 일부 데이터를 가져오지 못해 일부 레코드가 누락되었습니다.',
      missing: '다른 컬렉터가 응답하지 않거나 동기화가 지연되어 일부 레코드가 누락될 수 있습니다.',
      memory: '쿼리 메모리 한도에 도달해 일부 결과만 표시합니다.',
      deadline: '쿼리 시간이 초과되어 일부 결과만 표시합니다.',
      indexing: '이전 데이터를 인덱싱하는 중이라 일부 이름이 누락되었습니다.',
      limit: '인덱스 한도를 넘어 일부 이름이 누락되었습니다.',
    } as Record<string, string>,
    cutOther: '일부 결과만 표시합니다: ',
    sampled: '수집 규칙으로 샘플링된 데이터입니다. 일부 레코드가 빠져 있으며, 건수는 보관된 레코드 기준입니다.',
    rules: '규칙 보기',
    lacks: (name: string, since: string | null) =>
      `컬렉터 ${name}의 ${since === null ? '' : `${since} 이후 `}데이터가 누락되었을 수 있습니다.`,
  },
});

export function ErrorNotice({ error, again }: { error: ApiError; again: () => void }) {
  return (
    <p class="remark" role="alert">
      {error.isSilence ? text().silent : error.text}{' '}
      <button class="act" type="button" onClick={again}>
        {text().again}
      </button>
    </p>
  );
}

/** For a result whose response has `sampled`. */
export function SampledNotice() {
  return (
    <p class="cut sampled">
      {text().sampled} <a href={href('/ingest')}>{text().rules}</a>
    </p>
  );
}

/** A broken line exactly where something is missing, the reason, and the way on. */
export function PartialNotice({
  reason,
  onward,
  children,
}: {
  reason: string;
  onward?: () => void;
  children?: string;
}) {
  // Neither retrying nor paging returns the data of an unreachable collector.
  if (reason === 'missing') {
    const lacks = missing.value.map(({ collector, since }) =>
      text().lacks(collector, since === null ? null : dateTime(Date.parse(since))),
    );
    return <p class="cut">{lacks.join(' ') || text().cut[reason]}</p>;
  }
  return (
    <p class="cut">
      {text().cut[reason] ?? text().cutOther + reason}{' '}
      {onward && (
        <button class="act" type="button" onClick={onward}>
          {children ?? text().again}
        </button>
      )}
    </p>
  );
}
