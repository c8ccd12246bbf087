//! The preset that is on by default: keys and patterns that leave no doubt.
//!
//! Masking cannot be undone, and no operator has chosen this preset. So it is the opposite of [`harmless`](super::harmless): in doubt
//! a value stays. A key alone is not enough; its value must also look like a credential of that kind.
//!
//! Always true:
//! - only the last key of a path counts, so `secret.name` and the members of a map `authorization` stay;
//! - a new key or pattern needs a literal in [`suspects`](super::suspects).
//!
//! Start at [`CredentialKey::holds`].

mod sentence;
mod shapes;

use crate::harmless::{ValueContext, is_one_of};
use crate::pairs::ends_with_word;
use crate::slices::{head, run_start, tail};
use crate::values::{SCHEMES, begins_pair};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use sentence::Evidence;
use shapes::{
    content, has_digit_and_letter, is_generated, is_kubernetes_name, is_message, is_password_like, is_stand_in,
    is_state, is_word, names_secret,
};
use std::ops::Range;

/// A regular expression, and a further test of the secret that it found.
pub(crate) type ReadyPattern = (&'static str, fn(&[u8]) -> bool);

pub(crate) const FIELDS: &[&str] = &[
    "authorization",
    "authorization_header",
    "proxy_authorization",
    "http_authorization",
    "*header_authorization",
    "*headers_authorization",
    "x_*authorization",
    "*cookie",
    "*cookies",
    "*header.cookie.*",
    "*headers.cookie.*",
    "*cookies.*",
    "*password",
    "*password1",
    "*password2",
    "*password_confirm",
    "*password_confirmation",
    "*passwd",
    "*passphrase",
    "*pwd",
    "*db_pass",
    "*smtp_pass",
    "*redis_pass",
    "*admin_pass",
    "*default_pass",
    "requirepass",
    "masterauth",
    "*비밀번호",
    "*패스워드",
    "*secret",
    "*secret_key",
    "*secret_key_base",
    "*secret_key_fallbacks",
    "*secret_access_key",
    "*shared_access_key",
    "*private_key",
    "*api_key",
    "*apim_subscription_key",
    "*token",
];

/// No search for one of these reads far beyond its match, so they need no limit of matches.
pub(crate) const PATTERNS: &[ReadyPattern] = &[
    (r#"(?-u)://[^\s:/?#"\[]*:(?<secret>[^\s/"]+)@[\w\[%]"#, is_no_port),
    // The passwords of databases are often base64, with a slash that is not escaped.
    (
        r#"(?-u)(?:postgres(?:ql)?|mysql|mariadb|rediss?|amqps?|mongodb)(?:\+\w+)?://[\w.-]*:(?<secret>\d*[A-Za-z+][\w+/=]*)@\w"#,
        always,
    ),
    (r#"(?-u)\w:(?<secret>[^\s:"]+)@(?:tcp|unix)\("#, always),
    (r#"(?-u)jdbc:oracle:\w+:\w+/(?<secret>[^\s@"]+)@"#, always),
    (r"(?i-u)\b(?:with|encrypted|login|(?:user|role) \w+) password '(?<secret>(?:[^'\n]|'')+)'", always),
    (r"(?i-u)['`\w] identified (?:with \w+ )?by '(?<secret>(?:[^'\n]|'')+)'", always),
    (r#"(?im-u)^(?:requirepass|masterauth) "?(?<secret>[^\s"]+)"?\r?$"#, always),
    (r#"(?i-u)\bconfig set (?:requirepass|masterauth) "?(?<secret>[^\s"]+)"#, always),
    // Objects as Python and Java print them.
    (r"(?-u)<Authorization (?:Token|Bearer|Basic|Digest) (?<secret>[^<>\n]+)>", always),
    (r#"(?-u)Cookie[({\[](?:version=\d, )?name='?[\w.-]+'?, value='?(?<secret>[^\s'",)}\]]+)"#, always),
    (r"(?-u)<Cookie [\w.-]+=(?<secret>[^\s<>]+) for ", always),
    (r"(?-u)\bBearer[ +](?<secret>[\w.~+/-]{7,}[\w~+/-]=*)", is_bearer_token),
    (r"(?i-u)\bbearer[ +](?<secret>[\w.~+/-]{15,}[\w~+/-]=*)", is_generated),
    (r"(?-u)\bBasic (?<secret>[A-Za-z0-9+/]{8,}=*)", is_user_and_password),
    (r"(?-u)eyJ[\w-]{5,}\.eyJ[\w-]{7,}\.[\w-]*", always),
    (
        concat!(
            r"(?-u)\b(?:AKIA[A-Z0-9]{16}\b",
            r"|(?:gh[pousr]_|npm_|hf_|dop_v1_|shp(?:at|ca|pa|ss)_)[A-Za-z0-9]{20,}",
            r"|(?:[sr]k_live_|[sr]k_test_|whsec_)[A-Za-z0-9]{16,}",
            r"|(?:github_pat_|glpat-|GOCSPX-|pypi-AgE|dckr_pat_)[\w-]{20,}",
            r"|AIza[\w-]{35,}|otr_[\w-]{40,}",
            r"|(?:xox[abeprs]|xapp)-\d[\w-]{10,}",
            r"|SG\.[\w-]{22}\.[\w-]{43})",
        ),
        always,
    ),
    (r"(?-u)\bASIA[A-Z2-7]{16}\b", has_digit_and_letter),
    // Names may begin like these, as `sk-payment-gateway` does.
    (r"(?-u)(?:^|[^\w-])(?<secret>(?:sk-|glsa_|ya29\.|hv[sb]\.)[\w-]{20,})", is_generated),
    (r"(?-u)AccountKey=(?<secret>[A-Za-z0-9+/]{64,}=*)", always),
    (r"(?-u)/bot(?<secret>\d{6,12}:[\w-]{30,})", always),
    (
        concat!(
            r"(?-u)(?:hooks\.slack\.com/(?:services|workflows|triggers)/|discord(?:app)?\.com/api(?:/v\d+)?/webhooks/\d+/",
            r"|office\.com/webhookb2/)(?<secret>[\w/@%-]{20,})",
        ),
        always,
    ),
    // A message may quote the first line alone. A block that a logger has cut off is masked to the end of the text.
    (
        concat!(
            r"(?s-u)-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(?:\s|\\+[nr]|#012)*",
            r"(?:Proc-Type:|Version:|Comment:|M[A-Z]|[A-Za-z0-9+/]{16}).*?(?:-----END [A-Z0-9 ]*-----|\z)",
        ),
        always,
    ),
];

/// After these words, `token` is a credential. It may also be a word of a model, a coin, a lock or a position in a list.
const TOKEN_OWNERS: [&str; 25] = [
    "access",
    "refresh",
    "id",
    "auth",
    "oauth",
    "api",
    "bearer",
    "session",
    "security",
    "private",
    "secret",
    "jwt",
    "bot",
    "admin",
    "root",
    "github",
    "gitlab",
    "slack",
    "vault",
    "consul",
    "npm",
    "registry",
    "csrf",
    "xsrf",
    "csrfmiddleware",
];
/// In `page.token` and `fencing token`, these words say that the token is no credential.
const POSITION_WORDS: [&str; 12] = [
    "page",
    "next",
    "prev",
    "continuation",
    "cursor",
    "resume",
    "sync",
    "idempotency",
    "request",
    "client",
    "lock",
    "fencing",
];
/// After these words, `secret` is a credential. After others it may be the name of a Secret of Kubernetes.
const SECRET_OWNERS: [&str; 12] =
    ["client", "api", "app", "jwt", "signing", "session", "shared", "consumer", "webhook", "hmac", "totp", "key"];
/// After these words, a key tells something about a password, as `has_password` and `failed_password` do.
const VERBS: [&str; 22] = [
    "has", "is", "no", "ask", "use", "using", "with", "need", "needs", "require", "requires", "show", "forgot",
    "reset", "change", "update", "check", "failed", "invalid", "wrong", "weak", "expired",
];

/// What a key says about its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CredentialKey {
    kind: Kind,
    /// The key may name something else, so a plain word is no credential.
    is_doubtful: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Authorization,
    /// Cookies with their names, or any other number or word.
    Cookie,
    /// A password, or a key that is always secret.
    Password,
    /// A token of a named kind, its state, or a count of tokens.
    Token,
    /// A password, or a shell's working directory.
    Pwd,
    /// A credential, or the type of a request to Kafka.
    ApiKey,
    /// A secret, or its name.
    Secret,
    /// A credential only if its value was generated.
    Generated,
}

impl CredentialKey {
    /// Classifies a path that ends with one of [`FIELDS`]. `None` if it names no credential, like `next_page_token`.
    pub(crate) fn from_path(path: &[u8]) -> Option<CredentialKey> {
        let words = words_of(path);
        let has_word = |wanted: &[&str]| words.iter().any(|word| is_one_of(word, wanted));
        let is_suffix = |word: &&&[u8]| {
            is_one_of(word, &["value", "values", "header", "base", "fallbacks", "confirm", "confirmation"])
        };
        let mut earlier = words.iter().rev().skip_while(is_suffix).copied();
        let last = earlier.next()?;
        let previous = earlier.next().unwrap_or_default();
        let follows = |owners: &[&str], word: &str| {
            is_one_of(if last.len() > word.len() { head(last, last.len() - word.len()) } else { previous }, owners)
        };
        let kind = if has_word(&["cookie", "cookies"]) && has_word(&["header", "headers", "req", "request"]) {
            Kind::Password
        } else if has_word(&["cookies"]) && !ends_with_word(last, "cookies") && !is_credential_word(last) {
            // A map of cookies also holds preferences.
            Kind::Generated
        } else if ends_with_word(last, "authorization") {
            Kind::Authorization
        } else if ends_with_word(last, "cookie") || ends_with_word(last, "cookies") {
            Kind::Cookie
        } else if ends_with_word(last, "token") && !follows(&TOKEN_OWNERS, "token") {
            let mut keys = path.rsplit(|byte| !byte.is_ascii_alphanumeric() && !b"_-".contains(byte));
            let is_alone = keys.any(|key| key.eq_ignore_ascii_case(b"token"));
            (is_alone && !is_one_of(previous, &POSITION_WORDS)).then_some(Kind::Generated)?
        } else if ends_with_word(last, "token") {
            Kind::Token
        } else if ends_with_word(last, "secret") && !follows(&SECRET_OWNERS, "secret") {
            Kind::Secret
        } else if ends_with_word(last, "key") && follows(&["private"], "key") {
            Kind::Generated
        } else if ends_with_word(last, "key") && follows(&["api"], "key") {
            Kind::ApiKey
        } else if ends_with_word(last, "pwd") {
            Kind::Pwd
        } else {
            Kind::Password
        };
        let is_program = is_one_of(last, &["nopasswd", "chpasswd", "htpasswd", "gpasswd"]);
        Some(CredentialKey { kind, is_doubtful: is_program || is_one_of(previous, &VERBS) })
    }

    /// The key of the next item in a list. Only headers come in such lists; `["password", "email"]` is a list of names.
    pub(crate) fn in_list(self) -> Option<CredentialKey> {
        matches!(self.kind, Kind::Authorization | Kind::Cookie | Kind::ApiKey | Kind::Token).then_some(self.in_tuple())
    }

    /// The key of the second item in `('password', 'hunter2')`, as Python prints forms and headers.
    pub(crate) fn in_tuple(self) -> CredentialKey {
        CredentialKey { is_doubtful: true, ..self }
    }

    /// True for a header whose value reaches to the end of its line.
    pub(crate) fn is_cookie(self) -> bool {
        self.kind == Kind::Cookie
    }

    /// Tells whether this value of the key is surely a credential.
    pub(crate) fn holds(self, value: &[u8], context: ValueContext<'_>) -> bool {
        let evidence = match context {
            ValueContext::Text { text, pair, start } => sentence::evidence(text, pair, start..start + value.len()),
            ValueContext::Field | ValueContext::Label => Evidence::Strong,
        };
        let Some(value) = content(value).filter(|value| !is_stand_in(value)) else { return false };
        let is_label = matches!(context, ValueContext::Label);
        let is_enough = match evidence {
            Evidence::Strong if !self.is_doubtful => !is_message(value),
            Evidence::Strong | Evidence::Weak => is_password_like(value) && !is_field_name(value),
            Evidence::None => false,
        };
        match self.kind {
            Kind::Authorization => {
                has_scheme(value) || (is_enough && !value.contains(&b' ') && !is_word(value, 7) && !is_state(value))
            }
            Kind::Token => is_enough && !is_state(value) && !is_count(value),
            Kind::Cookie => begins_pair(value, 0) || (is_enough && !self.is_doubtful && is_generated(value)),
            Kind::Password => is_enough,
            Kind::Pwd => is_enough && !matches!(value, [b'/' | b'~', ..] | [_, b':', b'\\' | b'/', ..]),
            Kind::ApiKey => is_enough && !is_request_type(value, is_label),
            Kind::Secret => is_enough && is_password_like(value) && !is_kubernetes_name(value, is_label),
            Kind::Generated => is_enough && is_generated(value) && !follows_position_word(context),
        }
    }
}

/// True for the last word of a key that says more than the map which holds it.
fn is_credential_word(word: &[u8]) -> bool {
    names_secret(word) || ends_with_word(word, "authorization")
}

/// True for the key in `fencing token: a`.
fn follows_position_word(context: ValueContext<'_>) -> bool {
    let ValueContext::Text { text, pair, .. } = context else { return false };
    let Some(before) = head(text, pair.key.start).strip_suffix(b" ") else { return false };
    let word = tail(before, run_start(before, before.len(), |byte| byte.is_ascii_graphic()));
    // In a sentence, `client` and `request` say whose credential follows.
    is_one_of(word, &POSITION_WORDS) && !is_one_of(word, &["client", "request"])
}

/// Tests a match of one of [`PATTERNS`] in its text.
pub(crate) fn is_sure_match(text: &[u8], secret: Range<usize>) -> bool {
    let after = tail(text, secret.end);
    let value = text.get(secret).unwrap_or_default();
    // The tag of an image, as in `docker://nginx:1.27@sha256:…`, and a parameter, as in `Bearer oauth2_realm="a"`.
    let is_other = after.starts_with(b"@sha256:") || after.starts_with(b"@sha512:");
    let is_parameter = value.ends_with(b"=") && matches!(after, [b'"', next, ..] if next.is_ascii_alphanumeric());
    !is_other && !is_parameter && !is_stand_in(value)
}

pub(crate) fn always(_: &[u8]) -> bool {
    true
}

/// False for the number of a bearer in a mobile network, as in `Bearer 0x000005a1 released`.
fn is_bearer_token(value: &[u8]) -> bool {
    has_digit_and_letter(value) && !value.starts_with(b"0x")
}

pub(crate) fn is_user_and_password(base64: &[u8]) -> bool {
    let digits = base64.split(|byte| *byte == b'=').next().unwrap_or_default();
    let decoded = STANDARD_NO_PAD.decode(digits).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    decoded.is_some_and(|text| text.contains(':') && !text.contains(char::is_control))
}

/// Splits `db.userPassword[0]` into `db`, `user` and `Password`.
fn words_of(path: &[u8]) -> Vec<&[u8]> {
    let runs = path.split(|byte| byte.is_ascii() && !byte.is_ascii_alphabetic());
    runs.flat_map(|run| run.chunk_by(|left, right| !(left.is_ascii_lowercase() && right.is_ascii_uppercase())))
        .collect()
}

/// True for `Bearer a`, `SSWS 00a1` and `Digest user="kim"`, and false for `Basic auth failed`.
fn has_scheme(value: &[u8]) -> bool {
    let Some(space) = memchr::memchr(b' ', value) else { return false };
    let scheme = head(value, space);
    let credential = tail(value, space).trim_ascii();
    if is_one_of(scheme, &SCHEMES) {
        let is_noun = is_one_of(credential, &["auth", "authentication", "token", "header", "scheme", "realm"]);
        return begins_pair(credential, 0) || !(credential.contains(&b' ') || is_noun || is_stand_in(credential));
    }
    let is_vendor = scheme.iter().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || *byte == b'-');
    (is_vendor && scheme.contains(&b'-') && begins_pair(credential, 0))
        || (scheme.first().is_some_and(u8::is_ascii_uppercase) && is_generated(credential))
        || is_one_of(scheme, &["oauth", "hawk", "signature"]) && begins_pair(credential, 0)
}

/// True for the second name in `('password1', 'password2')`.
fn is_field_name(value: &[u8]) -> bool {
    is_one_of(value, &["password1", "password2", "new_password1", "new_password2"])
}

fn is_count(value: &[u8]) -> bool {
    const DIGITS_MAX: usize = 9;
    value.len() <= DIGITS_MAX && value.iter().all(u8::is_ascii_digit)
}

/// True for Kafka's `apiKey=FETCH`, `ApiKey=OffsetCommit` and `api_key="list_offsets"`.
fn is_request_type(value: &[u8], is_label: bool) -> bool {
    const NAME_BYTES_MAX: usize = 32;
    let is_name = value.len() <= NAME_BYTES_MAX && value.iter().all(|byte| byte.is_ascii_alphabetic() || *byte == b'_');
    let is_capitalised = value.first().is_some_and(u8::is_ascii_uppercase);
    is_name && !is_generated(value) && (is_label || is_capitalised || is_word(value, 8))
}

/// False for a port that more text follows, as in `http://shop:80?to=kim@a.kr` and `http://shop:80,kim@a.kr`.
fn is_no_port(text: &[u8]) -> bool {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    !((2..=5).contains(&digits) && text.get(digits).is_some_and(|next| b"?#,;|')]}>\\".contains(next)))
}
