//! Why a step of an ingestion rule failed on a record.

catalogue! {
    subject: "step";

    missing_field(field) {
        en: "the record has no field {field}",
        ko: "레코드에 {field} 필드가 없습니다",
    }

    no_match(field) {
        en: "the pattern does not match {field}",
        ko: "패턴이 {field} 필드와 일치하지 않습니다",
    }

    not_json(field) {
        en: "{field} is not a JSON object",
        ko: "{field} 필드가 JSON 객체가 아닙니다",
    }

    not_a_number(field) {
        en: "{field} is not a number",
        ko: "{field} 필드가 숫자가 아닙니다",
    }

    not_logfmt(field) {
        en: "{field} is not logfmt",
        ko: "{field} 필드가 logfmt 형식이 아닙니다",
    }

    other_time_format(format) {
        en: "the time does not have the format {format}",
        ko: "시간이 {format} 형식과 맞지 않습니다",
    }

    unknown_time_format() {
        en: "the time has an unknown format; name it with `format`",
        ko: "시간 형식을 알 수 없습니다. format으로 지정하세요",
    }

    future_time() {
        en: "the time is in the future; check `zone` and `format`",
        ko: "시간이 미래입니다. zone과 format을 확인하세요",
    }

    expired_time() {
        en: "the time is older than the retention period; check `format`",
        ko: "보존 기간이 지난 시간입니다. format을 확인하세요",
    }

    unknown_level() {
        en: "the level is unknown; add it to `map`",
        ko: "알 수 없는 레벨입니다. map에 추가하세요",
    }

    invalid_id() {
        en: "the id is not 16 or 32 hexadecimal digits",
        ko: "ID가 16자리 또는 32자리 16진수가 아닙니다",
    }

    record_too_large() {
        en: "the record would be too large, or have too many attributes",
        ko: "레코드가 너무 커지거나 속성이 너무 많아집니다",
    }

    too_many_secrets() {
        en: "the record has too many secrets to follow them into its new fields",
        ko: "레코드에 민감 정보가 너무 많아 새 필드에서 마스킹할 수 없습니다",
    }

    stopped() {
        en: "time or memory has run out",
        ko: "처리 시간이나 메모리가 부족합니다",
    }

    in_rule(rule; error) {
        en: "{rule}: {error}",
        ko: "{rule}: {error}",
    }
}
