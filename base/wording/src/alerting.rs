//! Errors about saved rules, silences, SLOs and receivers.

catalogue! {
    subject: "alerting";

    rule_files_differ() {
        en: "this collector's rule files differ from those of the collector that evaluates rules; use the same files on all collectors",
        ko: "이 컬렉터의 규칙 파일이 현재 규칙을 평가하는 컬렉터의 파일과 다릅니다. 모든 컬렉터에 같은 파일을 설정하세요",
    }

    rule_changed() {
        en: "someone else has changed this rule, so your change was not saved; open it again",
        ko: "다른 사용자가 이 규칙을 변경해 저장하지 못했습니다. 다시 열어 주세요",
    }

    never_below_zero() {
        en: "this value is never below 0, so the alert would never fire; to notice that nothing matches, use below 1",
        ko: "이 값은 0 미만이 될 수 없어 알림이 발생하지 않습니다. 일치하는 항목이 없을 때 알림을 받으려면 1 미만으로 설정하세요",
    }

    never_negative() {
        en: "this value is never negative, so the alert would never end; use a threshold of at least 0",
        ko: "이 값은 음수가 될 수 없어 알림이 해소되지 않습니다. 임계값을 0 이상으로 설정하세요",
    }

    contradicting_matchers(label) {
        en: "no alert can meet all matchers for the label {label:?}; quote a value that has spaces, or use =~ for alternatives",
        ko: "{label:?} 레이블의 조건을 모두 만족하는 알림은 있을 수 없습니다. 공백이 있는 값은 따옴표로 묶고, 여러 값 중 하나는 =~로 지정하세요",
    }

    invalid_objective() {
        en: "objective must be a percentage from 50 to 99.9999 with at most four decimals, such as 99.9",
        ko: "목표는 99.9처럼 50에서 99.9999 사이의 백분율이어야 하며, 소수 넷째 자리까지 쓸 수 있습니다",
    }

    invalid_latency() {
        en: "latency must be a duration in whole microseconds of at most 1h, such as 300ms",
        ko: "임계값은 300ms처럼 단위가 있는 시간이어야 합니다. 1마이크로초 단위로 1h까지 쓸 수 있습니다",
    }

    slo_exists(name) {
        en: "an SLO named {name:?} already exists; change it, or choose another name",
        ko: "이름이 {name:?}인 SLO가 이미 있습니다. 그 SLO를 수정하거나 다른 이름을 쓰세요",
    }

    too_many_slos(limit) {
        en: "a tenant can have at most {limit} saved SLOs; remove one first",
        ko: "테넌트마다 SLO를 {limit}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요",
    }

    slo_not_found(name) {
        en: "there is no SLO named {name:?}",
        ko: "이름이 {name:?}인 SLO가 없습니다",
    }

    slo_is_configured(name) {
        en: "the SLO {name:?} is defined in the configuration; change it in collector.slos",
        ko: "SLO {name:?}의 정의는 설정 파일에 있습니다. collector.slos에서 수정하세요",
    }

    test_too_soon(seconds) {
        en: "a test notification was just sent; try again in {seconds} s",
        ko: "방금 테스트 알림을 보냈습니다. {seconds}초 후에 다시 시도하세요",
    }

    unknown_receiver(receivers) {
        en: "unknown receiver; choose one of {receivers}",
        ko: "알 수 없는 수신처입니다. 사용할 수 있는 수신처: {receivers}",
    }

    no_receivers() {
        en: "no receiver is configured; add chats, webhooks or alertmanagers to collector.rules in the configuration, and restart",
        ko: "알림 수신처가 없습니다. 설정의 collector.rules에 chats, webhooks 또는 alertmanagers를 추가하고 다시 시작하세요",
    }

    rule_reads_no_metric() {
        en: "the query of a saved rule must read a metric",
        ko: "저장할 규칙의 쿼리는 메트릭을 읽어야 합니다",
    }

    threshold_out_of_range() {
        en: "a threshold must be between -1e18 and 1e18",
        ko: "임계값은 -1e18과 1e18 사이여야 합니다",
    }

    template_in_name(parameter) {
        en: "the name of the {parameter} must not contain {{",
        ko: "{parameter} 이름에는 중괄호 두 개를 연달아 쓸 수 없습니다",
    }

    incomplete_search() {
        en: "the search is incomplete; check its end",
        ko: "검색식이 완전하지 않습니다. 끝부분을 확인하세요",
    }

    rule_with_time_buckets() {
        en: "a saved rule has a window instead of time buckets; remove the interval from `by`",
        ko: "저장할 규칙은 시간 버킷 대신 집계 구간을 사용합니다. by에서 시간 간격을 빼세요",
    }

    rule_without_single_function() {
        en: "the pipes of a saved rule must end in one `stats` with one function, after any `where` and `parse`",
        ko: "저장할 규칙의 파이프는 where와 parse 뒤에 함수가 하나인 stats 하나로 끝나야 합니다",
    }

    no_weekday() {
        en: "choose at least one day of the week, such as sat, or a range such as mon-fri",
        ko: "요일을 하나 이상 선택하세요",
    }

    invalid_time_of_day() {
        en: "a time of day must be between 00:00 and 24:00, such as 22:30",
        ko: "시각은 22:30처럼 00:00에서 24:00 사이여야 합니다",
    }

    silence_starts_at_midnight() {
        en: "a silence cannot start at 24:00; use 00:00 of the next day",
        ko: "24:00에는 시작할 수 없습니다. 다음 날 00:00을 쓰세요",
    }

    unknown_time_zone() {
        en: "unknown time zone; use a name such as Asia/Seoul, or UTC",
        ko: "알 수 없는 시간대입니다. Asia/Seoul 같은 이름이나 UTC를 쓰세요",
    }

    silence_has_ended() {
        en: "this silence would already have ended; choose a later time",
        ko: "이미 지난 기간입니다. 더 늦은 시각을 선택하세요",
    }

    silence_never_occurs() {
        en: "this silence would end before its first occurrence; choose a later end",
        ko: "첫 반복 전에 음소거가 끝납니다. 종료일을 늦추세요",
    }

    silence_starts_too_late() {
        en: "a silence must start within a year: set `start` in RFC 3339",
        ko: "음소거는 1년 안에 시작해야 합니다",
    }

    recurring_silence_too_long() {
        en: "a recurring silence must end within a year after its start",
        ko: "반복 음소거는 시작 후 1년 안에 끝나야 합니다",
    }

    silence_too_long() {
        en: "a silence must end within 90 days after its start: set either `for`, such as 4h, or `until` in RFC 3339",
        ko: "음소거는 시작 후 90일 안에 끝나야 합니다",
    }

    matchers_match_everything() {
        en: "at least one matcher must not match an empty value, such as alertname=DiskFull",
        ko: "이 조건은 모든 알림에 해당할 수 있습니다. alertname=DiskFull 같은 조건을 추가하세요",
    }

    rule_exists(name) {
        en: "a rule named {name:?} already exists; choose another name",
        ko: "이름이 {name:?}인 규칙이 이미 있습니다. 다른 이름을 쓰세요",
    }

    rule_not_found(name) {
        en: "there is no saved rule named {name:?}",
        ko: "저장된 규칙 중에 {name:?} 규칙이 없습니다",
    }

    too_many_rules(limit) {
        en: "a tenant can have at most {limit} saved rules; remove one first",
        ko: "테넌트마다 규칙을 {limit}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요",
    }

    rule_query_too_large() {
        en: "this query is too large for a saved rule; shorten it, or use a rule file",
        ko: "검색식이 너무 커서 저장할 수 없습니다. 줄이거나 규칙 파일을 사용하세요",
    }

    too_many_silences() {
        en: "this tenant has reached the limit of active silences; end one first",
        ko: "알림 중지를 더 만들 수 없습니다. 먼저 하나를 해제하세요",
    }

    silences_too_large() {
        en: "this tenant's silences exceed the storage limit; a silence counts until two days after it ends",
        ko: "알림 중지를 너무 많이 만들었습니다. 끝난 것도 이틀 동안은 한도에 포함됩니다",
    }
}
