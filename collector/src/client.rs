//! What `outrigger send` needs to turn log files into requests, and to read the responses.

pub use codecs::deflate::deflate;
pub use codecs::inflate::Coding;
pub use codecs::log_file::{
    Counts, DefaultZone, Encoding, FileSettings, LearnedTimes, LogFile, Origin, Regex, TimeFormat,
};
pub use codecs::otlp::response::{PartialSuccess, Status};
pub use codecs::translation::RequestBuilder;
pub use ingest_rules::{Rule, RuleCount, ShownFields, shown_logs};
pub use model::{Signal, Zone};
