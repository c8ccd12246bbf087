//! Decides what a database computes of a range aggregation.
//!
//! The database groups the lines by their labels, and the steps then run on one record of each group. It can also test the label
//! filters and measure the unwrapped label. Where it cannot, those labels tell groups apart as well, which takes a row for each value.
//!
//! Start at [`Planner::plans`].

use super::count::CountRequest;
use super::label_keys;
use filter::QueryGuard;
use logql::{Grouping, Keys, LabelSource, LabelUse, RangeFunction, Statistic, Step, Unwrapped};
use model::{DerivedField, Field, FieldSource};
use record_store::{Aggregation, GroupSummary, Measure, NumberKind, Snapshot, SummaryRequest};

const NANOS_PER_SECOND: f64 = 1e9;

/// One way to divide the work between the database and the steps.
#[derive(Debug)]
pub(super) struct SummaryPlan {
    pub(super) request: SummaryRequest,
    /// The steps for the record of a group.
    pub(super) steps: Vec<Step>,
    /// How the unwrapped label is read, if there is one.
    pub(super) unwrapped: Option<Unwrapped>,
}

/// What the database is asked to do besides grouping.
#[derive(Debug, Clone, Copy)]
struct DatabaseWork {
    has_filters: bool,
    has_measure: bool,
}

/// Knows which labels a query reads, and where records have them.
pub(super) struct Planner<'a> {
    request: &'a CountRequest<'a>,
    uses: LabelUse<'a>,
    keys: Keys,
}

/// The samples of a group whose numbers the database has measured, each with its count.
pub(super) fn measured_samples(summary: &GroupSummary, unwrapped: Option<Unwrapped>) -> Vec<(f64, u64)> {
    let numbers = &summary.numbers[0];
    let unit = match (unwrapped, numbers.kind) {
        (None | Some(Unwrapped::Number), NumberKind::Int | NumberKind::Double) => 1.0,
        (Some(Unwrapped::Seconds), NumberKind::Duration) => NANOS_PER_SECOND,
        _ => return Vec::new(),
    };
    numbers.weighted_values(summary.records).into_iter().map(|(value, count)| (value / unit, count)).collect()
}

impl<'a> Planner<'a> {
    /// `None` for a query that may read any label.
    pub(super) fn new(snapshot: &Snapshot, request: &'a CountRequest<'a>, guard: &QueryGuard) -> Option<Planner<'a>> {
        // In an entry, any attribute may hide a label of the stream.
        let may_read_any = match request.grouping {
            Grouping::By(_) => false,
            Grouping::Streams => !request.plan.steps.is_empty(),
            Grouping::Without(_) => true,
        };
        if may_read_any {
            return None;
        }
        let uses = LabelUse::new(request.plan)?;
        let mut labels = uses.tested.clone();
        labels.extend(uses.filters.iter().flat_map(|(_, labels)| labels));
        labels.extend(uses.unwrapped.map(|(label, _)| label));
        // Listing the keys reads all records, so it is left out for those that are known, and for `__error__`.
        labels.retain(|label| *label != "__error__" && !series_labels(request).contains(label));
        let keys = label_keys(snapshot, labels, request.windows.range(), guard).ok()?;
        if keys.has_too_many() {
            return None;
        }
        Some(Planner { request, uses, keys })
    }

    /// The plans to try, the cheapest first. There is none for a statistic that needs each line.
    pub(super) fn plans(&self) -> Vec<SummaryPlan> {
        let mut plans: Vec<SummaryPlan> = Vec::new();
        if matches!(self.request.function, RangeFunction::OfEach(statistic) if !matches!(statistic, Statistic::Quantile(_)))
        {
            return plans;
        }
        for (has_filters, has_measure) in [(true, true), (false, true), (false, false)] {
            if let Some(plan) = self.plan(DatabaseWork { has_filters, has_measure })
                && plans.iter().all(|known| known.request != plan.request)
            {
                plans.push(plan);
            }
        }
        plans
    }

    /// The fields that the query reads of the lines that are fetched; `None` if they are not known.
    pub(super) fn fields(&self) -> Option<Vec<Field>> {
        let request = self.plan(DatabaseWork { has_filters: false, has_measure: false })?.request;
        let mut fields = request.fields;
        if self.uses.has_parser() || !request.measures.is_empty() {
            fields.push(Field::Body);
        }
        Some(fields)
    }

    fn plan(&self, work: DatabaseWork) -> Option<SummaryPlan> {
        let mut request = SummaryRequest::default();
        let mut grouped = series_labels(self.request);
        grouped.extend(&self.uses.tested);
        // The scope is part of a stream, so it tells all streams apart.
        if *self.request.grouping == Grouping::Streams {
            request.fields.push(Field::ScopeName);
        }
        for (filter, labels) in &self.uses.filters {
            if work.has_filters {
                request.conditions.push((*filter).clone());
                self.derive(labels, &mut request)?;
            } else {
                grouped.extend(labels);
            }
        }
        let aggregation = match self.request.function {
            RangeFunction::Count | RangeFunction::Rate => None,
            RangeFunction::Bytes | RangeFunction::BytesRate => Some(Aggregation::Length),
            RangeFunction::Sum | RangeFunction::SumRate | RangeFunction::Average => Some(Aggregation::Sum),
            RangeFunction::Min | RangeFunction::Max => Some(Aggregation::Extremes),
            RangeFunction::OfEach(_) => Some(Aggregation::Values),
        };
        match (aggregation, self.uses.unwrapped) {
            (None, None) => {}
            (Some(aggregation @ Aggregation::Length), None) => {
                request.measures.push(Measure { field: Field::Body, aggregation });
            }
            (None | Some(Aggregation::Length), Some(_)) | (Some(_), None) => return None,
            (Some(aggregation), Some((label, Unwrapped::Number | Unwrapped::Seconds))) if work.has_measure => {
                self.derive(&[label], &mut request)?;
                request.measures.push(Measure { field: Field::Attribute(label.into()), aggregation });
            }
            (Some(_), Some((label, _))) => grouped.push(label),
        }
        grouped.sort_unstable();
        grouped.dedup();
        for label in grouped {
            self.group_by(label, &mut request)?;
        }
        let steps = self.uses.steps_for_groups(!request.derived_groups.is_empty(), !work.has_filters);
        Some(SummaryPlan { request, steps, unwrapped: self.uses.unwrapped.map(|(_, unwrapped)| unwrapped) })
    }

    /// Where a record has a label before any parser runs.
    fn stored_source(&self, label: &str) -> LabelSource {
        let keys = if series_labels(self.request).contains(&label) { self.request.keys } else { &self.keys };
        keys.source(label)
    }

    /// Tells groups apart by all that may give a line this label.
    fn group_by(&self, label: &str, request: &mut SummaryRequest) -> Option<()> {
        match self.stored_source(label) {
            LabelSource::Service => request.fields.push(Field::Service),
            LabelSource::Level => request.fields.push(Field::Level),
            LabelSource::Fields(fields) => {
                request.fields.extend(fields);
                let sources = self.uses.sources(label)?;
                if !sources.is_empty() {
                    request.derived_groups.push(DerivedField { name: label.into(), sources, is_label: true });
                }
            }
        }
        Some(())
    }

    /// Lets conditions and measures read these labels. `None` for one that is more than an attribute or what the parsers find.
    fn derive(&self, labels: &[&str], request: &mut SummaryRequest) -> Option<()> {
        for label in labels {
            if request.derived.iter().any(|known| *known.name == **label) {
                continue;
            }
            let LabelSource::Fields(fields) = self.stored_source(label) else { return None };
            let mut sources = self.uses.sources(label)?;
            // An attribute hides what a parser finds, but not that it has failed.
            let error_count = sources.iter().take_while(|source| matches!(source, FieldSource::JsonError(_))).count();
            match &fields[..] {
                [] => {}
                [Field::Attribute(key)] => sources.insert(error_count, FieldSource::Attribute(key.clone())),
                // Of several attributes with one label, their order in the record decides.
                _ => return None,
            }
            request.derived.push(DerivedField { name: (*label).into(), sources, is_label: true });
        }
        Some(())
    }
}

/// The labels that the series are grouped by.
fn series_labels<'a>(request: &CountRequest<'a>) -> Vec<&'a str> {
    match request.grouping {
        Grouping::By(names) => names.iter().map(|name| &**name).collect(),
        Grouping::Without(_) | Grouping::Streams => Vec::new(),
    }
}
