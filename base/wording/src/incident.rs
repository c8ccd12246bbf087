//! Errors about incidents, their notes and their files.

catalogue! {
    subject: "incident";

    file_parts_unreachable() {
        en: "the incident cannot be saved: parts of this range could not be fetched from remote storage; try again",
        ko: "이 구간의 일부 데이터를 원격 저장소에서 가져오지 못해 저장하지 못했습니다. 다시 시도하세요",
    }

    not_open() {
        en: "no open incident has this id; it may have ended meanwhile",
        ko: "이 ID의 진행 중인 인시던트가 없습니다. 그사이 끝났을 수 있습니다",
    }

    already_open() {
        en: "this incident is already open",
        ko: "이미 진행 중인 인시던트입니다",
    }

    recovered() {
        en: "this incident has recovered; it opens again by itself if the problem returns",
        ko: "이미 복구된 인시던트입니다. 문제가 재발하면 자동으로 다시 열립니다",
    }

    open_under_other_id(id) {
        en: "the same problem is already open as the incident {id}",
        ko: "같은 문제가 이미 인시던트 {id}에서 진행 중입니다",
    }

    too_many_open(limit) {
        en: "a tenant can have at most {limit} open incidents; close one first",
        ko: "인시던트는 {limit}건까지 열어 둘 수 있습니다. 먼저 하나를 종료하세요",
    }

    not_found() {
        en: "no incident has this id; it may have been deleted",
        ko: "이 ID의 인시던트가 없습니다. 삭제되었을 수 있습니다",
    }

    invalid_note(limit) {
        en: "a note must have 1 to {limit} characters and no control characters",
        ko: "메모는 제어 문자 없이 1~{limit}자로 입력하세요",
    }

    too_many_notes(limit) {
        en: "an incident can have at most {limit} notes",
        ko: "메모는 인시던트당 {limit}개까지 남길 수 있습니다",
    }

    too_many_ignored_exceptions(limit) {
        en: "a tenant can ignore at most {limit} exceptions; reopen one first",
        ko: "예외는 {limit}개까지 무시할 수 있습니다. 먼저 하나를 다시 여세요",
    }

    file_read_only() {
        en: "an incident file is read-only",
        ko: "장애 파일은 읽기 전용입니다",
    }

    file_timed_out() {
        en: "the incident cannot be saved: the query timed out; choose a shorter range, or raise collector.query.timeout",
        ko: "시간이 너무 오래 걸려 저장하지 못했습니다. 구간을 줄이거나 collector.query.timeout을 늘리세요",
    }

    file_needs_memory() {
        en: "the incident cannot be saved: it needs too much memory; choose a shorter range, or raise collector.query.memory",
        ko: "메모리가 부족해 저장하지 못했습니다. 구간을 줄이거나 collector.query.memory를 늘리세요",
    }

    file_has_too_many_secrets() {
        en: "the incident cannot be saved: it has too many different secrets to mask; choose a shorter range",
        ko: "마스킹할 비밀 값이 너무 많아 저장하지 못했습니다. 구간을 줄이세요",
    }

    file_too_large() {
        en: "the incident cannot be saved: it would be too large to open; choose a shorter range",
        ko: "파일이 너무 커서 저장하지 못했습니다. 구간을 줄이세요",
    }

    too_many_masked_fields(limit) {
        en: "at most {limit} fields can be masked",
        ko: "필드는 {limit}개까지 마스킹할 수 있습니다",
    }

    file_while_replaying() {
        en: "the incident cannot be saved: the collector is still replaying its log; try again soon",
        ko: "컬렉터가 아직 WAL을 복구하는 중이라 저장하지 못했습니다. 잠시 후 다시 시도하세요",
    }

    file_data_damaged() {
        en: "the incident cannot be saved: stored data in this range is damaged; run `outrigger data check`",
        ko: "이 구간의 저장된 데이터가 손상되어 저장하지 못했습니다. outrigger data check로 확인하세요",
    }
}
