//! Levels as loggers write them, and the level that an HTTP status implies.

use crate::limits::SEVERITY_TEXT_CHARGE_BYTES;
use crate::severity;
use model::Level;

/// Names that only some loggers have: zap, winston, structlog, loguru, log15, PostgreSQL, MariaDB, NestJS, and the consoles of
/// logrus, zerolog, Serilog and .NET.
const OTHER_NAMES: [(&str, Level); 27] = [
    ("dpanic", Level::Error),
    ("exception", Level::Error),
    ("fail", Level::Error),
    ("eror", Level::Error),
    ("erro", Level::Error),
    ("ftl", Level::Fatal),
    ("fata", Level::Fatal),
    ("pani", Level::Fatal),
    ("pnc", Level::Fatal),
    ("wrn", Level::Warn),
    ("inf", Level::Info),
    ("http", Level::Info),
    ("success", Level::Info),
    ("log", Level::Info),
    ("로그", Level::Info),
    ("note", Level::Info),
    ("debug1", Level::Debug),
    ("debug5", Level::Debug),
    ("debu", Level::Debug),
    ("dbg", Level::Debug),
    ("dbug", Level::Debug),
    ("silly", Level::Trace),
    ("finer", Level::Trace),
    ("trac", Level::Trace),
    ("trc", Level::Trace),
    ("trce", Level::Trace),
    ("vrb", Level::Trace),
];

/// The severity number of a level's name.
pub fn from_text(text: &str) -> Option<u8> {
    let level = match text.as_bytes() {
        name if name.len() as u64 > SEVERITY_TEXT_CHARGE_BYTES => None,
        name => match severity::from_text(name) {
            Some(number) => return Some(number),
            None => OTHER_NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, level)| *level),
        },
    };
    level.map(|level| level.lowest().0)
}

/// Like [`from_text`], for a field that is known to hold a level. There a letter is enough, as are words with other meanings.
pub fn from_field(text: &str) -> Option<u8> {
    let level = match text {
        "V" | "T" => Level::Trace,
        "D" | "CONFIG" | "구성" => Level::Debug,
        "I" | "System" => Level::Info,
        "W" => Level::Warn,
        "E" => Level::Error,
        "F" => Level::Fatal,
        // These begin a URL or a request's protocol.
        "http" | "HTTP" => return None,
        _ => return from_text(text),
    };
    Some(level.lowest().0)
}

/// The level of a number of pino and Bunyan.
pub(crate) fn from_number(digits: &str) -> Option<Level> {
    let [tens @ b'1'..=b'6', b'0' | b'5'] = digits.as_bytes() else { return None };
    Level::ALL.get(usize::from(tens - b'1')).copied()
}

/// The level of one of MongoDB's letters.
pub(crate) fn from_mongo(letter: &str) -> Option<Level> {
    match letter.as_bytes() {
        b"F" => Some(Level::Fatal),
        b"E" => Some(Level::Error),
        b"W" => Some(Level::Warn),
        b"I" => Some(Level::Info),
        b"D" | [b'D', b'1'..=b'5'] => Some(Level::Debug),
        _ => None,
    }
}

/// Reads an HTTP status. Envoy writes 0 when there was no response.
pub(crate) fn status(text: &str) -> Option<u16> {
    text.parse().ok().filter(|status| matches!(status, 0 | 100..600))
}

/// The level of a line of an access log.
pub fn from_status(status: u16, has_failure_flags: bool) -> Level {
    match status {
        500.. => Level::Error,
        0 if has_failure_flags => Level::Error,
        400.. => Level::Warn,
        _ => Level::Info,
    }
}

/// True when Envoy's response flags say that it could not reach the upstream.
pub(crate) fn has_failure_flags(flags: &str) -> bool {
    flags.split(',').any(|flag| matches!(flag, "UF" | "UH" | "UO" | "UT" | "UC" | "URX" | "NR" | "NC"))
}
