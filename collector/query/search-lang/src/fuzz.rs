//! Entry points for fuzzing: no input may panic, hang or break the parser's guarantees.

use basics::Timestamp;

/// Parses any bytes as a query, alone and with pipes.
pub fn search_lang(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let now = Timestamp::from_seconds(1_795_516_200);
    for error in [crate::parse(&text, now).err(), crate::parse_pipeline(&text, now).err()].into_iter().flatten() {
        assert!(text.get(error.span.clone()).is_some(), "a span lies within its query: {error:?}");
        assert!(error.span.is_empty() == text.is_empty(), "a span shows something: {error:?}");
        assert!(!error.message.is_empty(), "a mistake is said");
    }
}

/// Parses any bytes as TraceQL.
pub fn traceql(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    if let Err(error) = crate::traceql::parse(&text) {
        assert!(text.get(error.span.clone()).is_some(), "a span is within its query: {error:?}");
    }
}
