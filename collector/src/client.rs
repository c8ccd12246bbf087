//! What the command line needs to write requests, to read the responses, and to read times and queries as the server does.

pub use codecs::MessageWriter;
pub use codecs::deflate::deflate;
pub use codecs::inflate::Coding;
pub use codecs::log_file::{
    Counts, DefaultZone, Doubt, Encoding, FileSettings, LearnedTimes, LogFile, Origin, Regex, TimeFormat,
};
pub use codecs::otlp::response::{PartialSuccess, Status};
pub use codecs::translation::RequestBuilder;
pub use ingest_rules::{Rule, RuleCount, ShownFields, shown_logs};
pub use model::{Pipe, Present, SHUTDOWN_KEY, Signal, Zone};
pub use search_lang::{parse_pipeline, parse_time};
