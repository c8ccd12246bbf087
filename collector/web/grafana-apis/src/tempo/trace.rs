//! `GET /tempo/api/traces/{trace_id}` and its second version: one trace, as protobuf or as Tempo's JSON.
//!
//! The protobuf is transcoded from OTLP's JSON, so a span is rendered in one place. Tempo's JSON differs from OTLP's: ids
//! are in base64, and kinds and statuses have names.

use api_core::access::Access;
use api_core::json::value_text;
use api_core::otlp_json;
use api_core::otlp_json::{Dialect, warnings};
use api_core::params::parse_trace_id;
use api_core::query::QueryContext;
use api_core::response::{BufferedResponse, JSON, ResponseWriter, StopReason};
use api_core::state::{QueryState, Routes};
use axum::extract::{Path, State};
use base64::prelude::{BASE64_STANDARD, Engine};
use basics::{ErrorClass, Timestamp};
use codecs::MessageWriter;
use codecs::otlp::records::RecordLimits;
use executor::TraceResult;
use http::{HeaderMap, header};
use model::{SpanId, SpanKind, SpanStatus, Telemetry, TraceId};
use schemars::JsonSchema;
use serde_json::Value as Json;
use service::ApiError;
use service::openapi::Operation;
use std::io::Write;

const PROTOBUF: &str = "application/protobuf";
const OTLP: Dialect = Dialect { warnings_key: "outrigger.warnings", adjust: |_| {} };

#[derive(JsonSchema)]
#[schemars(inline)]
#[expect(dead_code, reason = "describes what `write` streams")]
struct Batches {
    /// OTLP's `resourceSpans`, with ids in base64.
    batches: Vec<Json>,
}

#[derive(JsonSchema)]
#[schemars(inline)]
#[expect(dead_code, reason = "describes what `write` streams")]
struct Wrapped {
    /// Contains OTLP's `resourceSpans`, with ids in base64.
    trace: Json,
    /// `PARTIAL` when spans are missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<String>,
    /// Why spans are missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Version {
    V1,
    V2,
}

#[derive(Debug, Clone)]
struct TraceLookup {
    trace_id: String,
    version: Version,
    is_protobuf: bool,
}

pub(super) fn declare(routes: &mut Routes) {
    let v1 = Operation::get("/tempo/api/traces/{trace_id}", "Tempo: one trace")
        .named("tempo", "get_tempo_trace")
        .json::<Batches>(200, "The spans of the trace.");
    let v2 = Operation::get("/tempo/api/v2/traces/{trace_id}", "Tempo v2: one trace")
        .named("tempo", "get_tempo_trace_v2")
        .json::<Wrapped>(200, "The spans of the trace.");
    for (operation, version) in [(v1, Version::V1), (v2, Version::V2)] {
        routes.add(
            operation.text(200, PROTOBUF, "As protobuf, when `Accept` asks for it.").errors(&[400, 404, 503]),
            move |State(state): State<QueryState>,
                            access: Access,
                            Path(trace_id): Path<String>,
                            headers: HeaderMap| async move {
            let accepted = headers.get(header::ACCEPT).and_then(|value| value.to_str().ok());
            let is_protobuf = accepted.is_some_and(|types| types.contains("protobuf"));
            state.run_query(&access, "tempo trace", TraceLookup { trace_id, version, is_protobuf }, write).await
        },
        );
    }
}

fn write(
    ctx: &QueryContext<'_>,
    TraceLookup { trace_id, version, is_protobuf }: TraceLookup,
) -> Result<BufferedResponse, ApiError> {
    let id = parse_trace_id(&trace_id)?;
    let trace = ctx.trace(&ctx.snapshot(), id)?;
    super::progress(ctx, trace.records.len(), trace.cut_short)?;
    if trace.records.is_empty() {
        return Err(ApiError::new(ErrorClass::NotFound, ctx.lacks().after(format!("trace {id} not found"))));
    }
    let missing =
        (trace.has_more || trace.cut_short.is_some() || trace.warning.is_some()).then(|| warnings(&trace).join("; "));
    if !is_protobuf {
        let status =
            missing.map_or_else(String::new, |why| format!(r#","status":"PARTIAL","message":{}"#, value_text(&why)));
        let (begin, end) = match version {
            Version::V1 => (r#"{"batches":["#, "}".to_owned()),
            Version::V2 => (r#"{"trace":{"resourceSpans":["#, format!("}}{status}}}")),
        };
        return Ok(json(ctx, id, &trace, begin, "]", Dialect { adjust: as_tempo, ..OTLP })?.finish(JSON, end));
    }
    let otlp = json(ctx, id, &trace, r#"{"resourceSpans":["#, "]}", OTLP)?;
    drop(trace);
    // The text in one piece, and its protobuf, which is shorter but grows by doubling.
    let _memory = ctx.guard.reserve(3 * otlp.len() as u64).map_err(|_| StopReason::Memory)?;
    let message = protobuf(&Vec::from(otlp.into_chunks()).concat(), version, missing.as_deref())?;
    let mut text = ctx.text();
    text.piece(|text| text.write_all(&message))?;
    Ok(text.finish(PROTOBUF, String::new()))
}

fn json<'g>(
    ctx: &QueryContext<'g>,
    id: TraceId,
    trace: &TraceResult,
    begin: &str,
    end: &str,
    dialect: Dialect,
) -> Result<ResponseWriter<'g>, StopReason> {
    let mut text = ctx.text();
    text.piece(|text| {
        text.write_all(begin.as_bytes())?;
        otlp_json::write_trace(id, trace, dialect, text)?;
        text.write_all(end.as_bytes())
    })?;
    Ok(text)
}

/// Tempo's `Trace` has the fields of an OTLP request. The second version wraps it, and says why spans are `missing`.
fn protobuf(json: &[u8], version: Version, missing: Option<&str>) -> Result<Vec<u8>, ApiError> {
    const TRACE: u32 = 1;
    const STATUS: u32 = 3;
    const MESSAGE: u32 = 4;
    const PARTIAL: u64 = 1;
    let limits = RecordLimits {
        signal: Telemetry::Spans,
        records_max: u32::MAX,
        record_bytes_max: u64::MAX,
        attributes_max: u32::MAX,
        depth_max: u32::MAX,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    };
    let mut trace = Vec::new();
    codecs::otlp_json::to_protobuf(json, &limits, &mut trace)
        .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("cannot write this trace as protobuf: {error}")))?;
    if version == Version::V1 {
        return Ok(trace);
    }
    let mut response = Vec::new();
    let mut writer = MessageWriter::new(&mut response);
    writer.bytes(TRACE, &trace);
    if let Some(why) = missing {
        writer.varint(STATUS, PARTIAL);
        writer.bytes(MESSAGE, why.as_bytes());
    }
    Ok(response)
}

fn as_tempo(span: &mut Json) {
    ids_in_base64(span);
    if let Some(links) = span.get_mut("links").and_then(Json::as_array_mut) {
        for link in links {
            ids_in_base64(link);
        }
    }
    let kind = super::search::kind_name(SpanKind::from_number(enum_number(&span["kind"])));
    span["kind"] = format!("SPAN_KIND_{}", kind.to_ascii_uppercase()).into();
    let status = super::search::status_name(SpanStatus::from_number(enum_number(&span["status"]["code"])));
    span["status"]["code"] = format!("STATUS_CODE_{}", status.to_ascii_uppercase()).into();
}

/// Reads the number of a protobuf enum, which is zero by default.
fn enum_number(value: &Json) -> u32 {
    value.as_u64().and_then(|number| u32::try_from(number).ok()).unwrap_or(0)
}

fn ids_in_base64(holder: &mut Json) {
    for key in ["traceId", "spanId", "parentSpanId"] {
        let Some(Json::String(id)) = holder.get_mut(key) else { continue };
        let of_trace = id.parse::<TraceId>().map(|id| BASE64_STANDARD.encode(id.bytes()));
        *id =
            of_trace.or_else(|_| id.parse::<SpanId>().map(|id| BASE64_STANDARD.encode(id.bytes()))).unwrap_or_default();
    }
}
