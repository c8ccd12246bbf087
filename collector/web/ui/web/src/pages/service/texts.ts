import { texts } from '../../frame/texts';

const some = (count: number, word: string) => `${count} ${word}${count === 1 ? '' : 's'}`;

export const text = texts({
  en: {
    label: 'Service or search', hint: 'A service, a trace id, or any words',
    calm: (service: string) => `Nothing in ${service} started failing or slowing down in this range.`,
    absent: (service: string) => `${service} sent nothing in this range.`, noSpans: 'It sent no spans in this range, so its requests and durations are unknown.', all: 'All services', day: 'Show the last 24 hours',
    instanceCount: (count: number) => some(count, 'instance'), ended: (count: number) => `${count} more ended`, versionCount: (count: number) => some(count, 'version'), namespace: (names: string) => `namespace ${names}`,
    logs: 'Its logs', slowest: 'Its slowest traces', common: 'What do they have in common?', alerts: 'Alerts', metrics: 'Metrics',
    deployed: (version: string, time: string) => `${version} deployed, ${time}`, trouble: (count: string) => `, ${count} slow or failed`, durations: 'p50 and p95 of its requests, on a logarithmic scale',
    versions: 'Versions', operations: 'Operations', requests: 'Requests, slow and failed below', rate: '/s', fail: 'fail', before: (time: string) => `before ${time}`, earlier: 'earlier',
    kinds: { client: 'call', producer: 'sent', internal: 'internal' } as Record<string, string>, more: (count: string) => `${count} more`, fewer: 'fewer',
    instances: 'Instances', version: 'Version', up: 'up for', gone: (time: string) => `until ${time}`, memory: 'Memory', of: (limit: string) => `of ${limit}`, cpu: 'CPU', restarts: 'Restarts', unnamed: 'unnamed',
    lastLines: 'Its last lines before the restart', restarted: (name: string, time: string) => `${name} restarted at ${time}.`,
    noMetrics: 'Memory and restarts appear here when the service sends process metrics, or its cluster sends container metrics.',
    callers: 'Called by', callees: 'Calls', sidecar: 'Its sidecar', adds: (took: string) => `adds ${took}`, refused: (count: string, all: string) => `refused ${count} of ${all}`, retries: 'retries',
  },
  ko: {
    label: '서비스 또는 검색', hint: '서비스, 트레이스 ID 또는 검색어',
    calm: (service: string) => `이 범위에서 ${service}에 새로 발생한 실패나 지연이 없습니다.`,
    absent: (service: string) => `이 범위에는 ${service}에서 수신한 데이터가 없습니다.`, noSpans: '이 범위에 스팬이 없어 요청 수와 응답 시간을 알 수 없습니다.', all: '모든 서비스', day: '최근 24시간 보기',
    instanceCount: (count: number) => `인스턴스 ${count}개`, ended: (count: number) => `종료 ${count}개`, versionCount: (count: number) => `버전 ${count}개`, namespace: (names: string) => `네임스페이스 ${names}`,
    logs: '로그', slowest: '가장 느린 트레이스', common: '공통점 찾기', alerts: '경보', metrics: '메트릭',
    deployed: (version: string, time: string) => `${time} ${version} 배포`, trouble: (count: string) => `, 지연 또는 실패 ${count}`, durations: '요청의 p50과 p95, 로그 스케일',
    versions: '버전', operations: '오퍼레이션', requests: '요청(아래는 실패와 지연)', rate: '초당', fail: '실패', before: (time: string) => `${time} 이전`, earlier: '이전',
    kinds: { client: '호출', producer: '발행', internal: '내부' } as Record<string, string>, more: (count: string) => `${count}개 더`, fewer: '접기',
    instances: '인스턴스', version: '버전', up: '가동 시간', gone: (time: string) => `${time}까지`, memory: '메모리', of: (limit: string) => `/ ${limit}`, cpu: 'CPU', restarts: '재시작', unnamed: '이름 없음',
    lastLines: '재시작 직전의 로그', restarted: (name: string, time: string) => `${name}: ${time}에 재시작했습니다.`,
    noMetrics: '서비스가 프로세스 메트릭을 보내거나 클러스터가 컨테이너 메트릭을 보내면 메모리와 재시작이 여기에 표시됩니다.',
    callers: '호출하는 곳', callees: '호출 대상', sidecar: '사이드카', adds: (took: string) => `${took} 추가`, refused: (count: string, all: string) => `${all}건 중 ${count}건 거부`, retries: '재시도',
  },
});
