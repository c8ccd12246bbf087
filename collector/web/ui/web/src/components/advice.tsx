// What senders leave out or get wrong, and what to change. The server words it in English.
import type { Schemas } from '../api/client';
import { count } from '../frame/figures';
import { language } from '../frame/texts';
import './refused.css';

type Advice = Schemas['Advice'];

/** How a service starts to send logs, by `telemetry.sdk.language`. */
const koreanLogRemedies: Record<string, string> = {
  dotnet: '로그를 남기는 서비스라면 ILogger로 기록하고 AddOpenTelemetry().UseOtlpExporter()를 호출하세요.',
  go: '로그를 남기는 서비스라면 OTLP 익스포터로 LoggerProvider를 만들고 otelslog나 otelzap 같은 브리지로 기록하세요.',
  java: '로그를 남기는 서비스라면 OTEL_LOGS_EXPORTER=otlp를 설정하세요. Java 에이전트가 없으면 Logback 또는 Log4j용 OpenTelemetry 어펜더도 추가하세요.',
  nodejs: '로그를 남기는 서비스라면 OTEL_LOGS_EXPORTER=otlp를 설정하고 pino나 bunyan처럼 계측되는 로거로 기록하세요.',
  python:
    '로그를 남기는 서비스라면 OTEL_LOGS_EXPORTER=otlp를 설정하고 루트 로거의 OpenTelemetry 핸들러를 유지하세요. Celery는 worker_hijack_root_logger가 False가 아니면 핸들러를 제거합니다.',
};

const korean: Record<Advice['problem'], (number: string, name: string) => [what: string, remedy: string]> = {
  no_service: (number) => [
    `로그 레코드 ${number}건에 서비스 이름이 없습니다`,
    'OTEL_SERVICE_NAME 또는 리소스의 service.name을 설정하세요. 모든 데이터가 이 이름으로 묶입니다.',
  ],
  no_level: (number) => [
    `로그 레코드 ${number}건 모두 레벨이 없습니다`,
    'severityNumber 또는 severityText를 보내세요. 오류 탐지에 레벨이 필요합니다.',
  ],
  unread_level: (number, rule) => [
    `레벨이 없는 로그 레코드의 본문에 레벨로 보이는 값이 있습니다(${number}건 확인)`,
    `이 값을 읽으려면 다음 수집 규칙을 추가하세요: ${rule}`,
  ],
  no_trace_id: (number) => [
    `로그 레코드 ${number}건 모두 트레이스 ID가 없습니다`,
    '로그를 트레이스와 연결하려면 스팬처럼 로그도 OpenTelemetry로 보내세요.',
  ],
  no_logs: (number, sdkLanguage) => [
    `스팬은 ${number}건 보냈지만 로그 레코드는 없습니다`,
    koreanLogRemedies[sdkLanguage] ??
      '로그를 남기는 서비스라면 로깅 라이브러리를 OpenTelemetry에 연결하거나 outrigger send -f로 로그 파일을 보내세요.',
  ],
  no_duration: (number) => [
    `액세스 로그 ${number}건에 처리 시간이 없어 요청으로 집계되지 않습니다`,
    '로그 형식에 처리 시간을 추가하세요. nginx에서는 request_time=$request_time입니다. docs/gateways.md를 참고하세요.',
  ],
  not_instrumented: (number) => [
    `로그 레코드 ${number}건 모두 트레이스 ID가 없고, 스팬도 보내지 않습니다`,
    '해당 언어의 OpenTelemetry 에이전트를 쓰면 코드 수정 없이 둘 다 추가됩니다.',
  ],
  not_sampled: (number) => [
    `로그 레코드 ${number}건에 트레이스 ID가 있지만 스팬은 보내지 않습니다`,
    '호출자가 요청을 샘플링 제외로 표시했을 수 있습니다(OpenTelemetry 없는 ASP.NET Core 등). 그 뒤의 첫 서비스에 OTEL_TRACES_SAMPLER=always_on을 설정하거나 트레이스 익스포터를 확인하세요.',
  ],
  no_route: (number) => [
    `서버 스팬 ${number}개 모두 라우트가 없어 오퍼레이션 이름이 GET, POST뿐입니다`,
    'ES 모듈에는 로더 훅이 필요합니다. --require와 함께 --experimental-loader=@opentelemetry/instrumentation/hook.mjs로 node를 시작하세요.',
  ],
  failures_as_info: (number) => [
    `Traefik이 실패한 요청 ${number}건을 info 레벨로 기록했습니다`,
    '레벨 대신 DownstreamStatus>=500으로 찾으세요.',
  ],
  status_before_failure: (number) => [
    `Caddy가 스팬 ${number}개를 보냈으며, 백엔드가 다운되어도 상태 200으로 보고합니다`,
    '실패는 액세스 로그에서 status>=500으로 집계하세요.',
  ],
  failed_counts_all: (_, name) => [
    `k6의 ${name}에는 실패한 요청만이 아니라 모든 요청이 집계됩니다`,
    '실패는 이름이 _occurred_total로 끝나는 메트릭에 있으며, 실패가 없는 동안에는 이 메트릭도 없습니다.',
  ],
  two_writers: (_, name) => [
    `여러 프로세스가 같은 시계열(예: ${name})에 쓰고 있어 게이지가 서로 덮어씁니다`,
    '레플리카마다 service.instance.id를 다르게 설정하세요: OTEL_RESOURCE_ATTRIBUTES=service.instance.id=$HOSTNAME',
  ],
  colliding_resources: (_, name) => [
    `중괄호 안의 속성이 서로 다른 리소스들이 같은 시계열에 쓰고 있습니다: ${name}`,
    '프로세스마다 service.instance.id를 다르게 설정하거나, 값이 다른 속성을 보낸 이름 그대로 collector.metrics.resource_labels에 추가하세요.',
  ],
  forked_workers: (number) => [
    `Python 프로세스 ${number}개가 같은 메모리 사용량을 보고합니다. 포크된 워커가 마스터의 값을 보고하고 있습니다`,
    'gunicorn의 post_fork 훅 등에서 워커마다 시스템 메트릭을 시작하거나 컨테이너 메트릭을 사용하세요.',
  ],
  composite_sampler: (number) => [
    `Python의 composite 샘플러가 스팬 시작 시의 속성을 버립니다(샘플링된 트레이스 ${number}개)`,
    'OTEL_TRACES_SAMPLER=parentbased_traceidratio로 설정하세요. 그러지 않으면 호출의 데이터베이스와 피어 정보가 사라질 수 있습니다.',
  ],
  coarse_histogram: (_, name) => [
    `${name}의 버킷 폭이 2배 이상이어서 백분위수가 크게 어긋납니다`,
    '일부 SDK는 0만 기록된 구간이 지나면 이 스케일을 유지합니다. 0을 기록하지 않거나 명시적 버킷을 사용하세요.',
  ],
  negative_connections: (_, name) => [
    `${name} 값이 음수여서 모든 풀의 값이 올바르지 않습니다`,
    'Node의 pg 계측은 한 프로세스의 여러 풀을 혼동합니다. 풀을 하나만 쓰거나 모든 풀의 값을 합산하세요.',
  ],
  too_many_names: (number, name) => [
    `이름이 너무 많아(예: ${name}) 메트릭에서 ${number}건이 (other)로 집계됩니다`,
    '스팬, 피어, 서비스 이름에 ID를 넣지 마세요. GET /user/{id}처럼 라우트를 쓰세요.',
  ],
  series_limit: (number, name) => [
    `한도에 도달해 새 시계열이 제외됩니다. ${name}의 값이 ${number}개입니다`,
    '클라이언트에서 해당 레이블을 제거하거나 collector.metrics.series를 높이세요.',
  ],
};

function worded({ problem, service, count: number, name, message, remedy }: Advice): [what: string, remedy: string] {
  if (language.value !== 'ko') return [message, remedy];
  const [what, change] = korean[problem](count(number), name);
  return [service ? `${service}: ${what}` : what, change];
}

export function AdviceList({ advice }: { advice: Advice[] }) {
  return (
    <ul class="causes">
      {advice.map(worded).map(([what, remedy]) => (
        <li key={what}>
          <p>
            <b>{what}</b>
          </p>
          <p>{remedy}</p>
        </li>
      ))}
    </ul>
  );
}
