//! The response to a log query: lines, grouped by their streams.

use super::params::{Request, invalid};
use super::selection::{Reader, stopped};
use crate::limits::LOKI_WRITING_GRACE;
use api_core::json::value_text;
use api_core::limits::{LIMIT_DEFAULT, LIMIT_MAX};
use api_core::query::QueryContext;
use api_core::response::{BufferedResponse, JSON};
use basics::Reservation;
use executor::scanning::{ENTRY_BYTES, Stop};
use executor::{LineSteps, LinesRequest, QueryGuard};
use logql::{Entry, LabelKind, LogQuery};
use model::{Record, TimeRange};
use schemars::JsonSchema;
use serde::Serializer;
use service::ApiError;
use service::json::Labels;
use std::collections::BTreeMap;
use std::io::{self, Write};

/// Lines by their streams.
#[derive(JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(dead_code, reason = "describes what `answer` streams")]
pub(super) struct LokiStreams {
    /// Always `streams`.
    result_type: &'static str,
    /// `categorize-labels`, if the header `X-Loki-Response-Encoding-Flags` asked for it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    encoding_flags: Vec<&'static str>,
    result: Vec<LokiStream>,
    /// Has `summary`, with the time taken and the numbers of lines examined and returned.
    stats: serde_json::Value,
}

#[derive(JsonSchema)]
#[expect(dead_code, reason = "describes what `answer` streams")]
struct LokiStream {
    stream: Labels<'static>,
    /// The time in nanoseconds and the line. With `categorize-labels` also an object of `structuredMetadata` and `parsed`.
    values: Vec<Vec<serde_json::Value>>,
}

pub(super) fn respond(
    ctx: &QueryContext<'_>,
    request: &Request,
    logs: &LogQuery,
    range: TimeRange,
) -> Result<BufferedResponse, ApiError> {
    if request.duration("interval")?.is_some() {
        return Err(invalid("interval is not supported; omit it, or count the lines with count_over_time"));
    }
    let is_forward = request.is_second("direction", ["backward", "forward"])?;
    let limit = request.count("limit", LIMIT_DEFAULT)?;
    let mut reader = Reader::from_ctx(ctx);
    let plan = reader.plan(logs, range)?;
    let found = reader.lines(&LinesRequest { plan: &plan, range, limit: limit.min(LIMIT_MAX), is_forward })?;
    if limit > LIMIT_MAX && found.records.len() == LIMIT_MAX {
        reader
            .warnings
            .push(format!("a response is limited to {LIMIT_MAX} lines; continue from the timestamp of the last line"));
    }
    let steps = LineSteps::new(&plan)?;
    let guard = ctx.guard.later(LOKI_WRITING_GRACE);
    let mut streams = Streams::new(request.is_categorized, &guard).map_err(stopped)?;
    if let Err(stop) = found.records.iter().try_for_each(|record| streams.add(record, &steps, &guard)) {
        reader.note(Some(stop.cut_short()?));
    }
    let summary = serde_json::json!({
        "execTime": ctx.took().as_secs_f64(),
        "totalLinesProcessed": found.scanned,
        "totalEntriesReturned": streams.lines,
    });
    drop(found);
    let mut text = ctx.text();
    text.piece(|text| {
        write!(text, r#"{{"status":"success","data":{{"resultType":"streams",{}"result":"#, streams.flags())?;
        streams.write(text)
    })?;
    let warnings = match &reader.warnings[..] {
        [] => String::new(),
        warnings => format!(r#","warnings":{}"#, value_text(&warnings)),
    };
    Ok(text.finish(JSON, format!(r#","stats":{{"summary":{summary}}}}}{warnings}}}"#)))
}

/// Lines as JSON, under the JSON of their streams' labels.
pub(super) struct Streams {
    values: BTreeMap<Vec<u8>, Vec<u8>>,
    is_categorized: bool,
    /// The labels of the current line's stream, and its value.
    current: (Vec<u8>, Vec<u8>),
    pub(super) lines: usize,
    /// At least the length of the text.
    pub(super) bytes: u64,
    memory: Reservation,
}

impl Streams {
    pub(super) fn new(is_categorized: bool, guard: &QueryGuard) -> Result<Streams, Stop> {
        let (values, current) = Default::default();
        Ok(Streams { values, is_categorized, current, lines: 0, bytes: 0, memory: guard.reserve(0)? })
    }

    /// Adds the line of a record after the others of its stream, unless a step rejects it.
    pub(super) fn add(&mut self, record: &Record, steps: &LineSteps, guard: &QueryGuard) -> Result<(), Stop> {
        let Some(entry) = steps.entry(record, guard)? else { return Ok(()) };
        self.write_current(record, &entry).expect("writing to a Vec does not fail");
        let (labels, value) = &self.current;
        guard.spend(labels.len() + value.len())?;
        let known = self.values.get_mut(labels);
        let bytes =
            self.bytes + value.len() as u64 + if known.is_some() { 1 } else { ENTRY_BYTES + labels.len() as u64 };
        // A text grows by doubling.
        if !self.memory.try_grow_to(2 * bytes) {
            return Err(Stop::OUT_OF_MEMORY);
        }
        match known {
            Some(values) => {
                values.push(b',');
                values.extend_from_slice(value);
            }
            None => {
                self.values.insert(labels.clone(), value.clone());
            }
        }
        self.bytes = bytes;
        self.lines += 1;
        Ok(())
    }

    fn write_current(&mut self, record: &Record, entry: &Entry<'_>) -> io::Result<()> {
        let (labels, value) = &mut self.current;
        let is_categorized = self.is_categorized;
        labels.clear();
        value.clear();
        let of_kind = |wanted: LabelKind| {
            let shown =
                entry.labels().filter(move |(name, _, kind)| shown_as(name, *kind, is_categorized) == Some(wanted));
            shown.map(|(name, value, _)| (name, value))
        };
        serde_json::Serializer::new(labels).collect_map(of_kind(LabelKind::Stream))?;
        write!(value, "[\"{}\",", record.position.time.0)?;
        serde_json::to_writer(&mut *value, &entry.line)?;
        if is_categorized {
            value.extend_from_slice(br#",{"structuredMetadata":"#);
            serde_json::Serializer::new(&mut *value).collect_map(of_kind(LabelKind::Metadata))?;
            if of_kind(LabelKind::Parsed).next().is_some() {
                value.extend_from_slice(br#","parsed":"#);
                serde_json::Serializer::new(&mut *value).collect_map(of_kind(LabelKind::Parsed))?;
            }
            value.push(b'}');
        }
        value.write_all(b"]")
    }

    /// The member that announces the form of the values, with its comma. Grafana must read it before them.
    pub(super) fn flags(&self) -> &'static str {
        if self.is_categorized { r#""encodingFlags":["categorize-labels"],"# } else { "" }
    }

    /// Writes the list of streams.
    pub(super) fn write(&self, out: &mut impl Write) -> io::Result<()> {
        out.write_all(b"[")?;
        for (index, (labels, values)) in self.values.iter().enumerate() {
            let opening: &[u8] = if index == 0 { br#"{"stream":"# } else { br#",{"stream":"# };
            for piece in [opening, labels, br#","values":["#, values, b"]}"] {
                out.write_all(piece)?;
            }
        }
        out.write_all(b"]")
    }
}

/// Where a response has a label. Without categories, a label can only be shown as one of the stream.
fn shown_as(name: &str, kind: LabelKind, is_categorized: bool) -> Option<LabelKind> {
    match kind {
        LabelKind::Derived if is_categorized => Some(LabelKind::Metadata),
        // Loki has the level in the stream too, and clients colour lines by it.
        LabelKind::Derived => (name == logql::DETECTED_LEVEL).then_some(LabelKind::Stream),
        LabelKind::Stream | LabelKind::Metadata | LabelKind::Parsed => {
            Some(if is_categorized { kind } else { LabelKind::Stream })
        }
    }
}
