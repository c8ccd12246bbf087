//! Shows what would be stored of a request, for trying files and rules before they count.

use crate::apply::{ApplyError, Context, Outcome, RuleCount, apply};
use crate::rule::Rule;
use basics::{Clock, MemoryBudget, Timestamp};
use codecs::normalize::normalize_unmasked;
use codecs::otlp::edit::FieldValue;
use filter::QueryGuard;
use model::{Record, Signal, Value};
use record_store::RecordColumns;
use std::sync::Arc;
use std::time::Duration;

/// A record as the names and the texts of its fields: first its own, then its attributes, then those of its resource.
pub type ShownFields = Vec<(String, String)>;

/// The records that the rules leave of a request in protobuf, in their order, and what each rule did.
///
/// # Errors
/// See [`ApplyError`].
pub fn shown_records(
    rules: &[Arc<Rule>],
    request: &[u8],
    context: &mut Context<'_>,
) -> Result<(Vec<ShownFields>, Vec<RuleCount>), ApplyError> {
    let validation = context.validate(request)?;
    let Outcome { changed, records, counts } = apply(rules, request, &validation, context)?;
    let decoded = match (records, changed) {
        (Some(records), _) => records,
        (None, Some((changed, validation))) => context.decode(&changed, &validation)?,
        (None, None) => context.decode(request, &validation)?,
    };
    let batches = record_store::build_batches(context.signal, decoded, context.received);
    let mut records = Vec::new();
    for batch in &batches {
        records.extend((0..batch.len()).map(|row| RecordColumns::from_batch(batch).record(row)));
    }
    records.sort_by_key(|record| record.position.sequence);
    Ok((records.iter().map(shown_fields).collect(), counts))
}

/// Like [`shown_records`], for logs that no collector receives, and so without a retention period or a memory budget.
///
/// # Errors
/// See [`ApplyError`].
pub fn shown_logs(
    rules: &[Arc<Rule>],
    request: &[u8],
    clock: Arc<dyn Clock>,
) -> Result<(Vec<ShownFields>, Vec<RuleCount>), ApplyError> {
    let mut context = Context {
        signal: Signal::Logs,
        received: clock.now(),
        oldest: Timestamp::MIN,
        bytes_max: usize::MAX,
        masks: &[],
        guard: &QueryGuard::new(clock, Duration::MAX, Arc::default(), MemoryBudget::new(u64::from(u32::MAX))),
        reserve: &mut |_| true,
    };
    let validation = context.validate(request)?;
    let normalized = normalize_unmasked(request, &validation, &context.limits(), context.received);
    shown_records(rules, normalized.as_ref().map_or(request, |(normalized, _)| normalized), &mut context)
}

impl Context<'_> {
    /// Translates a request in OTLP's JSON, as which stored records are exported, into protobuf.
    ///
    /// # Errors
    /// When it is no such request.
    pub fn translate_json(&self, json: &str) -> Result<Vec<u8>, ApplyError> {
        let mut request = Vec::new();
        codecs::otlp_json::to_protobuf(json.as_bytes(), &self.limits(), &mut request)?;
        Ok(request)
    }
}

fn shown_fields(record: &Record) -> ShownFields {
    let fixed = [
        ("time", Some(record.position.time.to_string())),
        ("level", record.severity.level().map(|level| level.to_string())),
        ("service", record.stream.service().map(str::to_owned)),
        (if record.span.is_some() { "name" } else { "body" }, Some(text(&record.body))),
        ("trace_id", record.trace_id.map(|id| id.to_string())),
        ("span_id", record.span_id.map(|id| id.to_string())),
    ];
    let names = fixed.each_ref().map(|(name, _)| *name);
    let mut fields: ShownFields = fixed.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))).collect();
    let resource = record.stream.resource.iter().filter(|(key, _)| &**key != "service.name");
    for (key, value) in record.attributes.iter().chain(resource) {
        // A query names such an attribute in quotes too.
        let name = if names.contains(&&**key) { format!("\"{key}\"") } else { key.to_string() };
        fields.push((name, text(value)));
    }
    fields
}

fn text(value: &Value) -> String {
    FieldValue::from(value.clone()).into_text().into_owned()
}
