//! Errors in a dashboard or its file.

catalogue! {
    subject: "dashboard";

    invalid_promql(error) {
        en: "invalid PromQL: {error}",
        ko: "PromQL 오류: {error}",
    }

    not_found(name) {
        en: "there is no dashboard named {name:?}; it may have been renamed or deleted",
        ko: "{name:?} 대시보드가 없습니다. 이름이 바뀌었거나 삭제되었을 수 있습니다",
    }

    exists(name) {
        en: "a dashboard named {name:?} already exists; choose another name",
        ko: "{name:?} 대시보드가 이미 있습니다. 다른 이름을 사용하세요",
    }

    changed() {
        en: "someone else has changed this dashboard, so your change was not saved; check it and try again",
        ko: "다른 사용자가 이 대시보드를 변경해 내 변경 사항은 저장되지 않았습니다. 확인한 뒤 다시 시도하세요",
    }

    provisioned(name, file) {
        en: "the dashboard {name:?} is provisioned from {file}; edit that file, or use another name",
        ko: "{name:?} 대시보드는 {file} 파일로 프로비저닝됩니다. 그 파일을 수정하거나 다른 이름을 사용하세요",
    }

    edited(name) {
        en: "the dashboard {name:?} has edits that this file would overwrite; review them, then force the change",
        ko: "{name:?} 대시보드에 이 파일이 덮어쓸 편집 내용이 있습니다. 확인한 뒤 강제로 적용하세요",
    }

    too_many(limit, mebibytes) {
        en: "a tenant can have at most {limit} dashboards of {mebibytes} MiB in all; delete one first",
        ko: "대시보드는 {limit}개, 합계 {mebibytes} MiB까지 저장할 수 있습니다. 먼저 하나를 삭제하세요",
    }

    too_many_panels(limit) {
        en: "a dashboard can have at most {limit} panels; start another one",
        ko: "대시보드 하나에는 패널을 {limit}개까지 둘 수 있습니다. 새 대시보드를 만드세요",
    }

    too_large(limit) {
        en: "a dashboard can have at most {limit} bytes of queries and titles; split it",
        ko: "대시보드의 쿼리와 제목은 합계 {limit}바이트까지입니다. 대시보드를 나누세요",
    }

    query_too_long(limit) {
        en: "the query of a panel can have at most {limit} bytes",
        ko: "패널의 쿼리는 {limit}바이트까지입니다",
    }

    invalid_line(key, limit) {
        en: "{key} must be one line of 1 to {limit} characters, without outer spaces",
        ko: "{key} 값은 앞뒤 공백이 없는 1~{limit}자의 한 줄이어야 합니다",
    }

    invalid_since() {
        en: "since must be a number and one of s, m, h, d and w, such as 30m or 6h",
        ko: "since는 30m, 6h처럼 숫자와 단위(s, m, h, d, w) 하나로 쓰세요",
    }

    invalid_kind(language, kinds) {
        en: "the kind of a {language} panel must be one of {kinds}",
        ko: "{language} 패널의 kind는 {kinds} 중 하나여야 합니다",
    }

    in_overlay(number; reason) {
        en: "overlay {number}: {reason}",
        ko: "{number}번째 overlay: {reason}",
    }

    only_for_promql(key) {
        en: "{key} applies only to PromQL",
        ko: "{key} 키는 PromQL에만 적용됩니다",
    }

    only_for_series(key) {
        en: "{key} applies only to the charts and tables of PromQL",
        ko: "{key} 키는 PromQL의 chart와 table에만 적용됩니다",
    }

    only_for_traces(key) {
        en: "{key} applies only to traces",
        ko: "{key} 키는 traces에만 적용됩니다",
    }

    only_for_records(key) {
        en: "{key} applies only to records, and the chart of a search",
        ko: "{key} 키는 records와 검색의 chart에만 적용됩니다",
    }

    too_many_columns(limit) {
        en: "a panel can have at most {limit} columns",
        ko: "패널의 열은 {limit}개까지입니다",
    }

    range_vector() {
        en: "the query must return a scalar or an instant vector; put a range into a function such as rate()",
        ko: "쿼리는 스칼라나 인스턴트 벡터를 반환해야 합니다. 범위는 rate() 같은 함수에 넣으세요",
    }

    pipes_not_allowed() {
        en: "only a table or a chart can have pipes",
        ko: "파이프는 table과 chart에만 쓸 수 있습니다",
    }

    chart_without_buckets() {
        en: "the chart of a search needs time buckets, as in `| stats count() by 1m`",
        ko: "검색 차트에는 | stats count() by 1m처럼 시간 버킷이 필요합니다",
    }

    table_without_pipe() {
        en: "the table of a search needs a pipe, as in `| stats count() by service`",
        ko: "검색 표에는 | stats count() by service처럼 파이프가 필요합니다",
    }

    hidden_by_file(file, name) {
        en: "{file} hides the saved dashboard {name:?}; change the name in that file",
        ko: "{file} 파일이 저장된 {name:?} 대시보드를 가립니다. 파일의 name을 바꾸세요",
    }

    folder_unreadable(error) {
        en: "cannot list the folder of collector.dashboards.folder: {error}",
        ko: "collector.dashboards.folder 폴더를 읽을 수 없습니다: {error}",
    }

    name_in_two_files(file, first, name) {
        en: "{file}: {first} already has the name {name:?}; rename one of them",
        ko: "{file}: {first} 파일이 이미 {name:?} 이름을 사용합니다. 둘 중 하나의 이름을 바꾸세요",
    }

    file_empty() {
        en: "the file is empty; a dashboard needs `name` and `panels`",
        ko: "파일이 비어 있습니다. 대시보드에는 name과 panels가 필요합니다",
    }

    several_in_file() {
        en: "a file can have only one dashboard; move this one to another file",
        ko: "파일 하나에는 대시보드를 하나만 둘 수 있습니다. 다른 파일로 옮기세요",
    }

    too_many_files(limit) {
        en: "only the first {limit} dashboard files are read; remove some",
        ko: "대시보드 파일은 처음 {limit}개만 읽습니다. 일부를 삭제하세요",
    }

    invalid_dashed() {
        en: "dashed must be true or false",
        ko: "dashed는 true 또는 false여야 합니다",
    }

    invalid_keyword(key, allowed) {
        en: "{key} must be one of {allowed}",
        ko: "{key} 값은 {allowed} 중 하나여야 합니다",
    }

    invalid_number(key, least, most) {
        en: "{key} must be a number from {least} to {most}",
        ko: "{key} 값은 {least}에서 {most} 사이의 숫자여야 합니다",
    }

    too_many_overlays(limit) {
        en: "a chart can have at most {limit} overlays",
        ko: "차트의 overlay는 {limit}개까지입니다",
    }
}
