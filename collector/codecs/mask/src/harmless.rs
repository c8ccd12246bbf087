//! Values that cannot be secrets, although their keys are among those of a preset. In doubt a value is not harmless.

use crate::numbers::{UUID_BYTES, is_uuid};
use crate::pairs::{Pair, ends_with_word};
use crate::slices::{head, run_end, tail};
use crate::values::{SCHEMES, begins_pair};
use memchr::memmem;

/// What programs write to say whether there is a secret.
pub(crate) const FLAGS: [&str; 8] = ["true", "false", "yes", "no", "null", "nil", "none", "undefined"];

/// What dpkg and PAM write after a name and a colon, as in `python3-jwt:all` and `passwd:chauthtok`.
const QUALIFIERS: [&str; 5] = ["all", "amd64", "arm64", "i386", "chauthtok):"];

/// Words that begin the reason of an error, and that no one would choose as a password.
pub(crate) const REASONS: [&str; 37] = [
    "already",
    "bad",
    "broken",
    "canceled",
    "cancelled",
    "cannot",
    "could",
    "denied",
    "does",
    "empty",
    "eof",
    "error",
    "exceeded",
    "expired",
    "failed",
    "forbidden",
    "i/o",
    "illegal",
    "incorrect",
    "insufficient",
    "invalid",
    "is",
    "malformed",
    "mismatch",
    "missing",
    "must",
    "not",
    "refused",
    "required",
    "revoked",
    "timed",
    "timeout",
    "too",
    "unable",
    "unauthorized",
    "unexpected",
    "unknown",
];

/// Words that begin a reason too, but that a passphrase might begin with.
const SUBJECTS: [&str; 21] = [
    "connect",
    "connection",
    "context",
    "deadline",
    "dial",
    "file",
    "get",
    "internal",
    "network",
    "open",
    "operation",
    "permission",
    "post",
    "read",
    "request",
    "resource",
    "rpc",
    "secrets",
    "signature",
    "status",
    "the",
];

/// One of these is in a sentence that introduces an error.
const FAILURES: [&str; 8] = ["fail", "error", "cannot", "can't", "could not", "couldn't", "unable", "invalid"];
/// How far before the key it may be.
const SENTENCE_BYTES: usize = 96;

/// The folders in the root of a Unix system.
const TOP_FOLDERS: [&str; 13] =
    ["Users", "app", "data", "etc", "home", "media", "mnt", "opt", "root", "srv", "tmp", "usr", "var"];

/// Keys whose values people choose, so that any word may be one.
const CHOSEN: [&str; 14] = [
    "password",
    "passwords",
    "password1",
    "password2",
    "confirm",
    "confirmation",
    "passwd",
    "passphrase",
    "passcode",
    "pwd",
    "pass",
    "pw",
    "secret",
    "credentials",
];

/// Attributes of OpenTelemetry's conventions and of common libraries that only look like the child of a masked field.
const CONVENTIONAL_KEYS: [&str; 7] = [
    "user_agent",
    "user_agent.original",
    "gen_ai.token.type",
    "aws.secretsmanager.secret.arn",
    "k8s.secret.name",
    "aspnetcore.authorization.",
    "spring.security.authorization.",
];

/// After the name of a secret, these words say something about it.
const DESCRIBING_WORDS: [&str; 17] = [
    "consent",
    "count",
    "expiration",
    "expires",
    "expiry",
    "kind",
    "length",
    "limit",
    "name",
    "policy",
    "rate",
    "size",
    "status",
    "total",
    "ttl",
    "type",
    "usage",
];

/// After the name of a secret, these words name the secret itself.
const CONTENT_WORDS: [&str; 12] =
    ["key", "data", "value", "raw", "plain", "text", "hash", "old", "new", "current", "pass", "code"];

/// The ends of the names of files and hosts.
const NAME_ENDINGS: [&str; 30] = [
    "c", "cc", "conf", "cpp", "cs", "csv", "go", "h", "html", "java", "js", "json", "kt", "log", "php", "py", "rb",
    "rs", "sh", "ts", "txt", "xml", "yaml", "yml", "com", "io", "kr", "local", "net", "svc",
];

/// The longest word that is taken for English. Generated tokens are longer, or have digits or capitals.
const WORD_BYTES_MAX: usize = 12;
/// The longest word in the name of a Kubernetes object that is not taken for a key.
const NAME_WORD_BYTES_MAX: usize = 19;

/// Where a value stands.
#[derive(Clone, Copy)]
pub(crate) enum ValueContext<'t> {
    /// In an attribute or in JSON.
    Field,
    /// In a label or an attribute of a metric.
    Label,
    /// In a text, at this offset, after the separator of this pair.
    Text { text: &'t [u8], pair: &'t Pair, start: usize },
}

/// Judges the value of a key. `path` ends with the key.
pub(crate) fn is_harmless(path: &[u8], value: &[u8], location: ValueContext<'_>) -> bool {
    is_one_of(value, &FLAGS)
        || is_working_directory(path, value)
        || match location {
            ValueContext::Field => false,
            ValueContext::Label => (path == b"secret" && is_object_name(value)) || ends_with_describing_word(path),
            ValueContext::Text { text, pair, start } => {
                let is_qualifier = text.get(pair.key.end..start) == Some(b":") && is_one_of(value, &QUALIFIERS);
                is_qualifier || matches!(value, [sign] if sign.is_ascii_punctuation()) || is_reason(text, pair, start)
            }
        }
}

/// True for a key such as `gen_ai.token.type`, which only looks like the child of a secret.
pub(crate) fn is_conventional_key(path: &[u8]) -> bool {
    CONVENTIONAL_KEYS.iter().any(|key| {
        let has_length = if key.ends_with('.') { path.len() > key.len() } else { path.len() == key.len() };
        has_length && path.iter().zip(key.bytes()).all(|(left, right)| is_same_key_byte(left, right))
    })
}

/// Compares two bytes of keys.
///
/// Loki's clients write each dot as `_`.
fn is_same_key_byte(left: &u8, right: u8) -> bool {
    *left == right || b"._".contains(left) && b"._".contains(&right)
}

/// True for a name of Loki's that is more likely one name than the child of a secret, as `token_kind` and `token_source="header"`
/// are. `path` has dots in place of its underscores.
pub(crate) fn is_one_name(path: &[u8], value: &[u8]) -> bool {
    let mut later_words = path.split(|byte| *byte == b'.').skip(1);
    if later_words.clone().any(|word| is_one_of(word, &DESCRIBING_WORDS)) {
        return true;
    }
    let is_word = value.len() <= WORD_BYTES_MAX && value.iter().all(u8::is_ascii_alphabetic);
    let is_number = value.len() <= WORD_BYTES_MAX && value.iter().all(|byte| byte.is_ascii_digit() || *byte == b'.');
    let is_plain = is_word || is_number || is_object_name(value) || value == b"/";
    is_plain && !later_words.any(|word| is_one_of(word, &CONTENT_WORDS))
}

/// True for `secret.yaml`, `secret.example.com` and `secret.ResetService`.
pub(crate) fn is_file_host_or_class(word: &[u8]) -> bool {
    let Some(dot) = memchr::memrchr(b'.', word) else { return false };
    let end = tail(word, dot + 1);
    end.first().is_none_or(u8::is_ascii_uppercase) || is_one_of(end, &NAME_ENDINGS)
}

/// True for `token.type`. Masking such a label would merge its series.
fn ends_with_describing_word(path: &[u8]) -> bool {
    path.rsplit(|byte| *byte == b'.').next().is_some_and(|word| is_one_of(word, &DESCRIBING_WORDS))
}

pub(crate) fn is_one_of(word: &[u8], words: &[&str]) -> bool {
    words.iter().any(|known| word.eq_ignore_ascii_case(known.as_bytes()))
}

/// True for the variables of a shell, as sudo logs them. ODBC has `PWD` too, but its value is no path.
fn is_working_directory(path: &[u8], value: &[u8]) -> bool {
    let key = path.rsplit(|byte| *byte == b'.').next().unwrap_or(path);
    let top = value.strip_prefix(b"/").and_then(|rest| rest.split(|byte| *byte == b'/').next());
    matches!(key, b"PWD" | b"OLDPWD") && (value == b"/" || top.is_some_and(|top| is_one_of(top, &TOP_FOLDERS)))
}

/// True for a name such as `shop-tls`. kube-state-metrics and cert-manager name a Secret in the label `secret`.
fn is_object_name(value: &[u8]) -> bool {
    value.first().is_some_and(u8::is_ascii_lowercase)
        && value.iter().any(|byte| b"-./".contains(byte))
        && value.split(|byte| b"-./".contains(byte)).all(is_name_word)
        && !value.windows(UUID_BYTES).any(is_uuid)
}

/// Whether a word is short and has only lower-case letters and digits.
fn is_name_word(word: &[u8]) -> bool {
    (1..=NAME_WORD_BYTES_MAX).contains(&word.len())
        && word.iter().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit())
}

/// True for what follows the colon in `failed to refresh token: context deadline exceeded` or `POST /oauth/token: 503`.
fn is_reason(text: &[u8], pair: &Pair, start: usize) -> bool {
    // JSON and quoted values have more between key and value.
    if text.get(pair.key.end..start) != Some(b": ") {
        return false;
    }
    let before = head(text, pair.key.start);
    let key = text.get(pair.key.clone()).unwrap_or_default();
    let end = run_end(text, start, |byte| !byte.is_ascii_whitespace() && !b",;)\"".contains(&byte));
    let word = text.get(start..end).unwrap_or_default();
    let has_more =
        matches!(tail(text, end), [b' ', next, ..] if !next.is_ascii_whitespace()) && !begins_pair(text, end + 1);
    let is_in_sentence = matches!(before, [.., last, b' '] if last.is_ascii_alphabetic());
    if let [b'1'..=b'5', b'0'..=b'9', b'0'..=b'9'] = word {
        return before.ends_with(b"/") || has_more && tail(text, end + 1).first().is_some_and(u8::is_ascii_uppercase);
    }
    // Go joins the causes of an error with colons, as in `oauth2: cannot fetch token`.
    let is_cause = word.strip_suffix(b":").is_some_and(|name| {
        name.len() <= WORD_BYTES_MAX && name.iter().all(|byte| byte.is_ascii_lowercase() || b"/.23509".contains(byte))
    });
    let is_english = (1..=WORD_BYTES_MAX).contains(&word.len())
        && word.iter().all(u8::is_ascii_lowercase)
        && !is_one_of(word, &SCHEMES);
    let is_generated = key.is_ascii() && !CHOSEN.iter().any(|chosen| ends_with_word(key, chosen));
    let sentence = tail(before, before.len().saturating_sub(SENTENCE_BYTES)).to_ascii_lowercase();
    let is_in_error = is_in_sentence && FAILURES.iter().any(|word| memmem::find(&sentence, word.as_bytes()).is_some());
    let first = word.strip_suffix(b":").unwrap_or(word);
    is_one_of(first, &REASONS) && (has_more || is_in_sentence)
        || has_more && is_one_of(first, &SUBJECTS) && (is_generated || is_in_error || before.ends_with(b"/"))
        || has_more && is_in_error && (is_cause || is_english) && is_generated
        || has_more && is_in_error && is_cause && ends_with_word(key, "credentials")
}
