//! What `outrigger send` needs to turn log files into requests, and to read the responses.

pub use codecs::deflate::deflate;
pub use codecs::inflate::Coding;
pub use codecs::log_file::{Counts, LogFile, Origin};
pub use codecs::otlp::response::{PartialSuccess, Status};
pub use codecs::translation::RequestBuilder;
pub use model::Zone;
