//! Shows a translated request as the store would get it.

use super::build::{RECEIVED, wide_limits};
use crate::normalize::normalize_unmasked;
use crate::otlp::records::{RecordLimits, decode, validate};
use crate::translation::RequestBuilder;
use basics::Timestamp;
use log_parser::Bounds;
use model::{DecodedRecords, Severity, Signal, SpanId, TraceId, ValueKind};

pub(crate) const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
pub(crate) const SPAN: &str = "00f067aa0ba902b7";

/// What runtimes print when they crash, and the type and message of each.
pub(crate) const CRASHES: [(&str, &str, &str); 14] = [
    (include_str!("../../test_data/crashes/python.txt"), "KeyError", "'card'"),
    (include_str!("../../test_data/crashes/python_chain.txt"), "Exception", "no card"),
    (
        include_str!("../../test_data/crashes/python_dotted.txt"),
        "subprocess.TimeoutExpired",
        "Command 'bank' timed out after 2 seconds",
    ),
    (include_str!("../../test_data/crashes/python_group.txt"), "ExceptionGroup", "payments failed (1 sub-exception)"),
    (include_str!("../../test_data/crashes/python_syntax.txt"), "SyntaxError", "invalid syntax"),
    (include_str!("../../test_data/crashes/java.txt"), "java.lang.IllegalStateException", "no card"),
    (
        include_str!("../../test_data/crashes/node.txt"),
        "TypeError",
        "Cannot read properties of undefined (reading 'card')",
    ),
    (
        include_str!("../../test_data/crashes/node_system.txt"),
        "Error",
        "ENOENT: no such file or directory, open '/no/card'",
    ),
    (
        include_str!("../../test_data/crashes/go.txt"),
        "panic",
        "runtime error: invalid memory address or nil pointer dereference",
    ),
    (include_str!("../../test_data/crashes/rust.txt"), "panic", "no card"),
    (include_str!("../../test_data/crashes/ruby.txt"), "ArgumentError", "no card"),
    (include_str!("../../test_data/crashes/cpp.txt"), "std::runtime_error", "no card"),
    // These two are written after the documentation of .NET and PHP.
    (
        "Unhandled exception. System.InvalidOperationException: no card\n   at Shop.Pay() in /srv/Shop.cs:line 7\n",
        "System.InvalidOperationException",
        "no card",
    ),
    (
        "PHP Fatal error:  Uncaught TypeError: no card in /srv/shop.php:3\nStack trace:\n#0 {main}\n  thrown in /srv/shop.php on line 3\n",
        "TypeError",
        "no card in /srv/shop.php:3",
    ),
];

/// A request that is received at 2027-01-15T08:00:00Z.
pub(crate) fn builder() -> RequestBuilder {
    RequestBuilder::new(RECEIVED)
}

/// The accepted records, and the number of rejected ones.
pub(crate) fn stored(signal: Signal, out: RequestBuilder) -> (DecodedRecords, usize) {
    admitted(signal, out.finish())
}

/// Like [`stored`], for a request in OTLP.
pub(crate) fn admitted(signal: Signal, request: Vec<u8>) -> (DecodedRecords, usize) {
    let limits = RecordLimits { signal: signal.into(), oldest: Timestamp(1), ..wide_limits() };
    let validation = validate(&request, &limits, RECEIVED).unwrap();
    let (request, validation) =
        normalize_unmasked(&request, &validation, &limits, RECEIVED).unwrap_or((request, validation));
    assert_eq!(normalize_unmasked(&request, &validation, &limits, RECEIVED), None, "it changes only once");
    let rejected: Vec<u32> = validation.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let mut batch = decode(signal, &request, &rejected).unwrap();
    if signal == Signal::Logs {
        log_parser::fill(
            &mut batch,
            &Bounds { received: RECEIVED, oldest: limits.oldest, head_bytes: validation.head_bytes },
        );
    }
    (batch, rejected.len())
}

/// Each log record as `TIME LEVEL {resource} body {attributes} TRACE SPAN`, without the parts that it lacks.
pub(crate) fn logs(out: RequestBuilder) -> Vec<String> {
    let (batch, _) = stored(Signal::Logs, out);
    (0..batch.len()).map(|row| shown(&batch, row)).collect()
}

pub(crate) fn shown(batch: &DecodedRecords, row: usize) -> String {
    let time = Some(batch.time_unix_nano[row]).filter(|time| *time > 0);
    let stream = &batch.streams[batch.stream[row] as usize];
    let resource = stream.resource.iter().map(|(key, value)| {
        let mut text = format!("{key}=");
        value.plain_text(&mut text);
        text.replace("service.name=", "")
    });
    let rows = &batch.attributes;
    let attributes = rows.entries(row).map(|entry| {
        let key = &rows.keys[rows.key[entry] as usize];
        match rows.kind[entry] {
            _ if **key == *"exception.stacktrace" => format!("stack of {}", rows.text.get(entry).lines().count()),
            ValueKind::Int => format!("{key}:{}", rows.bits[entry] as i64),
            _ => format!("{key}={}", rows.text.get(entry)),
        }
    });
    let braced = |pairs: Vec<String>| (!pairs.is_empty()).then(|| format!("{{{}}}", pairs.join(" ")));
    let parts = [
        time.map(|time| Timestamp(time as i64).to_string().replace("2027-01-15T", "")),
        batch.severity.get(row).and_then(|number| Severity(*number).level()).map(|level| level.to_string()),
        braced(resource.collect()),
        Some(batch.body.get(row).to_owned()),
        braced(attributes.collect()),
        TraceId::new(batch.trace_id[row]).map(|id| id.to_string()),
        SpanId::new(batch.span_id[row]).map(|id| id.to_string()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ").replace(TRACE, "TRACE").replace(SPAN, "SPAN")
}

/// Replaces the words `TRACE` and `SPAN` by ids.
pub(crate) fn with_ids(text: &str) -> String {
    text.replace("TRACE", TRACE).replace("SPAN", SPAN)
}
