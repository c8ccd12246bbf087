//! Errors in the pipes of a search.

catalogue! {
    subject: "pipe";

    inside_parentheses() {
        en: "a pipe cannot be inside parentheses; quote | to search for it",
        ko: "파이프는 괄호 밖에 씁니다. | 문자를 찾으려면 따옴표로 묶으세요",
    }

    name_missing(names) {
        en: "expected a pipe name ({names}); quote | to search for it",
        ko: "파이프는 {names} 중 하나로 시작합니다. | 문자를 찾으려면 따옴표로 묶으세요",
    }

    unknown(names) {
        en: "unknown pipe: expected one of {names}",
        ko: "알 수 없는 파이프입니다. 사용 가능: {names}",
    }

    too_many(limit) {
        en: "a query can have at most {limit} pipes",
        ko: "파이프는 {limit}개까지 쓸 수 있습니다",
    }

    trailing_text(name) {
        en: "unexpected text after the {name} pipe; separate pipes with |",
        ko: "{name} 파이프 뒤에 해석할 수 없는 내용이 있습니다. 파이프는 |로 구분하세요",
    }

    aggregation_missing(functions) {
        en: "expected an aggregation such as count() or sum(bytes); available functions: {functions}",
        ko: "집계는 count()나 sum(bytes)처럼 씁니다. 사용 가능: {functions}",
    }

    parentheses_missing(function, example) {
        en: "expected parentheses after {function}, as in {example}",
        ko: "{function} 뒤에는 괄호가 필요합니다. 예: {example}",
    }

    field_missing(example) {
        en: "expected a field name, as in {example}",
        ko: "필드 이름이 필요합니다. 예: {example}",
    }

    closing_parenthesis_missing(example) {
        en: "expected a closing parenthesis, as in {example}",
        ko: "닫는 괄호가 필요합니다. 예: {example}",
    }

    comma_missing(example) {
        en: "expected a comma, as in {example}",
        ko: "쉼표가 필요합니다. 예: {example}",
    }

    invalid_quantile() {
        en: "a quantile must be a number from 0 to 1, as in quantile(0.95, bytes)",
        ko: "분위수는 0에서 1 사이여야 합니다. 예: quantile(0.95, bytes)",
    }

    column_named_like_field() {
        en: "this name is a built-in field; quote it to use it as a column name",
        ko: "기본 필드와 같은 이름입니다. 열 이름으로 쓰려면 따옴표로 묶으세요",
    }

    invalid_interval() {
        en: "expected an interval such as 1m, 30s or 1h30m",
        ko: "시간 간격은 1m, 30s, 1h30m처럼 씁니다",
    }

    several_intervals() {
        en: "cannot group by more than one interval",
        ko: "시간 간격은 하나만 쓸 수 있습니다",
    }

    context_missing() {
        en: "expected a number, as in | context 5 or | context before 2 after 10",
        ko: "숫자가 필요합니다. 예: | context 5 또는 | context before 2 after 10",
    }

    syntax_missing() {
        en: "expected json, logfmt or regex, as in | parse json or | parse regex /user=(?P<user>\\w+)/ from body",
        ko: "형식은 json, logfmt, regex 중 하나여야 합니다. 예: | parse json 또는 | parse regex /user=(?P<user>\\w+)/ from body",
    }

    number_missing(example) {
        en: "expected a number, as in {example}",
        ko: "숫자가 필요합니다. 예: {example}",
    }

    number_and_field_missing() {
        en: "expected a number and a field, as in | top 10 by user",
        ko: "개수와 필드가 필요합니다. 예: | top 10 by user",
    }

    filter_missing() {
        en: "expected a filter, as in | where count>5",
        ko: "조건이 필요합니다. 예: | where count>5",
    }

    fields_missing(example) {
        en: "expected field names, as in {example}",
        ko: "필드 이름이 필요합니다. 예: {example}",
    }

    groups_missing() {
        en: "expected field names and at most one interval, as in by service, 1m",
        ko: "필드 이름이나 시간 간격(최대 1개)이 필요합니다. 예: by service, 1m",
    }

    column_name_missing() {
        en: "expected a column name after `as`",
        ko: "as 뒤에 열 이름이 필요합니다",
    }

    source_field_missing() {
        en: "expected a field name after `from`",
        ko: "from 뒤에 필드 이름이 필요합니다",
    }

    regex_missing() {
        en: "expected a regular expression between slashes, as in /user=(?P<user>\\w+)/",
        ko: "정규식은 슬래시 사이에 씁니다. 예: /user=(?P<user>\\w+)/",
    }

    named_group_missing() {
        en: "the regular expression needs a named group, as in /user=(?P<user>\\w+)/",
        ko: "이 정규식에는 이름 있는 그룹이 없습니다. 예: /user=(?P<user>\\w+)/",
    }

    too_many_items(limit) {
        en: "a list in a pipe can have at most {limit} items",
        ko: "파이프의 목록에는 항목을 {limit}개까지 쓸 수 있습니다",
    }

    not_supported() {
        en: "pipes are not supported here; remove them, or quote | to search for it",
        ko: "여기서는 파이프를 쓸 수 없습니다. 파이프를 빼거나, | 문자를 찾으려면 따옴표로 묶으세요",
    }

    invalid_count(limit; expected) {
        en: "{expected}; use a whole number from 1 to {limit}",
        ko: "{expected}. 1에서 {limit} 사이의 정수를 쓰세요",
    }
}
