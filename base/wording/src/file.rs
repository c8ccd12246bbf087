//! Errors in a YAML file, and their places.

catalogue! {
    subject: "file";

    unknown_key(key, allowed) {
        en: "unknown key {key:?}; allowed: {allowed}",
        ko: "알 수 없는 키입니다: {key:?}. 사용 가능: {allowed}",
    }

    repeated_key(key) {
        en: "the key {key:?} appears twice",
        ko: "{key:?} 키가 중복되었습니다",
    }

    missing_key(key) {
        en: "`{key}` is missing",
        ko: "{key} 항목이 필요합니다",
    }

    expected_string() {
        en: "expected a string; quote it if it begins with { or [",
        ko: "문자열이 필요합니다. { 또는 [로 시작하는 값은 따옴표로 묶으세요",
    }

    expected_list() {
        en: "expected a list",
        ko: "목록이 필요합니다",
    }

    expected_mapping() {
        en: "expected a mapping of keys to values",
        ko: "키와 값의 매핑이 필요합니다",
    }

    undefined_alias() {
        en: "this alias refers to an undefined or incomplete anchor",
        ko: "이 별칭이 가리키는 앵커가 없거나 완전하지 않습니다",
    }

    too_large(limit) {
        en: "the file is larger than {limit} bytes",
        ko: "파일은 {limit}바이트 이하여야 합니다",
    }

    invalid_yaml(cause) {
        en: "invalid YAML: {cause}",
        ko: "YAML 문법 오류입니다({cause})",
    }

    too_deep() {
        en: "the file is nested too deeply or has too many values",
        ko: "파일의 중첩이 너무 깊거나 값이 너무 많습니다",
    }

    with_unusual_character(name, code_point; error) {
        en: "{error}; here is {name} (U+{code_point}), so type an ordinary one",
        ko: "{error}. 이 위치에 특수 문자(U+{code_point})가 있습니다. 일반 문자로 바꾸세요",
    }

    at_position(line, column; error) {
        en: "line {line}, column {column}: {error}",
        ko: "{line}행 {column}열: {error}",
    }

    in_file(place; error) {
        en: "{place}: {error}",
        ko: "{place}: {error}",
    }

    more_errors(count) {
        en: "{count} more errors",
        ko: "그 밖의 오류 {count}개",
    }
}
