// Why the server turned requests or records away, and what mends it. The names are those of the ledger.
import { texts } from '../frame/texts';

type Remedy = [what: string, remedy: string];

const text = texts<Record<string, Remedy>>({
  en: {
    malformed: [
      'The body does not match its content type',
      'Send OTLP as protobuf or JSON with the matching content-type; no other body is read on these ports.',
    ],
    too_large: [
      'A request was too large',
      'Send smaller batches: in SDKs OTEL_BLRP_MAX_EXPORT_BATCH_SIZE, in a collector the batch processor.',
    ],
    unsupported: [
      'Unsupported content type or compression',
      'Send application/x-protobuf or application/json, plain, gzip or zstd.',
    ],
    quota: [
      'The tenant’s quota was exceeded',
      'Senders retry automatically. Raise the quota in the configuration if this persists.',
    ],
    memory: [
      'All memory for requests was in use',
      'Senders retry automatically. Send smaller batches, or give the process more memory.',
    ],
    log_full: ['The write-ahead log or the disk is full', 'Free disk space, or keep records for fewer days.'],
    log_busy: [
      'Too many requests were waiting to be written',
      'Senders retry automatically. A faster disk helps if this persists.',
    ],
    store_busy: ['Storage could not keep up', 'Senders retry automatically.'],
    read_only: [
      'A disk write failed; no more data is accepted',
      'Check the disk and the log of this process, then restart it.',
    ],
    stopping: ['The server was stopping', 'Senders retry automatically.'],
    incomplete: ['The request was cut off', 'Look for timeouts and proxies between the sender and this server.'],
    unknown_path: [
      'Sent to a path that does not exist',
      'Exporters add /v1/logs, /v1/traces or /v1/metrics to OTEL_EXPORTER_OTLP_ENDPOINT automatically; the per-signal variables need the full URL.',
    ],
    wrong_method: [
      'Not a POST request',
      'This port only accepts telemetry. The page and the API use a different port.',
    ],
    wrong_port: [
      'Sent to the port of the page and the API',
      'OTLP goes to port 4317 (gRPC) or 4318 (HTTP), unless others are configured. Correct OTEL_EXPORTER_OTLP_ENDPOINT.',
    ],
    no_credential: [
      'Sent without a token',
      'Senders need a token with the scope ingest: outrigger token new NAME --scope ingest.',
    ],
    unknown_credential: [
      'Sent with an unknown token',
      'Create a new one and add it to the token file: outrigger token new NAME --scope ingest.',
    ],
    scope: [
      'The token may not send',
      'Senders need a token with the scope ingest: outrigger token new NAME --scope ingest.',
    ],
    tenant: ['The token may not act for that tenant', 'Set another tenant in X-Scope-OrgID, or leave the header out.'],
    unmapped_certificate: ['A client certificate without a mapping', 'Map its subject to scopes in the configuration.'],
    path: [
      'Sent to a malformed path',
      'It has a double slash, a dot segment or an encoded slash. Correct OTEL_EXPORTER_OTLP_ENDPOINT.',
    ],
    host: ['Sent to an unknown host name', 'Add the name to security.allowed_hosts.'],
    origin: ['Sent by a web page of another origin', 'Add its origin to allowed_origins.'],
    header_too_large: ['The headers were too large', 'Send fewer or shorter headers.'],
    new_tenant: ['Too many new tenants at once', 'Senders retry automatically.'],
    internal: ['An internal error', 'Please report it with the log of the process.'],
    forbidden: [
      'No token, or a wrong one',
      'Senders need a token with the scope ingest: outrigger token new NAME --scope ingest.',
    ],
    record_too_large: ['Records that are too large', 'Truncate long bodies in the sender.'],
    too_many_attributes: ['Records with too many attributes', 'Group related values in one map attribute.'],
    too_deep: ['Records with values nested too deeply', 'Flatten them in the sender.'],
    time_unreadable: ['Records with a time beyond the year 2262', 'The sender uses a unit other than nanoseconds.'],
    too_old: ['Records older than the retention period', 'Keep records for more days, or correct the sender’s clock.'],
    clock_ahead: ['Records from the future', 'Correct the sender’s clock.'],
    unreadable: ['Records that could not be read', 'The sender produces malformed messages; update its exporter.'],
    series_limit: [
      'Points of new series beyond the limit',
      'Send fewer series, or raise collector.metrics.series and memory.budget.',
    ],
    undecodable: [
      'Records that were accepted and cannot be read back',
      'They were written by a newer version. Run that version again.',
    ],
  },
  ko: {
    malformed: ['본문이 선언한 형식과 다름', 'content-type에 맞는 protobuf 또는 JSON 형식의 OTLP로 보내세요.'],
    too_large: [
      '요청이 너무 큼',
      '더 작은 배치로 보내세요. SDK는 OTEL_BLRP_MAX_EXPORT_BATCH_SIZE, Collector는 batch 프로세서입니다.',
    ],
    unsupported: [
      '지원하지 않는 형식 또는 압축',
      'application/x-protobuf 또는 application/json을 그대로 또는 gzip, zstd로 보내세요.',
    ],
    quota: ['테넌트 할당량을 모두 사용함', '보내는 쪽이 다시 시도합니다. 계속되면 설정에서 할당량을 늘리세요.'],
    memory: ['요청용 메모리를 모두 사용함', '보내는 쪽이 다시 시도합니다. 배치를 줄이거나 메모리를 늘리세요.'],
    log_full: ['미리 쓰기 로그(WAL) 또는 디스크가 가득 참', '디스크 공간을 비우거나 보관 일수를 줄이세요.'],
    log_busy: [
      '기록을 기다리는 요청이 너무 많음',
      '보내는 쪽이 다시 시도합니다. 계속되면 더 빠른 디스크가 필요합니다.',
    ],
    store_busy: ['저장 처리가 지연됨', '보내는 쪽이 다시 시도합니다.'],
    read_only: ['디스크 쓰기 실패로 수신 중단', '디스크와 이 프로세스의 로그를 확인한 뒤 다시 시작하세요.'],
    stopping: ['서버가 종료되는 중', '보내는 쪽이 다시 시도합니다.'],
    incomplete: ['요청이 끝나기 전에 끊김', '보내는 쪽과 이 서버 사이의 시간 제한과 프록시를 확인하세요.'],
    unknown_path: [
      '존재하지 않는 경로로 보냄',
      '익스포터는 OTEL_EXPORTER_OTLP_ENDPOINT 뒤에 /v1/logs, /v1/traces, /v1/metrics를 자동으로 붙입니다. 시그널별 변수에는 전체 주소를 쓰세요.',
    ],
    wrong_method: ['POST 요청이 아님', '데이터를 받는 포트입니다. 페이지와 API는 다른 포트를 씁니다.'],
    wrong_port: [
      '페이지와 API용 포트로 보냄',
      '따로 설정하지 않았다면 OTLP는 4317(gRPC) 또는 4318(HTTP) 포트로 보냅니다. OTEL_EXPORTER_OTLP_ENDPOINT를 고치세요.',
    ],
    no_credential: ['토큰 없이 보냄', 'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest'],
    unknown_credential: [
      '알 수 없는 토큰으로 보냄',
      '새 토큰을 만들어 토큰 파일에 넣으세요: outrigger token new NAME --scope ingest',
    ],
    scope: ['보낼 권한이 없는 토큰', 'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest'],
    tenant: ['이 테넌트에 쓸 수 없는 토큰', 'X-Scope-OrgID에 다른 테넌트를 쓰거나 헤더를 빼세요.'],
    unmapped_certificate: ['권한이 매핑되지 않은 클라이언트 인증서', '설정에서 인증서의 subject를 권한에 매핑하세요.'],
    path: [
      '형식이 잘못된 경로로 보냄',
      '슬래시가 겹치거나 인코딩된 슬래시가 있습니다. OTEL_EXPORTER_OTLP_ENDPOINT를 고치세요.',
    ],
    host: ['알 수 없는 호스트 이름으로 보냄', 'security.allowed_hosts에 이름을 추가하세요.'],
    origin: ['다른 출처의 웹 페이지가 보냄', 'allowed_origins에 출처를 추가하세요.'],
    header_too_large: ['헤더가 너무 큼', '헤더를 줄이세요.'],
    new_tenant: ['새 테넌트가 한꺼번에 너무 많음', '보내는 쪽이 다시 시도합니다.'],
    internal: ['내부 오류', '프로세스의 로그와 함께 알려 주세요.'],
    forbidden: [
      '토큰이 없거나 잘못됨',
      'ingest 권한이 있는 토큰이 필요합니다: outrigger token new NAME --scope ingest',
    ],
    record_too_large: ['너무 큰 레코드', '긴 본문은 기록하는 곳에서 줄이세요.'],
    too_many_attributes: ['속성이 너무 많은 레코드', '함께 쓰는 값은 하나의 맵 속성으로 묶으세요.'],
    too_deep: ['값이 너무 깊게 중첩된 레코드', '기록하는 곳에서 중첩을 줄이세요.'],
    time_unreadable: ['2262년 이후 시각의 레코드', '보내는 쪽이 나노초가 아닌 단위를 씁니다.'],
    too_old: ['보관 기간보다 오래된 레코드', '보관 일수를 늘리거나 보내는 쪽의 시계를 맞추세요.'],
    clock_ahead: ['미래 시각의 레코드', '보내는 쪽의 시계를 맞추세요.'],
    unreadable: ['읽을 수 없는 레코드', '보내는 쪽의 메시지가 잘못되었습니다. 익스포터를 업데이트하세요.'],
    series_limit: [
      '한도를 넘은 새 시계열의 데이터 포인트',
      '시계열 수를 줄이거나 collector.metrics.series와 memory.budget을 늘리세요.',
    ],
    undecodable: [
      '받았지만 다시 읽을 수 없는 레코드',
      '상위 버전에서 기록한 레코드입니다. 해당 버전으로 다시 실행하세요.',
    ],
  },
});

/** What happened and what mends it; a reason that this page does not know yet is shown as it is called. */
export function refusal(reason: string): Remedy {
  return text()[reason] ?? [reason.replaceAll('_', ' '), ''];
}
