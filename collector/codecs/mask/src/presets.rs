//! The ready-made rules. docs/reference/masking.md lists what each one finds.

use crate::credentials::{self, ReadyPattern, always, is_user_and_password};
use crate::numbers::{NumberKind, UUID_BYTES, is_uuid};

/// A ready-made rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Preset {
    /// Credentials that leave no doubt. It is on by default, and must be the last of the rules of a request.
    Credentials,
    /// Credentials of HTTP, JSON Web Tokens, API keys with a well-known prefix, and private keys.
    Tokens,
    /// Fields that hold passwords, and passwords in URLs, SQL and some commands.
    Passwords,
    /// Numbers of payment cards.
    CardNumbers,
    /// Resident registration numbers of South Korea, including those of foreigners.
    KoreanResidentNumbers,
}

const TOKEN_FIELDS: &[&str] = &[
    "*authorization",
    "*cookie",
    "*cookies",
    "*header.cookie.*",
    "*headers.cookie.*",
    "req.cookies.*",
    "request.cookies.*",
    "jsessionid",
    "phpsessid",
    "*credentials",
    "*token",
    "*jwt",
    "*api_key",
    "*access_key",
    "*account_key",
    "*private_key",
    "*secret_key",
    "*secret_key_base",
    "*subscription_key",
    "*client_secret",
    "x-amz-signature",
    "x-goog-signature",
];

const TOKEN_PATTERNS: &[ReadyPattern] = &[
    (r"(?i-u)\bbearer[ \t+]+(?<secret>[\w.~+/|:-]*[\w~+/-]=*)", is_no_word),
    (r"(?i-u)\bbasic[ \t]+(?<secret>[a-z0-9+/]{4,}=*)", is_user_and_password),
    // This may read far and then fail. As a branch of the next pattern, it would do so again for each match of another branch.
    (r"(?-u)eyJ[\w-]{5,}=*(?:\.[\w-]*=*){1,3}\.[\w-]*", always),
    (r"(?-u)https?://(?<secret>[\w-]{12,})@", always),
    (
        concat!(
            r"(?-u)\b(?:A[KS]IA[A-Z0-9]{16}\b",
            r"|(?:gh[pousr]_|npm_|hf_|dop_v1_|shp(?:at|ca|pa|ss)_)[A-Za-z0-9]{20,}",
            r"|(?:[sr]k_live_|[sr]k_test_|whsec_)[A-Za-z0-9]{10,}",
            r"|(?:github_pat_|glpat-|glsa_|AIza|GOCSPX-|pypi-AgE|dckr_pat_)[\w-]{20,}",
            r"|(?:xox[abeprs]-|xapp-)[\w-]{10,}",
            r"|bot\d{6,12}:[\w-]{30,}",
            r"|(?:ya29|hv[sbr]|SG)\.[\w-]{20,}(?:\.[\w-]+)*)",
        ),
        always,
    ),
    // The addresses of chats. Telegram's has a prefix above, and Google Chat's has the field `token`.
    (
        concat!(
            r"(?-u)(?:hooks\.slack\.com/(?:services|workflows|triggers)/",
            r"|/api(?:/v\d+)?/webhooks/\d+/",       // Discord
            r"|/webhookb2/|office\.com/webhook/",   // Teams' connectors
            r"|[?&]sig=",                           // Teams' workflows
            r"|/bots/hook/",                        // Kakao Work
            r"|webhook\.worksmobile\.com/message/", // Naver Works
            r"|/connect-api/webhook/",              // Jandi
            r"|dooray\.com/services/",
            r"|hook\.swit\.io/\w+/",
            r")(?<secret>[\w/@%-]{12,})",
        ),
        always,
    ),
    // Mattermost and Rocket.Chat run under any name.
    (r"(?-u)/hooks/(?<secret>[a-z0-9]{26}|[A-Za-z0-9]{17,24}/[A-Za-z0-9]{24,})\b", always),
    (r"(?-u)\bsk-[\w-]{20,}", is_no_name),
    // A block that a logger has cut off is masked to the end of the text.
    (r"(?s-u)-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----.*?(?:-----END [A-Z0-9 ]*-----|\z)", always),
];

const PASSWORD_FIELDS: &[&str] = &[
    "*password",
    "*passwords",
    "*password1",
    "*password2",
    "*password_confirm",
    "*password_confirmation",
    "*password_hash",
    "*passwd",
    "*passphrase",
    "*passcode",
    "*pwd",
    "*_pass",
    "*_pw",
    "pass",
    "pw",
    "*user_pass",
    "*user_pw",
    "*db_pass",
    "*db_pw",
    "requirepass",
    "*secret",
    "*비밀번호",
    "*패스워드",
];

const PASSWORD_PATTERNS: &[ReadyPattern] = &[
    // A password may contain `@`. It may also contain `/`, unless it begins like a port.
    (r#"(?-u)://[^\s:/?#"\[]*:(?<secret>[^\s/"]+|[^\s/"\d][^\s"@]*)@"#, is_no_port),
    // The data source names of Go's driver for MySQL have no scheme.
    (r#"(?-u):(?<secret>[^\s:"]+)@(?:tcp|unix)\("#, always),
    // Redis, as a statement and in the output of MONITOR.
    (r#"(?-u)(?:^AUTH|"(?i:auth)") (?<secret>"[^\r\n]*"|\S+(?: \S+)?$)"#, always),
    (r"(?-u)jdbc:oracle:\w+:[^\s/@:]+/(?<secret>[^\s@]+)@", always),
    (r"(?is-u)\b(?:password|identified (?:with \w+ )?by) +[en]?'(?<secret>(?:[^'\\]|''|\\.)+)", always),
    // Oracle's passwords are names, and PostgreSQL's may be in dollar quotes.
    (r#"(?i-u)\b(?:create|alter) +(?:user|role) +\S+ +identified +by +(?<secret>[^\s'";]+)"#, always),
    (r#"(?i-u)\b(?:create|alter) +(?:user|role) +\S+ +identified +by +"(?<secret>[^"]+)"#, always),
    (r"(?is-u)\bpassword +\$\w*\$(?<secret>.+?)(?:\$\w*\$|\z)", always),
    (r#"(?-u)curl (?:[^\n]*? )??(?:-u ?|--user[ =])[^\s:]+:(?<secret>[^\s"']+)"#, always),
    (r#"(?-u)(?:mysql|mariadb)[a-z-]* (?:[^\n]*? )??-p(?<secret>'[^']*'|"[^"]*"|[^\s"]+)"#, always),
];

/// On a magnetic stripe the number follows a letter.
const CARD_PATTERNS: &[ReadyPattern] = &[(r"(?-u)B(?<secret>\d{13,19})\^", always)];

impl Preset {
    /// The presets that an operator can add to [`Preset::Credentials`].
    pub const ALL: [Preset; 4] =
        [Preset::Tokens, Preset::Passwords, Preset::CardNumbers, Preset::KoreanResidentNumbers];

    /// Its name in the configuration and in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Preset::Credentials => "credentials",
            Preset::Tokens => "tokens",
            Preset::Passwords => "passwords",
            Preset::CardNumbers => "card_numbers",
            Preset::KoreanResidentNumbers => "korean_resident_numbers",
        }
    }

    pub(crate) fn fields(self) -> &'static [&'static str] {
        match self {
            Preset::Credentials => credentials::FIELDS,
            Preset::Tokens => TOKEN_FIELDS,
            Preset::Passwords => PASSWORD_FIELDS,
            Preset::CardNumbers | Preset::KoreanResidentNumbers => &[],
        }
    }

    pub(crate) fn patterns(self) -> &'static [ReadyPattern] {
        match self {
            Preset::Credentials => credentials::PATTERNS,
            Preset::Tokens => TOKEN_PATTERNS,
            Preset::Passwords => PASSWORD_PATTERNS,
            Preset::CardNumbers => CARD_PATTERNS,
            Preset::KoreanResidentNumbers => &[],
        }
    }

    pub(crate) fn numbers(self) -> Option<NumberKind> {
        match self {
            Preset::Credentials | Preset::Tokens | Preset::Passwords => None,
            Preset::CardNumbers => Some(NumberKind::Card),
            Preset::KoreanResidentNumbers => Some(NumberKind::KoreanResident),
        }
    }
}

/// False for what follows "bearer" in a sentence, as in "Bearer token is missing".
fn is_no_word(text: &[u8]) -> bool {
    const SHORT_WORD_BYTES_MAX: usize = 7;
    const LONG_WORDS: [&str; 6] =
        ["authentication", "authorization", "credential", "credentials", "required", "challenge"];
    let letters = text.strip_suffix(b"=").unwrap_or(text);
    let is_short = letters.len() <= SHORT_WORD_BYTES_MAX
        && letters.first().is_some_and(u8::is_ascii_alphabetic)
        && letters.iter().skip(1).all(u8::is_ascii_lowercase);
    !is_short && !LONG_WORDS.iter().any(|word| letters.eq_ignore_ascii_case(word.as_bytes()))
}

/// False for the name of a service or pod, such as `sk-payment-gateway-service`. Some keys end in a UUID.
fn is_no_name(text: &[u8]) -> bool {
    const WORD_BYTES_MAX: usize = 19;
    !text
        .split(|byte| *byte == b'-')
        .all(|word: &[u8]| word.len() <= WORD_BYTES_MAX && !word.iter().any(u8::is_ascii_uppercase))
        || text.windows(UUID_BYTES).any(is_uuid)
}

/// False for a port that a query follows, as in `https://shop.example:443?user=kim@shop.example`.
fn is_no_port(text: &[u8]) -> bool {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    !((1..=5).contains(&digits) && text.get(digits) == Some(&b'?') && text.contains(&b'='))
}
