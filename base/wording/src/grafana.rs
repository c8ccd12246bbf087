//! What an export to Grafana leaves out or changes.

catalogue! {
    subject: "grafana";

    no_pattern_panel() {
        en: "Grafana has no panel for the patterns of logs",
        ko: "Grafana에는 로그 패턴 패널이 없습니다",
    }

    unsupported_condition(language, condition) {
        en: "{language} cannot express the condition `{condition}`",
        ko: "`{condition}` 조건은 {language}로 표현할 수 없습니다",
    }

    unsupported_function(language, function) {
        en: "{language} cannot express `{function}`",
        ko: "`{function}` 함수는 {language}로 표현할 수 없습니다",
    }

    no_label(field) {
        en: "LogQL has no label for `{field}`",
        ko: "LogQL에는 `{field}`에 해당하는 레이블이 없습니다",
    }

    no_field(field) {
        en: "TraceQL has no field for `{field}`",
        ko: "TraceQL에는 `{field}`에 해당하는 필드가 없습니다",
    }

    unsupported_pipes(language) {
        en: "only `where`, then one `stats` or `top`, and then `sort` and `limit` can be translated to {language}",
        ko: "where, stats 또는 top 하나, sort와 limit 순서의 파이프만 {language}로 변환할 수 있습니다",
    }

    one_function_only(function) {
        en: "of the functions, only `{function}` is shown",
        ko: "함수 중 `{function}`만 표시됩니다",
    }

    line_only() {
        en: "words are searched in the line, and not in its attributes",
        ko: "단어는 로그 줄에서만 검색하고 속성에서는 검색하지 않습니다",
    }

    json_only() {
        en: "fields of the body are read only from JSON lines, and an attribute of the same name hides them",
        ko: "본문 필드는 JSON 줄에서만 읽으며, 같은 이름의 속성이 있으면 속성이 우선합니다",
    }

    numbers_only() {
        en: "values with a unit, such as 12ms, are left out",
        ko: "12ms처럼 단위가 붙은 값은 제외됩니다",
    }

    last_values_only() {
        en: "the table has only the last values, of the series that still exist at the end of the range",
        ko: "표에는 범위 끝에 존재하는 시리즈의 마지막 값만 표시됩니다",
    }

    sent_status() {
        en: "`status` is the status that a span was sent with, without the failures that Outrigger derives",
        ko: "status는 스팬이 전송된 상태 그대로이며, Outrigger가 판단한 실패는 포함하지 않습니다",
    }

    newest_traces_only() {
        en: "the newest traces are listed, because TraceQL cannot sort by duration",
        ko: "TraceQL은 소요 시간으로 정렬할 수 없어 최신 트레이스를 표시합니다",
    }
}
