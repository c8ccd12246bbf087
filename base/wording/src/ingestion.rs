//! Errors in ingestion rules.

catalogue! {
    subject: "ingestion";

    saved_rules_too_large(limit) {
        en: "at most {limit} bytes of rules can be saved at once; split them",
        ko: "한 번에 저장할 수 있는 규칙은 최대 {limit}바이트입니다. 나누어 저장하세요",
    }

    saved_rule_for_other_tenant(tenant, other) {
        en: "a saved rule applies only to the tenant {tenant}; remove {other} from `tenants`",
        ko: "저장된 규칙은 {tenant} 테넌트에만 적용됩니다. `tenants`에서 {other} 항목을 빼세요",
    }

    saved_rule_for_own_telemetry() {
        en: "the tenant _self has the audit records, so only the file in collector.ingestion_rules can have rules for it",
        ko: "_self 테넌트에는 감사 기록이 있으므로 규칙은 collector.ingestion_rules 파일에만 둘 수 있습니다",
    }

    saved_regexes_too_large(mebibytes) {
        en: "the regular expressions of a tenant's saved rules can take at most {mebibytes} MiB; use fewer or simpler ones",
        ko: "저장된 규칙의 정규식은 테넌트마다 메모리를 {mebibytes} MiB까지 쓸 수 있습니다. 개수를 줄이거나 단순하게 바꾸세요",
    }

    no_rule_to_save() {
        en: "there is no rule to save",
        ko: "저장할 규칙이 없습니다",
    }

    saved_rules_changed() {
        en: "these rules were changed or deleted in the meantime; look at the saved rules again",
        ko: "그사이 규칙이 변경되었거나 삭제되었습니다. 저장된 규칙을 다시 확인하세요",
    }

    not_one_document() {
        en: "expected one YAML document with a list under `rules`; write `rules: []` for none",
        ko: "rules 아래에 목록이 있는 YAML 문서 하나가 필요합니다. 규칙이 없으면 rules: []로 쓰세요",
    }

    too_many_rules(limit) {
        en: "a file may have at most {limit} rules",
        ko: "규칙은 파일 하나에 {limit}개까지 쓸 수 있습니다",
    }

    too_many_regexes(limit) {
        en: "a file may parse with at most {limit} regular expressions",
        ko: "parse의 정규식은 파일 하나에 {limit}개까지 쓸 수 있습니다",
    }

    regexes_too_costly() {
        en: "not enough time or memory for the regular expressions; try fewer rules at once",
        ko: "정규식을 처리할 시간이나 메모리가 부족합니다. 규칙을 나누어 테스트하세요",
    }

    invalid_character_in_name(character) {
        en: "a name has letters, digits, spaces, - and _, but not {character}",
        ko: "이름에는 문자, 숫자, 공백, -, _만 쓸 수 있으며 {character} 문자는 쓸 수 없습니다",
    }

    invalid_name_length(limit) {
        en: "a name has 1 to {limit} characters",
        ko: "이름은 1자 이상 {limit}자 이하여야 합니다",
    }

    repeated_name(name) {
        en: "the name {name} is used twice",
        ko: "{name} 이름이 중복되었습니다",
    }

    invalid_signal() {
        en: "expected logs, traces or [logs, traces]",
        ko: "logs, traces, [logs, traces] 중 하나여야 합니다",
    }

    relative_time() {
        en: "relative times are not supported here, because they would be evaluated only at start-up",
        ko: "상대 시간은 시작할 때 한 번만 계산되므로 여기서는 쓸 수 없습니다",
    }

    drops_everything() {
        en: "the query would drop every record",
        ko: "이 검색식은 모든 레코드를 폐기합니다",
    }

    invalid_step_count(limit) {
        en: "a rule needs 1 to {limit} steps, counting each field that is set or removed",
        ko: "규칙에는 단계가 1~{limit}개 있어야 합니다. 설정하거나 제거하는 필드도 각각 한 단계로 셉니다",
    }

    step_after_drop() {
        en: "no step can follow drop",
        ko: "drop 뒤에는 다른 단계를 둘 수 없습니다",
    }

    step_not_for_traces() {
        en: "a rule for traces can change only attributes and the service",
        ko: "트레이스 규칙은 속성과 서비스만 바꿀 수 있습니다",
    }

    invalid_step() {
        en: "expected drop, or a step with a value, such as `parse: json`",
        ko: "drop 또는 parse: json처럼 값이 있는 단계가 필요합니다",
    }

    steps_without_dash() {
        en: "begin each step with a dash of its own",
        ko: "단계마다 대시(-)로 시작하세요",
    }

    drop_with_value() {
        en: "write `- drop`, and select the records in the rule's query",
        ko: "- drop으로 쓰고, 폐기할 레코드는 규칙의 query로 선택하세요",
    }

    pipe_in_parse() {
        en: "a step has one parse; add a further step in place of a pipe",
        ko: "parse는 한 단계에 하나만 쓸 수 있습니다. 파이프 대신 단계를 추가하세요",
    }

    invalid_zone() {
        en: "expected UTC, an offset such as +09:00, or a name such as Asia/Seoul",
        ko: "시간대는 UTC, +09:00 같은 오프셋, Asia/Seoul 같은 이름으로 쓰세요",
    }

    unknown_time_directive(directive) {
        en: "`{directive}` is not supported in a time format; put literal text in single quotes, as in yyyy-MM-dd'T'HH:mm:ss",
        ko: "시간 형식에서 {directive} 기호는 지원하지 않습니다. 고정된 문자는 yyyy-MM-dd'T'HH:mm:ss처럼 작은따옴표로 묶으세요",
    }

    incomplete_time_format(part) {
        en: "the format has no {part}; write it like yyyy-MM-dd HH:mm:ss.SSS (MM is the month, and mm the minute)",
        ko: "형식에 {part} 항목이 없습니다. yyyy-MM-dd HH:mm:ss.SSS처럼 쓰세요(MM은 월, mm은 분)",
    }

    invalid_level() {
        en: "expected a level: trace, debug, info, warn, error or fatal",
        ko: "레벨은 trace, debug, info, warn, error, fatal 중 하나여야 합니다",
    }

    field_name_missing() {
        en: "expected the name of a field",
        ko: "필드 이름이 필요합니다",
    }

    changes_part_of_line() {
        en: "a rule cannot change a part of the line; name an attribute",
        ko: "규칙으로 본문의 일부를 바꿀 수는 없습니다. 속성 이름을 쓰세요",
    }

    removes_part_of_line() {
        en: "remove takes attributes; to hide a part of the line, use collector.mask",
        ko: "remove는 속성에만 쓸 수 있습니다. 본문의 일부를 가리려면 collector.mask를 사용하세요",
    }

    invalid_problems() {
        en: "expected keep or sample",
        ko: "keep 또는 sample이어야 합니다",
    }

    invalid_share(least) {
        en: "expected a share from {least}% to 100%, such as 10%; to keep nothing, use drop",
        ko: "비율은 10%처럼 {least}%에서 100% 사이로 쓰세요. 모두 폐기하려면 drop을 사용하세요",
    }

    with_quoting_advice(; error) {
        en: "{error}; put a query or a pattern in single quotes",
        ko: "{error}. 검색식이나 패턴은 작은따옴표로 묶으세요",
    }

    with_comma_advice(; error) {
        en: "{error}; a format with a comma needs quotes",
        ko: "{error}. 쉼표가 든 형식은 따옴표로 묶으세요",
    }
}
