//! Errors in the conditions of a search.

catalogue! {
    subject: "search";

    conflicting_values(field) {
        en: "a record has only one {field}, so this search never matches; for either value, write {field} in (a, b)",
        ko: "레코드의 {field} 값은 하나뿐이라 이 검색은 아무것도 찾지 못합니다. 여러 값 중 하나를 찾으려면 {field} in (a, b)처럼 쓰세요",
    }

    unknown_level(levels) {
        en: "unknown level: expected one of {levels}",
        ko: "알 수 없는 레벨입니다. 사용할 수 있는 레벨: {levels}",
    }

    foreign_selector() {
        en: "this looks like a LogQL or TraceQL selector; write conditions without braces, as in service=cart level=error timeout, or quote it to search for the text",
        ko: "LogQL 또는 TraceQL 셀렉터입니다. 여기서는 service=cart level=error timeout처럼 중괄호 없이 조건을 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요",
    }

    unclosed_quote() {
        en: "unclosed quote",
        ko: "따옴표가 닫히지 않았습니다",
    }

    unclosed_parenthesis() {
        en: "unclosed parenthesis",
        ko: "이 괄호가 닫히지 않았습니다",
    }

    unmatched_parenthesis() {
        en: "unmatched closing parenthesis",
        ko: "이 괄호에 맞는 여는 괄호가 없습니다",
    }

    empty_parentheses() {
        en: "empty parentheses",
        ko: "괄호 안이 비어 있습니다",
    }

    empty_quotes() {
        en: "empty quotes",
        ko: "따옴표 안이 비어 있습니다",
    }

    too_deep(limit) {
        en: "parentheses can be nested at most {limit} levels deep",
        ko: "괄호는 {limit}단계까지 중첩할 수 있습니다",
    }

    no_condition_after(word) {
        en: "expected a condition after {word}; quote it to search for the word",
        ko: "{word} 뒤에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요",
    }

    no_condition_before(word) {
        en: "expected a condition before {word}; quote it to search for the word",
        ko: "{word} 앞에 조건이 없습니다. 단어로 찾으려면 따옴표로 묶으세요",
    }

    no_condition_before_parenthesis() {
        en: "expected a condition before this parenthesis",
        ko: "이 괄호 앞에 검색 조건이 없습니다",
    }

    no_condition_before_pipe() {
        en: "expected a condition before this pipe; quote | to search for it",
        ko: "이 파이프 앞에 검색 조건이 없습니다. | 문자를 찾으려면 따옴표로 묶으세요",
    }

    no_field_before(operator) {
        en: "expected a field name before {operator}; quote it to search for the text",
        ko: "{operator} 왼쪽에 필드가 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요",
    }

    no_value_for_field(field) {
        en: "expected a value; use {field}:* to find records that have the field, or quote it to search for the text",
        ko: "값이 없습니다. 필드가 있는 레코드는 {field}:* 형식으로, 텍스트는 따옴표로 묶어 찾으세요",
    }

    no_value() {
        en: "expected a value; quote it to search for the text",
        ko: "값이 없습니다. 문자 그대로 찾으려면 따옴표로 묶으세요",
    }

    invalid_range() {
        en: "invalid range: use [a TO b] to include the ends, {a TO b} to exclude them, and * for an open end; quote text that contains brackets",
        ko: "범위는 [a TO b]로 씁니다. {a TO b}는 양 끝을 빼고, *는 한쪽을 열어 둡니다. 대괄호가 든 텍스트는 따옴표로 묶으세요",
    }

    range_of_number_and_text() {
        en: "a range cannot mix a number and text",
        ko: "범위에 숫자와 텍스트를 함께 쓸 수 없습니다",
    }

    range_of_two_ip_versions() {
        en: "a range cannot mix IPv4 and IPv6 addresses",
        ko: "범위에 IPv4와 IPv6 주소를 함께 쓸 수 없습니다",
    }

    empty_range() {
        en: "empty range: the start is after the end",
        ko: "범위의 시작 주소가 끝 주소보다 뒤에 있습니다",
    }

    invalid_prefix_length(limit) {
        en: "the prefix length must be from 0 to {limit}; quote it to search for the text",
        ko: "슬래시 뒤에는 프리픽스 길이(0~{limit})를 씁니다. 문자 그대로 찾으려면 따옴표로 묶으세요",
    }

    wildcard_in_exact_value() {
        en: "= and `in` match exact values; use : for wildcards, or quote the value to match * literally",
        ko: "=와 in은 값 전체를 비교합니다. 와일드카드(*)는 :와 함께 쓰고, * 문자를 찾으려면 따옴표로 묶으세요",
    }

    too_many_wildcards(limit) {
        en: "a word can contain at most {limit} wildcards; quote it to match * literally",
        ko: "단어 안의 와일드카드(*)는 {limit}개까지 쓸 수 있습니다. * 문자를 찾으려면 따옴표로 묶으세요",
    }

    wildcard_in_comparison() {
        en: "wildcards are not allowed in a comparison",
        ko: "크기 비교에는 와일드카드(*)를 쓸 수 없습니다",
    }

    unknown_unit() {
        en: "unknown unit: expected a duration such as 900ms or 1.5s, or a size such as 3MB or 3MiB; quote the value to compare it as text",
        ko: "알 수 없는 단위입니다. 시간은 900ms나 1.5s, 크기는 3MB나 3MiB로 쓰고, 텍스트로 비교하려면 따옴표로 묶으세요",
    }

    duration_without_unit() {
        en: "a duration needs a unit, as in 250ms, 1.5s, 2m",
        ko: "소요 시간에는 단위가 필요합니다. 예: 250ms, 1.5s, 2m",
    }

    unknown_span_kind() {
        en: "unknown span kind: expected internal, server, client, producer or consumer",
        ko: "스팬의 kind는 internal, server, client, producer, consumer 중 하나입니다",
    }

    unknown_span_status() {
        en: "unknown span status: expected ok or error; for the HTTP status, use http.response.status_code",
        ko: "스팬의 status는 ok 또는 error입니다. HTTP 상태는 http.response.status_code입니다",
    }

    invalid_time() {
        en: "invalid time: expected a value such as 2026-11-24, 2026-11-24T10:30, 2026-11-24T10:30:00+01:00, -15m, -1d12h, now, today or seconds since 1970",
        ko: "시간 형식이 올바르지 않습니다. 2026-11-24, 2026-11-24T10:30, 2026-11-24T10:30:00+01:00, -15m, -1d12h, now, today 또는 Unix 시간(초)으로 쓰세요",
    }

    regex_on_time() {
        en: "time cannot be matched with a regular expression; use a comparison, as in time>=-1h",
        ko: "시간은 time>=-1h처럼 비교합니다. 정규식은 텍스트에만 쓸 수 있습니다",
    }

    time_without_comparison(time) {
        en: "time needs a comparison or a range, as in time>={time} or time:[{time} TO now]",
        ko: "시간은 time>={time} 또는 time:[{time} TO now]처럼 비교합니다",
    }

    invalid_id(field, digits) {
        en: "{field} must have {digits} hexadecimal digits; use * to match a partial id",
        ko: "{field} 값은 16진수 {digits}자리입니다. 나머지 자리는 와일드카드(*)로 대신할 수 있습니다",
    }

    invalid_list() {
        en: "expected a list, as in field in (a, b, \"c d\"); quote \"in\" to search for the word",
        ko: "목록은 field in (a, b, \"c d\")로 씁니다. 단어 in을 찾으려면 따옴표로 묶으세요",
    }

    too_many_values(limit) {
        en: "a list can have at most {limit} values",
        ko: "목록에는 값을 {limit}개까지 쓸 수 있습니다",
    }

    body_path_too_long(limit) {
        en: "a body path can have at most {limit} segments",
        ko: "본문 경로는 {limit}단계까지 쓸 수 있습니다",
    }

    unknown_operator(operator, example) {
        en: "unknown operator {operator}; write a regular expression as {example}",
        ko: "{operator} 연산자는 지원하지 않습니다. 정규식은 {example}처럼 씁니다",
    }

    regex_too_large() {
        en: "this regular expression is too large; use fewer repetitions or a smaller character class: [0-9] rather than \\d, [a-z] rather than \\w",
        ko: "정규식이 너무 큽니다. 반복을 줄이거나 \\d 대신 [0-9], \\w 대신 [a-z]를 쓰세요",
    }

    invalid_regex(error) {
        en: "invalid regular expression: {error}",
        ko: "정규식이 잘못되었습니다({error})",
    }

    regex_too_long(limit) {
        en: "a regular expression must be at most {limit} bytes long",
        ko: "정규식은 {limit}바이트 이하여야 합니다",
    }

    too_many_regexes(limit) {
        en: "a query can have at most {limit} regular expressions",
        ko: "정규식은 검색식 하나에 {limit}개까지 쓸 수 있습니다",
    }

    too_many_clauses(limit) {
        en: "a query can have at most {limit} words and comparisons",
        ko: "검색식 하나의 단어와 비교는 {limit}개까지 쓸 수 있습니다",
    }

    too_long(limit, length) {
        en: "a query must be at most {limit} bytes long, got {length}",
        ko: "검색식은 {limit}바이트 이하여야 합니다(현재 {length}바이트)",
    }

    with_quoting_advice(; error) {
        en: "{error}; quote it to search for the text",
        ko: "{error}. 문자 그대로 찾으려면 따옴표로 묶으세요",
    }

    with_suggestion(suggestion; error) {
        en: "{error}; did you mean `{suggestion}`?",
        ko: "{error}. 수정 제안: {suggestion}",
    }

    at_character(position; error) {
        en: "at character {position}: {error}",
        ko: "{position}번째 문자: {error}",
    }

    regexes_too_costly() {
        en: "the regular expressions in this query have too many large character classes; use smaller ones, or remove (?i)",
        ko: "정규식에 큰 문자 클래스가 너무 많습니다. 더 작은 클래스를 쓰거나 (?i)를 빼세요",
    }

    single_field_expected() {
        en: "expected a single field",
        ko: "필드는 하나만 쓸 수 있습니다",
    }

    field_name_expected() {
        en: "expected a field name; quote names that contain special characters",
        ko: "필드 이름이 필요합니다. 특수 문자가 든 이름은 따옴표로 묶으세요",
    }

    too_many_fields(limit) {
        en: "at most {limit} fields are allowed here",
        ko: "필드는 {limit}개까지 쓸 수 있습니다",
    }

    comma_expected() {
        en: "expected a comma after the field name",
        ko: "필드 이름 뒤에 쉼표가 필요합니다",
    }
}
