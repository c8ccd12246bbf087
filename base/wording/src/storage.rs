//! Errors about saved entries, and notes on missing data.

catalogue! {
    subject: "storage";

    shared_storage_unavailable() {
        en: "the shared storage is not responding, so the change may not have been saved; try again",
        ko: "공유 저장소가 응답하지 않아 변경 사항이 저장되지 않았을 수 있습니다. 다시 시도하세요",
    }

    shared_entries_unreadable() {
        en: "cannot read the shared entries; check that all collectors run the same version",
        ko: "공유 항목을 읽을 수 없습니다. 모든 컬렉터의 버전이 같은지 확인하세요",
    }

    bucket_file_malformed(file) {
        en: "the bucket has malformed {file}",
        ko: "버킷에 있는 {file} 데이터가 손상되었습니다",
    }

    samples_replaying() {
        en: "the newest samples are still being replayed after a restart, and may be missing",
        ko: "재시작 후 복구 중이라 최신 샘플이 누락되었을 수 있습니다",
    }

    invalid_line(parameter, limit) {
        en: "{parameter} must be one line of 1 to {limit} characters",
        ko: "{parameter} 값은 1~{limit}자의 한 줄이어야 합니다",
    }

    too_many_changes() {
        en: "too many changes are waiting for the disk; try again",
        ko: "디스크에 기록할 변경이 너무 많습니다. 다시 시도하세요",
    }

    collector_data(collector) {
        en: "data from collector {collector}",
        ko: "컬렉터 {collector}의 데이터",
    }

    collector_data_since(collector, since) {
        en: "data from collector {collector} since {since}",
        ko: "컬렉터 {collector}의 {since} 이후 데이터",
    }

    both(; first, second) {
        en: "{first} and {second}",
        ko: "{first}와 {second}",
    }

    may_be_missing(; data) {
        en: "{data} may be missing",
        ko: "{data}가 빠져 있을 수 있습니다",
    }

    with_gap(; message, gap) {
        en: "{message}; {gap}",
        ko: "{message}. {gap}",
    }

    file_unreadable(file, reason) {
        en: "the file `{file}` in the data directory cannot be read: {reason}. Restore it from a backup or remove it, then restart the collector",
        ko: "데이터 디렉터리의 {file} 파일을 읽을 수 없습니다({reason}). 백업에서 복원하거나 삭제한 뒤 컬렉터를 다시 시작하세요",
    }
}
