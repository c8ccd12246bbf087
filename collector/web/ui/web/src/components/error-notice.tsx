// Notices for a failed request and for an incomplete result. Each says what to do.
import type { ApiError } from '../api/client';
import { missing } from '../api/missing';
import { texts } from '../frame/texts';
import { told } from '../frame/time';
import { said } from './error-messages';

const text = texts({
  en: {
    silent: 'The server is not responding. This page keeps trying.',
    again: 'Try again',
    cut: {
      replaying: 'The server has just started and is still replaying its log, so some records are missing here.',
      damaged:
        'Part of the store is damaged, so some records are missing here. Run “outrigger data check” for details.',
      unreachable: 'Some data could not be fetched from the bucket, so some records are missing here.',
      missing: 'Another collector is away or behind, so some records may be missing here.',
      memory: 'The results end here: all memory for searches is in use.',
      deadline: 'The results end here: the search reached its time limit.',
      indexing: 'Older data is still being indexed, so some names are missing here.',
      limit: 'There are more names than the index holds, so some are missing here.',
    } as Record<string, string>,
    cutOther: 'The results are incomplete: ',
    lacks: (name: string | null, since: string | null) =>
      `Data of ${name === null ? 'other collectors' : `collector ${name}`}${since === null ? '' : ` since ${since}`} may be missing here.`,
  },
  ko: {
    silent: '서버가 응답하지 않습니다. 계속 다시 시도합니다.',
    again: '다시 시도',
    cut: {
      replaying: '서버가 방금 시작되어 아직 로그를 읽는 중입니다. 여기에는 일부 레코드가 빠져 있습니다.',
      damaged: '저장소 일부가 손상되어 일부 레코드가 빠져 있습니다. “outrigger data check”로 확인하세요.',
      unreachable: '버킷에서 일부 데이터를 가져오지 못해 일부 레코드가 빠져 있습니다.',
      missing: '다른 컬렉터가 응답하지 않거나 뒤처져 있어 일부 레코드가 빠져 있을 수 있습니다.',
      memory: '검색 메모리를 모두 사용해 결과가 여기서 끝납니다.',
      deadline: '검색 제한 시간을 초과해 결과가 여기서 끝납니다.',
      indexing: '이전 데이터를 색인하는 중이라 일부 이름이 빠져 있습니다.',
      limit: '색인 한도를 넘어 일부 이름이 빠져 있습니다.',
    } as Record<string, string>,
    cutOther: '결과가 완전하지 않습니다: ',
    lacks: (name: string | null, since: string | null) =>
      `${name === null ? '다른 컬렉터' : `컬렉터 ${name}`}의 ${since === null ? '' : `${since} 이후 `}데이터가 빠져 있을 수 있습니다.`,
  },
});

export function ErrorNotice({ error, again }: { error: ApiError; again: () => void }) {
  return (
    <p class="said" role="alert">
      {error.isSilence ? text().silent : said(error.message)}{' '}
      <button class="act" type="button" onClick={again}>
        {text().again}
      </button>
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
  // Asking again or going on does not bring the data of a collector that is away.
  if (reason === 'missing') {
    const lacks = missing.value.map(({ collector, since }) =>
      text().lacks(collector, since === null ? null : told(Date.parse(since))),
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
