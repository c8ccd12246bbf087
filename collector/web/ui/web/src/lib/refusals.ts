// Why the server turned requests or records away, and what mends it. The names are those of the ledger.
import { texts } from '../frame/texts';

type Remedy = [what: string, remedy: string];

const text = texts<Record<string, Remedy>>({
  en: {
    malformed: ['Malformed request body', 'Send the format that belongs to the path, with the matching Content-Type.'],
    too_large: [
      'Request too large',
      'Send smaller batches: lower OTEL_BLRP_MAX_EXPORT_BATCH_SIZE in the SDK, or the batch size in the OTel Collector.',
    ],
    unsupported: [
      'Unsupported content type or compression',
      'Send application/x-protobuf or application/json, uncompressed or with gzip or zstd.',
    ],
    quota: [
      'Tenant quota exceeded',
      'Senders retry automatically. Raise the quota in the configuration if this persists.',
    ],
    memory: [
      'Request memory limit reached',
      'Senders retry automatically. Send smaller batches, or give the process more memory.',
    ],
    log_full: ['Write-ahead log or disk full', 'Free disk space, or shorten the retention period.'],
    log_busy: ['Write queue full', 'Senders retry automatically. A faster disk helps if this persists.'],
    store_busy: ['Storage overloaded', 'Senders retry automatically.'],
    read_only: [
      'Ingestion stopped after a failed disk write',
      'Check the disk and the collector’s log, then restart the collector.',
    ],
    stopping: ['Server shutting down', 'Senders retry automatically.'],
    incomplete: ['Incomplete request', 'Check timeouts and proxies between the sender and this server.'],
    unknown_path: [
      'Unknown path',
      'Exporters add /v1/logs, /v1/traces or /v1/metrics to OTEL_EXPORTER_OTLP_ENDPOINT automatically; the per-signal variables need the full URL.',
    ],
    wrong_method: [
      'Not a POST request',
      'This port only accepts telemetry. The web UI and the API use a different port.',
    ],
    wrong_port: [
      'Sent to the web UI and API port',
      'The default OTLP ports are 4317 (gRPC) and 4318 (HTTP). Check OTEL_EXPORTER_OTLP_ENDPOINT.',
    ],
    no_credential: [
      'Missing token',
      'Senders need a token with the ingest scope: outrigger token new NAME --scope ingest.',
    ],
    unknown_credential: [
      'Unknown token',
      'Create a token and add it to the token file: outrigger token new NAME --scope ingest.',
    ],
    scope: [
      'Token lacks the ingest scope',
      'Senders need a token with the ingest scope: outrigger token new NAME --scope ingest.',
    ],
    tenant: ['Token not valid for this tenant', 'Change the tenant in X-Scope-OrgID, or omit the header.'],
    unmapped_certificate: ['Unmapped client certificate', 'Map its subject to scopes in the configuration.'],
    path: [
      'Malformed path',
      'The path has a double slash, a dot segment or an encoded slash. Check OTEL_EXPORTER_OTLP_ENDPOINT.',
    ],
    host: ['Host name not allowed', 'Add the name to security.allowed_hosts.'],
    origin: ['Origin not allowed', 'Add the web page’s origin to allowed_origins.'],
    header_too_large: ['Headers too large', 'Send fewer or shorter headers.'],
    new_tenant: ['Too many new tenants at once', 'Senders retry automatically.'],
    internal: ['Internal error', 'Please report this bug, and include the collector’s log.'],
    forbidden: [
      'Missing or invalid token',
      'Senders need a token with the ingest scope: outrigger token new NAME --scope ingest.',
    ],
    rejected: ['Some records rejected', 'The other records of these requests are stored. The sender does not retry.'],
    not_allowed: ['Syslog sender not allowed', 'Add its address to the allow list in collector.syslog.'],
    tls: ['TLS handshake failed', 'Check that the sender uses TLS, and trusts this server’s certificate.'],
    other_protocol: ['Wrong protocol for a syslog port', 'Check the sender’s port, and whether it should use TLS.'],
    overload: ['Syslog messages dropped under load', 'Send syslog over TCP, which waits, or raise the tenant’s quota.'],
    record_too_large: ['Record too large', 'Truncate long bodies in the sender.'],
    too_many_attributes: ['Too many attributes', 'Group related values in one map attribute.'],
    too_deep: ['Values nested too deeply', 'Flatten them in the sender.'],
    time_unreadable: ['Timestamp after the year 2262', 'Send timestamps in nanoseconds.'],
    too_old: [
      'Timestamp older than the retention period',
      'Extend the retention period, or correct the sender’s clock.',
    ],
    clock_ahead: ['Timestamp in the future', 'Correct the sender’s clock.'],
    unreadable: ['Malformed record', 'The sender produces malformed messages; update its exporter.'],
    duplicate: [
      'Copies of spans that are already stored',
      'Nothing is lost. If this keeps rising, look for a second exporter.',
    ],
    series_limit: ['Series limit reached', 'Send fewer series, or raise collector.metrics.series and memory.budget.'],
    undecodable: [
      'Accepted records cannot be decoded',
      'They were written by a newer version. Run that version again.',
    ],
  },
  ko: {
    malformed: ['요청 본문 형식 오류', '경로에 맞는 형식과 Content-Type으로 보내세요.'],
    too_large: [
      '요청 크기 초과',
      '배치 크기를 줄이세요. SDK는 OTEL_BLRP_MAX_EXPORT_BATCH_SIZE, OTel Collector는 batch 프로세서에서 설정합니다.',
    ],
    unsupported: [
      '지원하지 않는 형식 또는 압축',
      'application/x-protobuf 또는 application/json으로 보내세요. 압축은 gzip과 zstd를 지원합니다.',
    ],
    quota: ['테넌트 할당량 초과', '클라이언트가 자동으로 재시도합니다. 계속되면 설정에서 할당량을 늘리세요.'],
    memory: ['요청 메모리 한도 초과', '클라이언트가 자동으로 재시도합니다. 배치를 줄이거나 메모리를 늘리세요.'],
    log_full: ['WAL 또는 디스크 용량 부족', '디스크 공간을 확보하거나 보존 기간을 줄이세요.'],
    log_busy: ['쓰기 대기열 포화', '클라이언트가 자동으로 재시도합니다. 계속되면 더 빠른 디스크가 필요합니다.'],
    store_busy: ['스토리지 과부하', '클라이언트가 자동으로 재시도합니다.'],
    read_only: ['디스크 쓰기 실패로 수집 중단', '디스크와 컬렉터 로그를 확인한 뒤 재시작하세요.'],
    stopping: ['서버 종료 중', '클라이언트가 자동으로 재시도합니다.'],
    incomplete: ['요청 전송 중 연결 끊김', '클라이언트와 서버 사이의 타임아웃과 프록시를 확인하세요.'],
    unknown_path: [
      '알 수 없는 경로',
      '익스포터는 OTEL_EXPORTER_OTLP_ENDPOINT 뒤에 /v1/logs, /v1/traces, /v1/metrics를 자동으로 붙입니다. 시그널별 변수에는 전체 주소를 쓰세요.',
    ],
    wrong_method: ['POST 요청이 아님', '텔레메트리 수집 전용 포트입니다. 웹 UI와 API는 다른 포트를 사용합니다.'],
    wrong_port: [
      '웹 UI 및 API 포트로 전송됨',
      'OTLP 기본 포트는 4317(gRPC)과 4318(HTTP)입니다. OTEL_EXPORTER_OTLP_ENDPOINT를 확인하세요.',
    ],
    no_credential: ['토큰 누락', 'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest'],
    unknown_credential: [
      '알 수 없는 토큰',
      '새 토큰을 만들어 토큰 파일에 넣으세요: outrigger token new NAME --scope ingest',
    ],
    scope: ['ingest 권한이 없는 토큰', 'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest'],
    tenant: ['테넌트 접근 권한이 없는 토큰', 'X-Scope-OrgID의 테넌트를 변경하거나 헤더를 생략하세요.'],
    unmapped_certificate: ['권한이 매핑되지 않은 클라이언트 인증서', '설정에서 인증서의 subject를 권한에 매핑하세요.'],
    path: [
      '경로 형식 오류',
      '경로에 중복 슬래시, 점 세그먼트 또는 인코딩된 슬래시가 있습니다. OTEL_EXPORTER_OTLP_ENDPOINT를 확인하세요.',
    ],
    host: ['허용되지 않은 호스트 이름', 'security.allowed_hosts에 이름을 추가하세요.'],
    origin: ['허용되지 않은 오리진', 'allowed_origins에 오리진을 추가하세요.'],
    header_too_large: ['헤더 크기 초과', '헤더를 줄이세요.'],
    new_tenant: ['신규 테넌트 생성 속도 초과', '클라이언트가 자동으로 재시도합니다.'],
    internal: ['내부 오류', '컬렉터 로그와 함께 버그를 제보해 주세요.'],
    forbidden: [
      '토큰이 없거나 잘못됨',
      'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest',
    ],
    rejected: ['일부 레코드 거부됨', '같은 요청의 나머지 레코드는 저장되었습니다. 클라이언트는 재시도하지 않습니다.'],
    not_allowed: ['허용되지 않은 syslog 발신 주소', 'collector.syslog의 allow 목록에 주소를 추가하세요.'],
    tls: ['TLS 핸드셰이크 실패', '클라이언트가 TLS를 사용하고 이 서버의 인증서를 신뢰하는지 확인하세요.'],
    other_protocol: ['syslog 포트에 다른 프로토콜로 접속', '클라이언트의 포트와 TLS 사용 여부를 확인하세요.'],
    overload: ['과부하로 syslog 메시지 폐기', '대기가 가능한 TCP로 보내거나 테넌트 할당량을 늘리세요.'],
    record_too_large: ['레코드 크기 초과', '클라이언트에서 긴 본문을 잘라서 보내세요.'],
    too_many_attributes: ['속성 개수 초과', '함께 쓰는 값은 하나의 맵 속성으로 묶으세요.'],
    too_deep: ['중첩 깊이 초과', '클라이언트에서 중첩을 줄이세요.'],
    time_unreadable: ['2262년 이후의 타임스탬프', '타임스탬프를 나노초 단위로 보내세요.'],
    too_old: ['보존 기간이 지난 타임스탬프', '보존 기간을 늘리거나 클라이언트의 시계를 동기화하세요.'],
    clock_ahead: ['미래 시각의 타임스탬프', '클라이언트의 시계를 동기화하세요.'],
    unreadable: ['레코드 형식 오류', '클라이언트의 메시지가 잘못되었습니다. 익스포터를 업데이트하세요.'],
    duplicate: [
      '이미 저장된 스팬의 사본',
      '유실된 데이터는 없습니다. 계속 늘어나면 익스포터가 중복 설정되어 있는지 확인하세요.',
    ],
    series_limit: ['시계열 한도 초과', '시계열 수를 줄이거나 collector.metrics.series와 memory.budget을 늘리세요.'],
    undecodable: ['수신한 레코드 디코딩 실패', '상위 버전에서 기록한 레코드입니다. 해당 버전으로 다시 실행하세요.'],
  },
});

/** What happened and what mends it; a reason that this page does not know yet is shown as it is called. */
export function refusal(reason: string): Remedy {
  return text()[reason] ?? [reason.replaceAll('_', ' '), ''];
}
