//! Headlines and remarks of findings. An ended fault has the past tense.

catalogue! {
    subject: "finding";

    pattern_returned(message) {
        en: "resolved exception is back: {message}",
        ko: "해결된 예외 재발: {message}",
    }

    new_error(message) {
        en: "new error: {message}",
        ko: "새 오류 로그: {message}",
    }

    new_warning(message) {
        en: "new warning: {message}",
        ko: "새 경고 로그: {message}",
    }

    of_service(service; finding) {
        en: "{service}: {finding}",
        ko: "{service}: {finding}",
    }

    with_reason(; first, second) {
        en: "{first} — {second}",
        ko: "{first} — {second}",
    }

    error_share(share; work) {
        en: "{share} errors in {work}",
        ko: "{work}의 {share} 실패",
    }

    error_count(count; work) {
        en: "{count} errors in {work}",
        ko: "{work} {count}건 실패",
    }

    message_keeps_failing(; ids, work) {
        en: "message {ids} keeps failing in {work}",
        ko: "{work}에서 메시지 {ids} 반복 실패",
    }

    message_kept_failing(; ids, work) {
        en: "message {ids} kept failing in {work}",
        ko: "{work}에서 메시지 {ids} 반복 실패",
    }

    leases_expire() {
        en: "leases expire before messages are settled",
        ko: "메시지 처리 완료 전에 리스 만료",
    }

    leases_expired() {
        en: "leases expired before messages were settled",
        ko: "메시지 처리 완료 전에 리스 만료",
    }

    does_not_answer() {
        en: "does not answer",
        ko: "응답 없음",
    }

    did_not_answer() {
        en: "did not answer",
        ko: "응답 없음",
    }

    slow(; work, durations) {
        en: "{work} slow ({durations})",
        ko: "{work} 지연({durations})",
    }

    step_runs_more_often(; delay, step) {
        en: "{delay}: {step} runs more often",
        ko: "{delay}: {step} 실행 빈도 증가",
    }

    step_ran_more_often(; delay, step) {
        en: "{delay}: {step} ran more often",
        ko: "{delay}: {step} 실행 빈도 증가",
    }

    slow_spans(slow, all, threshold) {
        en: "{slow} of {all} took {threshold} or more",
        ko: "{all}건 중 {slow}건 {threshold} 이상 소요",
    }

    percentile(name, duration) {
        en: "{name} {duration}",
        ko: "{name} {duration}",
    }

    percentile_change(name, duration, before) {
        en: "{name} {duration}, was {before}",
        ko: "{name} {duration}, 이전 {before}",
    }

    refused_share(share; work, codes) {
        en: "{share} refused in {work} (status {codes})",
        ko: "{work}의 {share} 거부(상태 코드 {codes})",
    }

    refused_count(count; work, codes) {
        en: "{count} refused in {work} (status {codes})",
        ko: "{work} {count}건 거부(상태 코드 {codes})",
    }

    mostly_for_client(client; refusals) {
        en: "{refusals}, mostly for client {client}",
        ko: "{refusals}, 주로 클라이언트 {client}",
    }

    breaker_open() {
        en: "circuit breaker open",
        ko: "서킷 브레이커 열림",
    }

    breaker_was_open() {
        en: "circuit breaker was open",
        ko: "서킷 브레이커 열림",
    }

    named_breaker(; names, state) {
        en: "{state} for {names}",
        ko: "{names}의 {state}",
    }

    fallback_share(share; work) {
        en: "a fallback answered {share} of {work}",
        ko: "{work}의 {share} 폴백 응답",
    }

    fallback_count(count; work) {
        en: "a fallback answered {count} requests of {work}",
        ko: "{work} {count}건 폴백 응답",
    }

    route(; names) {
        en: "route {names}",
        ko: "라우트 {names}",
    }

    on_route(; calls, route) {
        en: "{calls} on {route}",
        ko: "{route}의 {calls}",
    }

    messages() {
        en: "messages",
        ko: "메시지",
    }

    messages_in(queue) {
        en: "messages in {queue}",
        ko: "{queue} 메시지",
    }

    wait(; messages) {
        en: "{messages} wait long for it",
        ko: "{messages} 대기 시간 증가",
    }

    waited(; messages) {
        en: "{messages} waited long for it",
        ko: "{messages} 대기 시간 증가",
    }

    stopped_logging(line; work) {
        en: "{work} stopped logging \"{line}\"",
        ko: "{work}에서 \"{line}\" 로그 누락",
    }

    skips(; work, steps) {
        en: "{work} skips {steps}",
        ko: "{work}에서 {steps} 누락",
    }

    skipped(; work, steps) {
        en: "{work} skipped {steps}",
        ko: "{work}에서 {steps} 누락",
    }

    no_requests() {
        en: "no requests handled",
        ko: "요청 처리 중단",
    }

    no_messages(queue) {
        en: "no messages from {queue} handled",
        ko: "{queue} 메시지 처리 중단",
    }

    with_sent(count; silence) {
        en: "{silence}; {count} sent to it",
        ko: "{silence}(그동안 {count}건 전송됨)",
    }

    traffic_fell(rate, before) {
        en: "traffic fell to {rate} requests a minute, was {before}",
        ko: "트래픽 감소(분당 {rate}건, 이전 {before}건)",
    }

    backlog(count; queues) {
        en: "{count} messages waiting in {queues}",
        ko: "{queues}에 메시지 {count}건 적체",
    }

    ended_backlog(count; queues) {
        en: "{count} messages were waiting in {queues}",
        ko: "{queues}에 메시지 {count}건 적체",
    }

    down(; targets) {
        en: "{targets} cannot be scraped",
        ko: "{targets} 스크레이프 실패",
    }

    was_down(; targets) {
        en: "{targets} could not be scraped",
        ko: "{targets} 스크레이프 실패",
    }

    cpu(share; instances) {
        en: "CPU at {share} of its limit in {instances}",
        ko: "{instances}의 CPU 사용량이 한도의 {share}",
    }

    memory(share; instances) {
        en: "memory at {share} of its limit in {instances}",
        ko: "{instances}의 메모리 사용량이 한도의 {share}",
    }

    heap(share; instances) {
        en: "heap at {share} of its limit after garbage collection in {instances}",
        ko: "{instances}의 GC 후 힙 사용량이 한도의 {share}",
    }

    garbage_collection(share; instances) {
        en: "{share} of the time spent in garbage collection in {instances}",
        ko: "{instances}에서 실행 시간의 {share}를 GC에 사용",
    }

    pool(waiting; instances) {
        en: "connection pool exhausted in {instances}, with {waiting} waiting",
        ko: "{instances}의 커넥션 풀 고갈({waiting}건 대기)",
    }

    threads(count, before; instances) {
        en: "{count} threads in {instances}, was {before}",
        ko: "{instances}의 스레드 {count}개(이전 {before}개)",
    }

    workers(share; instances) {
        en: "request threads {share} busy in {instances}",
        ko: "{instances}의 요청 스레드 사용률 {share}",
    }

    instances_stopped(stopped, all; instances) {
        en: "{stopped} of {all} instances stopped ({instances})",
        ko: "인스턴스 {all}개 중 {stopped}개 중단({instances})",
    }

    known_dead_letter(id; topics) {
        en: "message {id} from {topics} became a dead letter",
        ko: "{topics}의 메시지 {id} 데드 레터로 이동",
    }

    dead_letter(; topics) {
        en: "a message from {topics} became a dead letter",
        ko: "{topics}에서 데드 레터 1건 발생",
    }

    dead_letters(count; topics) {
        en: "{count} messages from {topics} became dead letters within two minutes",
        ko: "{topics}에서 2분간 데드 레터 {count}건 발생",
    }

    unsettled(count; topics) {
        en: "no message from {topics} acknowledged, and {count} redelivered within a minute",
        ko: "{topics}에서 1분간 처리 완료 없이 {count}건 재전달",
    }

    requests() {
        en: "requests",
        ko: "요청",
    }

    calls_from(caller) {
        en: "calls from {caller}",
        ko: "{caller}에서 온 호출",
    }

    calls_to(; callees) {
        en: "calls to {callees}",
        ko: "{callees} 호출",
    }

    only_for(field, value; work) {
        en: "{work} for {field}={value}",
        ko: "{field}={value}인 {work}",
    }

    and_others(names) {
        en: "{names} and others",
        ko: "{names} 등",
    }

    step_frequency(share, before) {
        en: "the step runs in {share} of sampled requests, was {before}",
        ko: "해당 단계가 표본 요청의 {share}에서 실행됨(이전 {before})",
    }

    ended_step_frequency(share, before) {
        en: "the step ran in {share} of sampled requests, was {before}",
        ko: "해당 단계가 표본 요청의 {share}에서 실행됨(이전 {before})",
    }

    caller_got(caller, error) {
        en: "{caller} got {error}",
        ko: "호출한 {caller} 측 오류: {error}",
    }

    statement(statement) {
        en: "statement: {statement}",
        ko: "DB 쿼리: {statement}",
    }
}
