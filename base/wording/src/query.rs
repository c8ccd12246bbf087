//! Errors in the parameters of a query, and things that it did not find.

catalogue! {
    subject: "query";

    service_missing() {
        en: "give the name of a service",
        ko: "서비스 이름을 지정하세요",
    }

    nothing_selected() {
        en: "nothing is selected; specify a query, a start or an end for the selection",
        ko: "선택한 항목이 없습니다. 검색식이나 선택 구간의 시작 또는 끝을 지정하세요",
    }

    selection_ends_before_start() {
        en: "selected_end must be after selected_start",
        ko: "선택 구간의 끝은 시작보다 뒤여야 합니다",
    }

    logs_have_no_duration() {
        en: "log records have no duration; select them with a query such as took>500",
        ko: "로그 레코드에는 소요 시간이 없습니다. took>500 같은 검색식으로 선택하세요",
    }

    slowest_with_selection() {
        en: "slowest cannot be combined with another selection; put conditions in q",
        ko: "가장 느린 스팬은 다른 선택 조건과 함께 쓸 수 없습니다. 조건은 검색식에 넣으세요",
    }

    object_without_metrics(kind, name) {
        en: "no metrics of the {kind} {name:?} in this time range; check its name, or choose another range",
        ko: "이 범위에는 {name:?}의 메트릭이 없습니다. 이름을 확인하거나 범위를 바꿔 보세요",
    }

    trace_not_found(id) {
        en: "trace {id} not found: it may not have been sampled, may have expired, or may not have arrived yet",
        ko: "트레이스({id})를 찾을 수 없습니다. 샘플링되지 않았거나, 보관 기간이 지났거나, 아직 도착하지 않았을 수 있습니다",
    }

    trace_id_too_short(digits) {
        en: "trace not found; a trace id has 32 digits, but this one has {digits}",
        ko: "트레이스를 찾을 수 없습니다. ID는 32자리여야 합니다(현재 {digits}자리)",
    }

    invalid_trace_id(text) {
        en: "{text:?} is not a trace id: expected up to 32 hexadecimal digits",
        ko: "{text:?} 값은 트레이스 ID가 아닙니다. ID는 32자리 이하의 16진수여야 합니다",
    }

    no_thread() {
        en: "timed out waiting for a query thread; try again",
        ko: "검색 대기 시간이 초과되었습니다. 다시 시도하세요",
    }

    record_not_found() {
        en: "there is no record with this id; it may have expired or been deleted",
        ko: "이 ID의 레코드가 없습니다. 보관 기간이 지났거나 삭제되었을 수 있습니다",
    }
}
