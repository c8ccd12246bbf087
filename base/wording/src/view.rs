//! Errors about saved views.

catalogue! {
    subject: "view";

    exists(name) {
        en: "a view named {name:?} already exists; choose another name, or replace that view",
        ko: "{name:?} 보기가 이미 있습니다. 다른 이름을 쓰거나 기존 보기를 덮어쓰세요",
    }

    not_found(name) {
        en: "there is no view named {name:?}; it may have been renamed or deleted",
        ko: "{name:?} 보기가 없습니다. 누군가 이름을 바꾸거나 삭제했을 수 있습니다",
    }

    invalid_name(limit) {
        en: "a name must have 1 to {limit} characters and no control characters",
        ko: "이름은 1~{limit}자이며 제어 문자를 쓸 수 없습니다",
    }

    too_many(limit) {
        en: "a tenant can have at most {limit} saved views; delete one first",
        ko: "보기는 {limit}개까지 저장할 수 있습니다. 먼저 하나를 삭제하세요",
    }

    invalid_path(prefix, limit) {
        en: "a view must be a web UI path that begins with {prefix}, as in /ui/logs?q=level:error&since=1h, percent-encoded and at most {limit} bytes long",
        ko: "보기는 /ui/logs?q=level:error&since=1h처럼 {prefix}로 시작하는 웹 UI 경로여야 하며, 퍼센트 인코딩한 길이가 {limit}바이트 이하여야 합니다",
    }
}
