//! The fields that a span has in addition to those of every record.
//!
//! A span is a record: its time is its start, its body is its name, and its severity is that of an error when it
//! failed. Its other common OTLP fields are in [`Span`]. The rest, which most spans lack, are kept as attributes after
//! those that were sent ([`AddedAttributes`]), where every search finds them.

use crate::amount::Amount;
use crate::ids::SpanId;

/// What only spans have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// From start to end, in nanoseconds; negative when it ended before it began.
    pub duration_nanos: i64,
    /// The span that it is part of.
    pub parent_span_id: Option<SpanId>,
    /// Its role in a call.
    pub kind: SpanKind,
    /// How it ended. That may differ from the status that was sent; see [`Span::sent_status`].
    pub status: SpanStatus,
    /// Which of the record's attributes, at their end, hold fields of the span.
    pub added: AddedAttributes,
}

impl Span {
    /// How long it took.
    pub fn duration(&self) -> Amount {
        Amount::from_nanos(self.duration_nanos)
    }

    /// The status that its sender gave it.
    pub fn sent_status(&self) -> SpanStatus {
        self.status.as_sent(self.added)
    }
}

/// How many spans a sampled span stands for, by the threshold in its W3C `tracestate`: 4 for `ot=th:c`.
///
/// OpenTelemetry calls this the adjusted count. It need not be a whole number. It is 1 without a valid threshold, and at
/// most [`SAMPLING_WEIGHT_MAX`].
pub fn sampling_weight(trace_state: &str) -> f64 {
    let member = trace_state.split(',').find_map(|member| member.trim_matches([' ', '\t']).strip_prefix("ot="));
    let threshold = member.and_then(|member| member.split(';').find_map(|field| field.strip_prefix("th:")));
    let Some(digits) = threshold.filter(|digits| digits.len() <= 14) else { return 1.0 };
    // The digits are a hexadecimal fraction: the share of spans that were dropped.
    let dropped =
        digits.chars().rev().try_fold(0.0, |rest, digit| Some((f64::from(digit.to_digit(16)?) + rest) / 16.0));
    dropped.map_or(1.0, |dropped: f64| (1.0 / (1.0 - dropped)).min(SAMPLING_WEIGHT_MAX))
}

/// The most that one span counts for, so that sums of weights stay exact.
pub const SAMPLING_WEIGHT_MAX: f64 = 16_777_216.0;

/// The attribute of a log record or span that an ingestion rule has sampled. Its value, a double, is how many records it stands for.
pub const SAMPLE_RATE_KEY: &str = "outrigger.sample_rate";

/// The role of a span in a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub enum SpanKind {
    /// Not set.
    #[default]
    Unspecified,
    /// Work within a service.
    Internal,
    /// A request is answered.
    Server,
    /// A request is sent.
    Client,
    /// A message is sent.
    Producer,
    /// A message is received.
    Consumer,
}

impl SpanKind {
    /// All of them, indexed by their number in OTLP.
    pub const ALL: [SpanKind; 6] = [
        SpanKind::Unspecified,
        SpanKind::Internal,
        SpanKind::Server,
        SpanKind::Client,
        SpanKind::Producer,
        SpanKind::Consumer,
    ];

    /// The kind with a number of OTLP; `Unspecified` for an unknown number.
    pub fn from_number(number: u32) -> SpanKind {
        usize::try_from(number).ok().and_then(|number| SpanKind::ALL.get(number)).copied().unwrap_or_default()
    }

    /// Its number in OTLP.
    pub fn number(self) -> u8 {
        self as u8
    }

    /// As in responses and queries; empty when it was not set.
    pub fn name(self) -> &'static str {
        match self {
            SpanKind::Unspecified => "",
            SpanKind::Internal => "internal",
            SpanKind::Server => "server",
            SpanKind::Client => "client",
            SpanKind::Producer => "producer",
            SpanKind::Consumer => "consumer",
        }
    }

    /// True when the span handles a request or a message.
    pub fn is_request(self) -> bool {
        matches!(self, SpanKind::Server | SpanKind::Consumer)
    }

    /// True when a span of this kind is a request of its service. Without a parent, work counts as one, but a call does not.
    pub fn is_request_as(self, is_root: bool) -> bool {
        self.is_request() || (is_root && !self.is_call())
    }

    /// True when the span sends a request or a message.
    pub fn is_call(self) -> bool {
        matches!(self, SpanKind::Client | SpanKind::Producer)
    }
}

/// How a span ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum SpanStatus {
    /// Not set, as in most spans that succeeded.
    #[default]
    Unset,
    /// Explicitly marked as successful.
    Ok,
    /// It failed.
    Error,
}

impl SpanStatus {
    /// All of them, indexed by their number in OTLP.
    pub const ALL: [SpanStatus; 3] = [SpanStatus::Unset, SpanStatus::Ok, SpanStatus::Error];

    /// The status that a span was sent with, given this stored one and its added attributes.
    pub fn as_sent(self, added: AddedAttributes) -> SpanStatus {
        match self {
            _ if !added.has(AddedAttribute::Failure) => self,
            SpanStatus::Error => SpanStatus::Unset,
            SpanStatus::Unset | SpanStatus::Ok => SpanStatus::Error,
        }
    }

    /// The status with a number of OTLP; `Unset` for an unknown number.
    pub fn from_number(number: u32) -> SpanStatus {
        usize::try_from(number).ok().and_then(|number| SpanStatus::ALL.get(number)).copied().unwrap_or_default()
    }

    /// Its number in OTLP.
    pub fn number(self) -> u8 {
        self as u8
    }

    /// As in responses and queries; empty when it was not set.
    pub fn name(self) -> &'static str {
        match self {
            SpanStatus::Unset => "",
            SpanStatus::Ok => "ok",
            SpanStatus::Error => "error",
        }
    }
}

/// Fields of a span that are kept as attributes, in this order, after the attributes that were sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AddedAttribute {
    /// Why it failed, in words.
    StatusMessage,
    /// State of other tracing systems.
    TraceState,
    /// What happened meanwhile: a list of maps with `time`, `name`, `attributes` and `dropped_attributes_count`.
    Events,
    /// Related spans: a list of maps with `trace_id`, `span_id`, `trace_state`, `attributes`,
    /// `dropped_attributes_count` and `flags`.
    Links,
    /// How many events its sender left out.
    DroppedEvents,
    /// How many links its sender left out.
    DroppedLinks,
    /// Why it counts as failed although it was sent without a status: `status_code`, `error_attribute`, `exception`
    /// or `outcome`. It is [`NO_FAILURE`] for a span that was sent as an error, and is stored without a status.
    Failure,
    /// Why it is not counted as a call or a request: [`DUPLICATE_CALL`], [`CONNECT_CALL`] or [`LOGGED_REQUEST`].
    Uncounted,
}

/// The value of [`AddedAttribute::Failure`] for a request that its gateway has sent as an error, although its client is the cause.
pub const NO_FAILURE: &str = "none";
/// The value of [`AddedAttribute::Uncounted`] for a span whose call another span reports too.
pub const DUPLICATE_CALL: &str = "duplicate";
/// The value of [`AddedAttribute::Uncounted`] for a span that only obtained a connection.
pub const CONNECT_CALL: &str = "connect";
/// The value of [`AddedAttribute::Uncounted`] for a gateway's span whose request was counted from the access log.
pub const LOGGED_REQUEST: &str = "access_log";

impl AddedAttribute {
    /// All of them, in their order.
    pub const ALL: [AddedAttribute; 8] = [
        AddedAttribute::StatusMessage,
        AddedAttribute::TraceState,
        AddedAttribute::Events,
        AddedAttribute::Links,
        AddedAttribute::DroppedEvents,
        AddedAttribute::DroppedLinks,
        AddedAttribute::Failure,
        AddedAttribute::Uncounted,
    ];

    /// The key, which is the name in responses and queries too.
    pub fn key(self) -> &'static str {
        match self {
            AddedAttribute::StatusMessage => "status_message",
            AddedAttribute::TraceState => "trace_state",
            AddedAttribute::Events => "events",
            AddedAttribute::Links => "links",
            AddedAttribute::DroppedEvents => "dropped_events_count",
            AddedAttribute::DroppedLinks => "dropped_links_count",
            AddedAttribute::Failure => "outrigger.failure",
            AddedAttribute::Uncounted => "outrigger.uncounted",
        }
    }

    fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// Which [`AddedAttribute`]s a span has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct AddedAttributes(pub u8);

impl AddedAttributes {
    /// Returns the set with one more attribute.
    #[must_use]
    pub fn with(self, attribute: AddedAttribute) -> AddedAttributes {
        AddedAttributes(self.0 | attribute.bit())
    }

    /// Returns the set without the attribute that has this key.
    #[must_use]
    pub fn without(self, key: &str) -> AddedAttributes {
        let gone = AddedAttribute::ALL.into_iter().find(|attribute| attribute.key() == key);
        AddedAttributes(self.0 & !gone.map_or(0, AddedAttribute::bit))
    }

    /// Whether the set has an attribute.
    #[inline]
    pub fn has(self, attribute: AddedAttribute) -> bool {
        self.0 & attribute.bit() != 0
    }

    /// How many there are.
    pub fn count(self) -> usize {
        self.iter().count()
    }

    /// The attributes in the set, in their order.
    pub fn iter(self) -> impl Iterator<Item = AddedAttribute> {
        AddedAttribute::ALL.into_iter().filter(move |attribute| self.0 & attribute.bit() != 0)
    }
}

#[cfg(test)]
mod tests;
