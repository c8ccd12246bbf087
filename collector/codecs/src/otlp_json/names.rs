//! What a sender probably meant by a field that OTLP/JSON does not have.
//!
//! Unknown fields must be ignored, so nothing here refuses anything: it only words the warning that tells a sender why
//! its records are missing.

use model::Telemetry;

/// OTLP's names, as JSON has to write them.
const NAMES: [&str; 83] = [
    "resourceLogs",
    "scopeLogs",
    "logRecords",
    "resource",
    "scope",
    "schemaUrl",
    "timeUnixNano",
    "observedTimeUnixNano",
    "severityNumber",
    "severityText",
    "body",
    "attributes",
    "droppedAttributesCount",
    "flags",
    "traceId",
    "spanId",
    "eventName",
    "key",
    "value",
    "values",
    "stringValue",
    "boolValue",
    "intValue",
    "doubleValue",
    "arrayValue",
    "kvlistValue",
    "bytesValue",
    "name",
    "version",
    "entityRefs",
    "type",
    "idKeys",
    "descriptionKeys",
    "keyStrindex",
    "stringValueStrindex",
    "resourceSpans",
    "scopeSpans",
    "spans",
    "traceState",
    "parentSpanId",
    "kind",
    "startTimeUnixNano",
    "endTimeUnixNano",
    "events",
    "droppedEventsCount",
    "links",
    "droppedLinksCount",
    "status",
    "message",
    "code",
    "instrumentationScope",
    "resourceMetrics",
    "resourceProfiles",
    "scopeMetrics",
    "metrics",
    "unit",
    "description",
    "gauge",
    "sum",
    "histogram",
    "exponentialHistogram",
    "summary",
    "dataPoints",
    "aggregationTemporality",
    "isMonotonic",
    "asDouble",
    "asInt",
    "exemplars",
    "filteredAttributes",
    "count",
    "bucketCounts",
    "explicitBounds",
    "min",
    "max",
    "scale",
    "zeroCount",
    "zeroThreshold",
    "positive",
    "negative",
    "offset",
    "quantileValues",
    "quantile",
    "metadata",
];

/// Fields that had other names before OTLP version 1.
const FORMER_NAMES: [(&str, &str); 4] = [
    ("instrumentationLibraryLogs", "scopeLogs"),
    ("instrumentationLibrarySpans", "scopeSpans"),
    ("instrumentationLibraryMetrics", "scopeMetrics"),
    ("instrumentationLibrary", "scope"),
];

/// The first fields of all signals, what they hold, and the path that takes it.
const SIGNALS: [(&str, &str, &str); 4] = [
    ("resourceLogs", "logs", "/v1/logs"),
    ("resourceSpans", "traces", "/v1/traces"),
    ("resourceMetrics", "metrics", "/v1/metrics"),
    ("resourceProfiles", "profiles", "/v1development/profiles"),
];

/// Longest unknown name in a warning.
const SHOWN_BYTES_MAX: usize = 64;

/// What to tell the sender of `key`, when it is close to a name of OTLP. `key` is unknown in its object.
pub(super) fn warning_about(key: &[u8], signal: Telemetry) -> Option<String> {
    let shown = shown(key);
    if let Some((_, name)) = FORMER_NAMES.iter().find(|(former, _)| former.as_bytes() == key) {
        return Some(format!(
            "field {shown} was ignored with its contents: OTLP has renamed it to {name}; update the sender"
        ));
    }
    if let Some((_, held, path)) = SIGNALS.iter().find(|(field, ..)| field.as_bytes() == key) {
        let signal_path = own_path(signal);
        return Some(format!(
            "field {shown} was ignored: it contains {held}, which must be sent to {path}, not {signal_path}"
        ));
    }
    let name = NAMES.iter().find(|name| name.as_bytes() != key && is_same_word(name.as_bytes(), key))?;
    Some(format!("field {shown} was ignored with its contents: OTLP/JSON names are written in lowerCamelCase ({name})"))
}

/// What to tell the sender of a request without any record, in which the field `key` was skipped.
pub(super) fn nothing_understood(key: &[u8], signal: Telemetry) -> String {
    let shown = shown(key);
    match signal {
        Telemetry::Logs => format!(
            "no log record was found: field {shown} is not an OTLP field; logs are sent as \
             {{\"resourceLogs\":[{{\"scopeLogs\":[{{\"logRecords\":[{{\"body\":{{\"stringValue\":\"hello\"}}}}]}}]}}]}}"
        ),
        Telemetry::Spans => format!(
            "no span was found: field {shown} is not an OTLP field; traces are sent as \
             {{\"resourceSpans\":[{{\"scopeSpans\":[{{\"spans\":[{{\"name\":\"hello\"}}]}}]}}]}}"
        ),
        Telemetry::Metrics => format!(
            "no metric was found: field {shown} is not an OTLP field; metrics are sent as \
             {{\"resourceMetrics\":[{{\"scopeMetrics\":[{{\"metrics\":[{{\"name\":\"hello\",\"gauge\":{{\"dataPoints\":[{{\"asInt\":\"1\"}}]}}}}]}}]}}]}}"
        ),
    }
}

fn own_path(signal: Telemetry) -> &'static str {
    match signal {
        Telemetry::Logs => "/v1/logs",
        Telemetry::Spans => "/v1/traces",
        Telemetry::Metrics => "/v1/metrics",
    }
}

/// True when two names differ in nothing but case and underscores.
fn is_same_word(name: &[u8], key: &[u8]) -> bool {
    folded_letters(name).eq(folded_letters(key))
}

/// Returns the bytes of a name in lower case, without underscores.
fn folded_letters(text: &[u8]) -> impl Iterator<Item = u8> {
    text.iter().filter(|byte| **byte != b'_').map(u8::to_ascii_lowercase)
}

fn shown(key: &[u8]) -> String {
    String::from_utf8_lossy(key.get(..SHOWN_BYTES_MAX).unwrap_or(key)).into_owned()
}
