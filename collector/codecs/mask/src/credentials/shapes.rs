//! What a value looks like: a stand-in, a message, a name, or a secret.

use crate::harmless::{FLAGS, REASONS, is_one_of};
use crate::numbers::{UUID_BYTES, is_uuid};
use crate::pairs::{ends_with_word, is_quote};
use crate::slices::{head, run_end, run_start, tail};
use crate::values::begins_pair;

/// What programs write in place of a secret, or about its state. [`FLAGS`] and [`REASONS`] are such words too.
const STAND_INS: [&str; 60] = [
    "absent",
    "accepted",
    "allow",
    "allowed",
    "anonymous",
    "bcrypt",
    "blank",
    "bool",
    "bytes",
    "changed",
    "checked",
    "configured",
    "correct",
    "created",
    "deleted",
    "deny",
    "disabled",
    "done",
    "enabled",
    "encrypted",
    "failure",
    "filtered",
    "found",
    "granted",
    "hashed",
    "hidden",
    "loaded",
    "masked",
    "match",
    "n/a",
    "nan",
    "not_set",
    "notset",
    "off",
    "ok",
    "omitted",
    "on",
    "optional",
    "passed",
    "pending",
    "present",
    "protected",
    "provided",
    "redacted",
    "rejected",
    "removed",
    "reset",
    "sanitized",
    "scrubbed",
    "set",
    "skipped",
    "str",
    "string",
    "strong",
    "success",
    "unchanged",
    "unset",
    "updated",
    "valid",
    "weak",
];
/// A text with one of these words is about a password, as in `size must be at least 8`.
const MESSAGE_WORDS: [&str; 16] = [
    "must",
    "should",
    "required",
    "invalid",
    "cannot",
    "can't",
    "blank",
    "missing",
    "incorrect",
    "characters",
    "expired",
    "failed",
    "enter",
    "not",
    "too",
    "please",
];
/// The types that languages print around a value. Any other name before a bracket is a call or an object.
const WRAPPERS: [&str; 8] = ["", "Some", "Optional", "Just", "Secret", "SecretStr", "String", "[]string"];
/// A value that begins with one of these says where the secret is kept.
const REFERENCES: [&str; 10] = ["${", "$(", "{{", "%(", "#{", "arn:", "file:", "env:", "vault:", "secretsmanager:"];
/// Fewer digits are a count or a status.
const PIN_DIGITS_MIN: usize = 4;
/// No word of a name is this long and has digits or inner capitals.
const GENERATED_BYTES_MIN: usize = 16;

/// The text in `Some("a")` and the first item of `["a", "b"]`. `None` for an object or for code, such as `getenv("A")`.
pub(super) fn content(value: &[u8]) -> Option<&[u8]> {
    let value = value.trim_ascii();
    let name_start = if value.starts_with(b"[]") { 2 } else { usize::from(value.starts_with(b"&")) };
    let name_end = run_end(value, name_start, |byte| byte.is_ascii_alphanumeric() || b"_.".contains(&byte));
    let name = head(value, name_end);
    let inner = match tail(value, name_end).trim_ascii_start() {
        [b'(', inner @ .., b')'] | [b'[', inner @ .., b']'] | [b'{', inner @ .., b'}'] => inner.trim_ascii(),
        _ => return Some(value),
    };
    if !WRAPPERS.iter().any(|wrapper| name == wrapper.as_bytes()) {
        // No function is spelled like `Tr0ub4dor(3)`.
        let has_inner_digit = name.windows(2).any(|pair| matches!(pair, [b'0'..=b'9', b'a'..=b'z']));
        return (has_inner_digit && name.first().is_some_and(u8::is_ascii_uppercase)).then_some(value);
    }
    match inner {
        [quote, rest @ ..] if is_quote(*quote) => {
            let end = memchr::memchr(*quote, rest).unwrap_or(rest.len());
            let is_key = tail(rest, end + 1).trim_ascii_start().first().is_some_and(|next| b":=".contains(next));
            (!is_key).then_some(head(rest, end))
        }
        // A placeholder, as in `{password}` and `[PASSWORD]`.
        _ if name.is_empty() && inner.iter().all(|byte| byte.is_ascii_alphabetic() || b"_.!".contains(byte)) => None,
        [b'{' | b'[', ..] => None,
        // Go prints a header as `[sid=a]`.
        _ if value.starts_with(b"[") => Some(inner),
        _ => (!inner.contains(&b':') && !begins_pair(inner, 0)).then_some(inner),
    }
}

/// True for what stands in place of a secret: `null`, `***`, `<redacted>`, `$1`, `${DB_PASSWORD}`, a small number, a path or a URL.
pub(super) fn is_stand_in(value: &[u8]) -> bool {
    let start = run_end(value, 0, |byte| b"[(<{*_-".contains(&byte));
    let end = run_start(value, value.len(), |byte| b"])>}*_-.!:".contains(&byte));
    let word = value.get(start..end).unwrap_or_default();
    let is_blanked = word.iter().all(|byte| byte.is_ascii_punctuation() || *byte == b' ')
        || (word.len() > 2 && word.iter().all(|byte| b"xX-".contains(byte)))
        || ["***", "•••", "[masked"].iter().any(|blank| memchr::memmem::find(value, blank.as_bytes()).is_some());
    is_blanked
        || [&FLAGS[..], &REASONS, &STAND_INS].iter().any(|words| is_one_of(word, words))
        || is_variable(value)
        || is_quantity(value)
        || is_location(value)
}

/// True for `<password>`, `$PASSWORD`, `%s`, and the parameters of SQL.
fn is_variable(value: &[u8]) -> bool {
    let is_name = |name: &[u8]| name.iter().all(|byte| byte.is_ascii_alphabetic() || b"_- ".contains(byte));
    let is_number = |digits: &[u8]| digits.len() < PIN_DIGITS_MIN && digits.iter().all(u8::is_ascii_digit);
    match value {
        [b'%', b's' | b'v' | b'q'] => true,
        [b'<', name @ .., b'>'] | [b'{', name @ .., b'}'] | [b'%', name @ .., b'%'] => is_name(name),
        [b'@', b'p' | b'P', digits @ ..] if is_number(digits) => true,
        [b'$' | b':' | b'@' | b'?', name @ ..] if is_number(name) || (is_name(name) && names_secret(name)) => true,
        _ => REFERENCES.iter().any(|start| value.starts_with(start.as_bytes())),
    }
}

/// True for the name of a variable that holds a secret, such as `db_password`, and false for a password such as `$ecret`.
pub(super) fn names_secret(name: &[u8]) -> bool {
    ["password", "passwd", "pass", "pwd", "pw", "secret", "token", "key"].iter().any(|end| ends_with_word(name, end))
}

/// True for `3`, `0.25`, `12ms`, `3/5`, a version, a date, a time and an IP address.
fn is_quantity(value: &[u8]) -> bool {
    let end = run_end(value, 0, |byte| byte.is_ascii_digit() || b".:/-".contains(&byte));
    let number = head(value, end);
    let is_long_group = |group: &&[u8]| group.len() >= PIN_DIGITS_MIN && group.iter().all(u8::is_ascii_digit);
    match tail(value, end) {
        // A PIN or a phone number, such as `1234-5678`.
        [] if number.split(|byte| *byte == b'-').filter(is_long_group).count() > 1 => false,
        [] => number.len() < PIN_DIGITS_MIN || !number.iter().all(u8::is_ascii_digit),
        [b'T' | b' ', time @ ..] if matches!(number, [_, _, _, _, b'-', _, _, b'-', _, _]) => {
            time.iter().all(|byte| byte.is_ascii_digit() || b":.+-Z".contains(byte))
        }
        unit => end > 0 && is_one_of(unit, &["ns", "us", "µs", "ms", "s", "m", "h", "d", "%"]),
    }
}

/// True for the path of a file, and for a URL.
fn is_location(value: &[u8]) -> bool {
    let is_rooted = value.starts_with(b"/") || value.starts_with(b"./") || value.starts_with(b"~/");
    let is_path = is_rooted && value.iter().all(|byte| !byte.is_ascii_uppercase() && !b"+=".contains(byte));
    is_path || value.starts_with(b"http://") || value.starts_with(b"https://")
}

/// True for an outcome or a mode, such as `approved`, `not_required`, `AlwaysAllow` and `Node,RBAC`.
pub(super) fn is_state(value: &[u8]) -> bool {
    const ENDINGS: [&str; 7] = ["ed", "ing", "ful", "able", "ory", "ial", "ary"];
    let is_separator = |byte: &u8| b"_-,".contains(byte);
    let has_only_words = value.iter().all(|byte| byte.is_ascii_alphabetic() || is_separator(byte));
    let has_inner_capital = value.iter().skip(1).any(u8::is_ascii_uppercase);
    let has_several = value.iter().any(is_separator) || has_inner_capital;
    let has_ending = ENDINGS.iter().any(|end| ends_with_word(value, end));
    has_only_words && !is_generated(value) && (has_several || has_ending)
}

/// True for `must not be empty`, `too_short` and `8자 이상이어야 합니다`. A passphrase has spaces too.
pub(super) fn is_message(value: &[u8]) -> bool {
    let sentence = value.strip_suffix(b".").unwrap_or(value);
    let is_code = value.iter().all(|byte| byte.is_ascii_alphabetic() || *byte == b'_');
    let separator = if is_code { b'_' } else { b' ' };
    let mut words = sentence.split(|byte| *byte == separator);
    let begins_reason = words.clone().next().is_some_and(|first| is_one_of(first, &REASONS));
    let is_korean = ["니다", "세요", "없음", "불일치", "오류", "실패"].iter().any(|end| ends_with_word(sentence, end));
    is_korean || (value.contains(&separator) && (begins_reason || words.any(|word| is_one_of(word, &MESSAGE_WORDS))))
}

/// True for a word that no sentence has, such as `hunter2`, `p@ss!` or `482913`.
pub(super) fn is_password_like(value: &[u8]) -> bool {
    const BYTES_MIN: usize = 6;
    let word = head(value, run_start(value, value.len(), |byte| b".!?".contains(&byte)));
    let has_sign = word.iter().any(|byte| byte.is_ascii_digit() || b"!@#$%^&*+".contains(byte));
    let after_at = word.rsplit(|byte| *byte == b'@').next().unwrap_or_default();
    let is_email = after_at.len() < word.len() && after_at.contains(&b'.');
    // `ORA-01017`, `x509:`, `S3Exception`, `user=42` and `prod/db1`.
    let is_code = word.contains(&b'-') && word.iter().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'-'));
    let is_cause = word.contains(&b':') || ends_with_word(word, "exception") || ends_with_word(word, "error");
    let is_path = word.contains(&b'/') && !word.iter().any(u8::is_ascii_uppercase);
    let is_other = is_email || is_code || is_cause || is_path || begins_pair(word, 0) || value.contains(&b' ');
    is_generated(value) && !is_cause || (value.len() >= BYTES_MIN && has_sign && !is_other)
}

/// True if a machine made it: a UUID, or a long run of letters with digits or many capitals. `0x…` is an address.
pub(super) fn is_generated(value: &[u8]) -> bool {
    if value.starts_with(b"0x") || value.contains(&b' ') {
        return false;
    }
    let mut runs = value.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'+');
    runs.any(is_random) || value.windows(UUID_BYTES).any(is_uuid)
}

fn is_random(run: &[u8]) -> bool {
    let capitals = run.iter().filter(|byte| byte.is_ascii_uppercase()).count();
    let is_mixed = capitals * 3 > run.len() && run.iter().any(u8::is_ascii_lowercase);
    run.len() >= GENERATED_BYTES_MIN && (is_mixed || has_digit_and_letter(run))
}

pub(super) fn has_digit_and_letter(value: &[u8]) -> bool {
    value.iter().any(u8::is_ascii_digit) && value.iter().any(u8::is_ascii_alphabetic)
}

/// True for at most this many letters.
pub(super) fn is_word(value: &[u8], bytes_max: usize) -> bool {
    value.len() <= bytes_max && value.iter().all(u8::is_ascii_alphabetic)
}

/// True for a name such as `shop/tls-2`. Exporters label series with the names of all Secrets, so there any valid name counts.
pub(super) fn is_kubernetes_name(value: &[u8], is_label: bool) -> bool {
    const HASH_BYTES_MIN: usize = 24;
    let is_separator = |byte: &u8| b"-./_".contains(byte);
    let is_valid = value.iter().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || is_separator(byte));
    let first = value.split(is_separator).next().unwrap_or_default();
    if is_label {
        return is_valid && first.len() < HASH_BYTES_MIN;
    }
    let digits = first.iter().filter(|byte| byte.is_ascii_digit()).count();
    let is_named = value.iter().all(|byte| byte.is_ascii_alphanumeric() || is_separator(byte)) && !is_generated(value);
    (is_valid || is_named) && first.len() < value.len() && digits <= 1
}
