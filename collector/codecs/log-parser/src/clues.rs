//! Fields that count only in the lines of certain loggers, and the other fields that identify these lines.
//!
//! `level: 50` may be a player's, `status: "error"` an order's and `start_time` a job's. Their values are held back until
//! the whole line is read. A wrapper and the line within it are judged separately.

use crate::names::Meaning;
use model::Level;

/// The first member is `level`, as pino writes it.
pub(crate) const LEVEL_FIRST: u16 = 1;
pub(crate) const HTTP_STATUS: u16 = 1 << 1;
pub(crate) const WRAPPER: u16 = 1 << 2;
/// The time is an object under `t`.
pub(crate) const MONGO_TIME: u16 = 1 << 3;
const LEVEL: u16 = 1 << 4;
const TIME: u16 = 1 << 5;
const MESSAGE: u16 = 1 << 6;
const MSG: u16 = 1 << 7;
const PROCESS: u16 = 1 << 8;
const EXCEPTION: u16 = 1 << 9;
const REQUEST: u16 = 1 << 10;

/// What has been seen of one line.
#[derive(Debug, Default)]
pub(crate) struct Clues {
    /// The kinds of fields that it has.
    pub(crate) seen: u16,
    pub(crate) numbered_level: Option<Level>,
    pub(crate) mongo_level: Option<Level>,
    /// A level under `status`, as Datadog writes it.
    pub(crate) status_level: Option<Level>,
    pub(crate) start_time: Option<u64>,
    pub(crate) date: Option<u64>,
}

impl Clues {
    /// Notes that the line has a field with this meaning.
    #[inline]
    pub(crate) fn note(&mut self, meaning: Meaning) {
        self.seen |= match meaning {
            Meaning::Level => LEVEL,
            Meaning::Time => TIME,
            Meaning::Message => MESSAGE,
            Meaning::Msg => MSG,
            Meaning::Process => PROCESS,
            Meaning::Thrown => EXCEPTION,
            Meaning::Text(text) if text.is_of_exception() => EXCEPTION,
            Meaning::Request | Meaning::ResponseFlags => REQUEST,
            Meaning::Parsed => WRAPPER,
            Meaning::SerilogTime
            | Meaning::StartTime
            | Meaning::Date
            | Meaning::MongoLevel
            | Meaning::TraceId
            | Meaning::SpanId
            | Meaning::DatadogTraceId
            | Meaning::DatadogSpanId
            | Meaning::Traceparent
            | Meaning::Status
            | Meaning::Text(_)
            | Meaning::EcsVersion
            | Meaning::KongLatency
            | Meaning::Object
            | Meaning::Context
            | Meaning::Log
            | Meaning::Stream => 0,
        };
    }

    /// The level that was held back, if it counts in this line.
    pub(crate) fn level(&self) -> Option<Level> {
        if self.numbered_level.is_some() && self.is_like_pino() {
            self.numbered_level
        } else if self.mongo_level.is_some() && self.has(MONGO_TIME) {
            self.mongo_level
        } else if self.has(MESSAGE) {
            self.status_level
        } else {
            None
        }
    }

    /// Whether the keys seen suggest a logger that writes levels as numbers.
    fn is_like_pino(&self) -> bool {
        self.has(LEVEL_FIRST) && self.has(TIME | MESSAGE | MSG | PROCESS | EXCEPTION)
            || (self.seen & (TIME | MSG | PROCESS)).count_ones() >= 2
    }

    /// The time that was held back, if it counts in this line.
    pub(crate) fn time(&self) -> Option<u64> {
        if self.has(REQUEST) && self.has(HTTP_STATUS) {
            return self.start_time.or(self.date);
        }
        // A wrapper with a level has been merged with its line, so the date may be the line's.
        if self.has(WRAPPER) && !self.has(LEVEL) { self.date } else { None }
    }

    fn has(&self, any_of: u16) -> bool {
        self.seen & any_of != 0
    }
}
