//! Lets the search of a rule count each sampled record as the number of records that it stands for.
//!
//! The first `stats` also groups by the fields that give the weight, so rollups and databases aggregate as usual. After the
//! scan, [`Stats::apply_weights`](super::stats::Stats::apply_weights) merges these groups.
//!
//! Start at [`with_weights`].

use super::PipelineRequest;
use super::cell::Cell;
use super::view::View;
use crate::sampling_probe::{rate_field, trace_state_field};
use filter::{QueryGuard, Stop};
use model::{ChosenField, Field, GroupColumn, ParseSyntax, Pipe, SAMPLING_WEIGHT_MAX, Signal, StatGroup, Value};

/// Weights are whole multiples of one part in this many, so that counts do not depend on the order of their sum.
pub(super) const WEIGHT_UNIT: u64 = 1 << 16;
/// The threshold of a span's `tracestate`. The rest of that text may differ for each trace, and must not make groups.
const THRESHOLD: &str = "outrigger_threshold";
const THRESHOLD_REGEX: &str = r"(?:^|,)[ \t]*ot=(?:[^,]*;)?(?P<outrigger_threshold>th:[0-9a-fA-F]+)";

/// A request that counts by weight.
pub(super) struct WeightedRequest {
    pub(super) request: PipelineRequest,
    /// How many of the first groups of its `stats` give the weight. 0 if its records go into `patterns`.
    pub(super) group_count: usize,
}

/// `None` unless the records go into a `stats` or into `patterns`.
pub(super) fn with_weights(request: &PipelineRequest, signal: Signal) -> Option<WeightedRequest> {
    let mut request = request.clone();
    let is_step = |pipe: &Pipe| matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. } | Pipe::Fields(_));
    let step_count = request.pipes.iter().position(|pipe| !is_step(pipe))?;
    let mut fields = vec![rate_field()];
    match &mut request.pipes[step_count] {
        Pipe::Stats { groups, .. } => {
            if signal == Signal::Spans {
                fields.push(Field::Attribute(THRESHOLD.into()));
            }
            // No query can name these columns.
            let names = [" rate", " threshold"].map(|name| Some(name.into()));
            let added = fields.iter().cloned().map(StatGroup::Field).zip(names);
            groups.splice(..0, added.map(|(by, name)| GroupColumn { by, name }));
        }
        Pipe::Patterns { .. } => return Some(WeightedRequest { request, group_count: 0 }),
        Pipe::Top { .. } | Pipe::Sort(_) | Pipe::Limit(_) | Pipe::Context { .. } => return None,
        Pipe::Where(_) | Pipe::Parse { .. } | Pipe::Fields(_) => unreachable!("these are steps"),
    }
    for pipe in &mut request.pipes[..step_count] {
        if let Pipe::Fields(chosen) = pipe
            && chosen.iter().any(|choice| !choice.is_left_out)
        {
            chosen.extend(fields.iter().map(|field| ChosenField {
                field: field.clone(),
                name: None,
                is_left_out: false,
            }));
        }
    }
    if signal == Signal::Spans {
        // A `where` at the start is part of the filter, and must stay there.
        let filter_count = request.pipes.iter().take_while(|pipe| matches!(pipe, Pipe::Where(_))).count();
        let syntax = ParseSyntax::Regex(THRESHOLD_REGEX.into());
        request.pipes.insert(filter_count, Pipe::Parse { syntax, from: Some(trace_state_field()) });
    }
    Some(WeightedRequest { request, group_count: fields.len() })
}

/// The weight of a group with these values of the added fields, in parts of [`WEIGHT_UNIT`].
///
/// An ingestion rule writes both its rate and a threshold into a span. The threshold includes the SDK's sampling.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "weights are between 1 and 2^24")]
pub(super) fn weight_of(cells: &[Cell]) -> u64 {
    let mut weight: f64 = 1.0;
    for cell in cells {
        weight = weight.max(match cell {
            Cell::Value(Value::Double(rate)) => *rate,
            Cell::Value(Value::Int(rate)) => *rate as f64,
            Cell::Value(Value::Str(text)) if text.starts_with("th:") => model::sampling_weight(&format!("ot={text}")),
            Cell::Value(Value::Str(text)) => model::sampling_weight(text),
            Cell::Value(_) | Cell::Missing | Cell::Time(_) | Cell::Duration(_) => 1.0,
        });
    }
    (weight.min(SAMPLING_WEIGHT_MAX) * WEIGHT_UNIT as f64).round() as u64
}

/// The fields that [`weight_of_row`] reads.
pub(super) fn row_fields() -> [Field; 2] {
    [rate_field(), trace_state_field()]
}

/// Like [`weight_of`], for one record.
pub(super) fn weight_of_row(view: &View<'_>, guard: &QueryGuard) -> Result<u64, Stop> {
    let [rate, trace_state] = row_fields();
    Ok(weight_of(&[view.value(&rate, guard)?, view.value(&trace_state, guard)?]))
}

/// Rounds a count in parts of `unit` to a whole number.
pub(super) fn whole_count(parts: u64, unit: u64) -> u64 {
    parts.saturating_add(unit / 2) / unit
}
