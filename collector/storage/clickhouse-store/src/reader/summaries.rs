//! Has ClickHouse compute counts, sums, extremes and distributions, for any number of groups.
//!
//! The first statement reads only [usual](crate::condition::Detail) values, which is nearly as fast as SQL that checks nothing. If it leaves
//! many records in doubt, a second one reads those in full detail. The scan fetches the rest.
//!
//! Start at [`summarize`].

use super::counts::{bucket_start, counts_by};
use super::plan::{NANOS, Plan, slot_number};
use super::records::Pages;
use super::rollups::{CountSources, RolledUp, Rollup, RollupRequest};
use crate::condition::{Translator, all_of, body_length, not};
use crate::limits::{
    CONDITION_BYTES_MAX, DOUBTFUL_RECORDS_MAX, EXACT_VALUES_MAX, STATEMENT_BYTES_MAX, SUMMARY_ROW_BYTES_MAX,
};
use crate::row_binary::RowReader;
use crate::rows::{Row, build_batches};
use crate::scalar::UNREADABLE_KIND;
use crate::schema::read_columns;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::{Field, Filter, RecordField, Signal, TimeRange};
use record_store::{
    Aggregation, ExternalPages, FetchError, FetchWatch, GroupSummary, Measure, NumberKind, Numbers, RecordPredicate,
    SUM_PIECE_BITS, SummaryRequest, TakeSummaries, TimeSlots,
};

/// Rounding away these bits of a double leaves 8 of its 52, which changes it by at most 0.2 %.
const DROPPED_BITS: u32 = 44;
const DURATION: Field = Field::Record(RecordField::Duration);

struct SummaryPlan<'a> {
    request: &'a SummaryRequest,
    groups: Plan,
    /// Holds for the records that may pass the conditions of the request.
    may_pass: String,
    /// Each measured field, with the SQL for its kind and its number.
    numbers: Vec<(&'a Field, String)>,
}

/// One pass over the records.
struct Pass<'a> {
    plan: SummaryPlan<'a>,
    statements: Vec<Statement>,
    /// Holds for the records that it may leave to the next pass or to the scan.
    is_left: String,
    parameters: Parameters,
}

pub(super) fn summarize(
    pages: &Pages,
    request: &SummaryRequest,
    slots: &TimeSlots,
    evaluate: RecordPredicate<'_>,
    watch: &dyn FetchWatch,
    take: TakeSummaries<'_>,
) -> Result<Option<Box<dyn ExternalPages>>, FetchError> {
    let first = match Pass::new(&pages.with_usual_detail(), request, slots, evaluate, watch) {
        // Some paths have a translation only in full detail.
        Err(FetchError::Unsupported) => Pass::new(pages, request, slots, evaluate, watch)?,
        other => other?,
    };
    let doubtful = first.run(pages, evaluate, watch, take)?;
    if doubtful == 0 {
        return Ok(None);
    }
    let mut rest = pages.and(first.is_left.clone(), first.parameters);
    if doubtful > DOUBTFUL_RECORDS_MAX
        && let Ok(second) = Pass::new(&rest, request, slots, evaluate, watch)
        && second.is_left != first.is_left
    {
        if second.run(pages, evaluate, watch, take)? == 0 {
            return Ok(None);
        }
        rest = rest.and(second.is_left, second.parameters);
    }
    Ok(Some(Box::new(rest)))
}

impl<'a> Pass<'a> {
    fn new(
        pages: &Pages,
        request: &'a SummaryRequest,
        slots: &TimeSlots,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
    ) -> Result<Pass<'a>, FetchError> {
        let wanted = RollupRequest { candidates: candidates(request), fields: &request.fields, slots };
        let mut sources = CountSources::new(pages, wanted, evaluate, watch);
        let (plan, parameters) =
            sources.records.translating(evaluate, watch, |translator| SummaryPlan::new(&sources, request, translator));
        let plan = plan.ok_or(FetchError::Unsupported)?;
        sources.restrict(all_of([all_of(plan.groups.exact.clone()), plan.may_pass.clone()]), parameters.clone());
        let mut statements = vec![plan.statement(&sources.records, None, slots)];
        statements
            .extend(sources.rolled_up.iter().map(|rolled_up| plan.statement(&sources.records, Some(rolled_up), slots)));
        let are_readable = plan.numbers.iter().map(|(_, sql)| format!("tupleElement({sql}, 1) != {UNREADABLE_KIND}"));
        let is_summarized = all_of(are_readable.chain([plan.groups.is_sure_record()]));
        let is_left = all_of([plan.may_pass.clone(), not(&is_summarized)]);
        // The statement that fetches the rest has both conditions, the first perhaps in more detail.
        let rest_bytes = (pages.condition.len() + is_left.len()) as u64;
        if !statements.iter().all(Statement::fits) || rest_bytes + CONDITION_BYTES_MAX > STATEMENT_BYTES_MAX {
            return Err(FetchError::TooLarge);
        }
        Ok(Pass { plan, statements, is_left, parameters })
    }

    /// Passes the groups to `take`, and returns the number of records that are in doubt.
    fn run(
        &self,
        pages: &Pages,
        evaluate: RecordPredicate<'_>,
        watch: &dyn FetchWatch,
        take: TakeSummaries<'_>,
    ) -> Result<u64, FetchError> {
        let mut doubtful = 0;
        for statement in &self.statements {
            doubtful += fetch_groups(pages, &self.plan, statement, evaluate, watch, take)?;
        }
        Ok(doubtful)
    }
}

/// The rollups that have what a request needs, apart from its fields.
fn candidates(request: &SummaryRequest) -> &'static [Rollup] {
    let has_measures = request.measures.iter().all(|measure| rolled_up_aggregate(measure).is_some());
    let parses = !(request.derived_groups.is_empty() && request.derived.is_empty() && request.conditions.is_empty());
    if !has_measures || request.separates_roots || parses {
        &[]
    } else if request.wants_slowest {
        if request.ignores_literals { &[Rollup::Statements] } else { &[] }
    } else if request.measures.is_empty() {
        &[Rollup::Streams, Rollup::Operations]
    } else {
        &[Rollup::Operations]
    }
}

/// Passes the groups of a statement to `take`. Returns the number of records that it has left in doubt.
fn fetch_groups(
    pages: &Pages,
    plan: &SummaryPlan<'_>,
    statement: &Statement,
    evaluate: RecordPredicate<'_>,
    watch: &dyn FetchWatch,
    take: TakeSummaries<'_>,
) -> Result<u64, FetchError> {
    let view = &pages.records.view;
    let signal = pages.records.signal;
    let request = plan.request;
    let evaluated = Filter::And(plan.groups.evaluated.clone());
    let mut doubtful = 0;
    view.fetch_portions(statement, SUMMARY_ROW_BYTES_MAX, watch, |input| {
        let groups = input
            .whole_rows(|row| Some((Row::read(row, signal)?, row.u8()? != 0, read_summary(row, &request.measures)?)));
        let count = groups.len();
        let mut read = Vec::new();
        for (row, is_sure, summary) in groups {
            if is_sure {
                read.push((row, summary));
            } else {
                doubtful += summary.records;
            }
        }
        // Batches sort their records by time, and the summaries must stay aligned with them.
        read.sort_by_key(|(row, _)| row.time);
        let numbered = (0..).zip(read).map(|(number, (row, summary))| (row.numbered_in_time(number), summary));
        let (rows, mut summaries): (Vec<_>, Vec<_>) = numbered.unzip();
        let streams = view.find_streams(rows.iter().map(|row| row.stream).collect(), pages.starts, watch)?;
        let batches = build_batches(signal, rows.iter(), &|id| streams.get(&id).cloned());
        let batches = batches.ok_or_else(|| view.malformed("a group has an invalid value"))?;
        for (summary, passes) in summaries.iter_mut().zip(evaluate(&evaluated, &batches)?) {
            if !passes {
                summary.records = 0;
            }
        }
        let mut first = 0;
        for batch in &batches {
            take(batch, &summaries[first..first + batch.len()])?;
            first += batch.len();
        }
        Ok(count)
    })?;
    Ok(doubtful)
}

impl<'a> SummaryPlan<'a> {
    fn new(
        sources: &CountSources,
        request: &'a SummaryRequest,
        translator: &mut Translator<'_>,
    ) -> Option<SummaryPlan<'a>> {
        let fields = Vec::from_iter(request.fields.iter().filter(|field| **field != Field::TraceId).cloned());
        let mut groups = Plan::new(sources, &fields, translator)?;
        if fields.len() < request.fields.len() {
            groups.columns.insert("trace_id");
        }
        // It tells a derived status from one that was sent, and likewise for attributes.
        let is_added = |key: &str| model::AddedAttribute::ALL.iter().any(|added| added.key() == key);
        let needs_added_set = fields.iter().any(|field| {
            *field == Field::Record(RecordField::Status) || matches!(field, Field::Scoped(_, key) if is_added(key))
        });
        if sources.records.records.signal == Signal::Spans && needs_added_set {
            groups.columns.insert("added_attributes");
        }
        if request.ignores_literals {
            groups.ignore_literals(&mut translator.parameters);
        }
        groups.add_derived(&request.derived_groups, translator)?;
        translator.derive(&request.derived)?;
        let mut may_pass = Vec::new();
        for condition in &request.conditions {
            may_pass.push(groups.add_condition(condition, translator)?);
        }
        let mut numbers = Vec::new();
        for Measure { field, aggregation } in &request.measures {
            if numbers.iter().all(|(known, _)| *known != field) {
                let number =
                    if *aggregation == Aggregation::Length { body_length() } else { translator.number(field)? };
                numbers.push((field, number));
            }
        }
        Some(SummaryPlan { request, groups, may_pass: all_of(may_pass), numbers })
    }

    /// One row for each group and slot: a record, whether the group counts, and then what [`read_summary`] reads. It aggregates the rollup if one is given, and else the records.
    fn statement(&self, pages: &Pages, rolled_up: Option<&RolledUp>, slots: &TimeSlots) -> Statement {
        let mut parameters = pages.parameters.clone();
        let [rows, totals, slowest] = match rolled_up {
            Some(rolled_up) => [
                rolled_up.rows(rolled_up.rollup, &mut parameters),
                "max(last_nanos) AS last_time, sum(record_count) AS records".to_owned(),
                "max(slowest_span.1) AS longest, argMax((slowest_span.2, slowest_span.3), slowest_span.1) AS slowest"
                    .to_owned(),
            ],
            None => [
                format!("FROM {} WHERE {}", pages.records.table(), pages.condition),
                format!("max({NANOS}) AS last_time, count() AS records"),
                format!("max(duration) AS longest, argMax(({NANOS}, trace_id), duration) AS slowest"),
            ],
        };
        let mut keys = vec![self.groups.key_names(), "slot".to_owned()];
        let mut selected = vec![
            self.groups.key_expressions(),
            format!("{} AS slot", slot_number(slots, &mut parameters)),
            format!("any(stream) AS any_stream, min({NANOS}) AS first_time, {totals}"),
        ];
        let mut is_sure = vec![self.groups.is_sure_group()];
        for (index, (_, sql)) in self.numbers.iter().enumerate() {
            selected.push(format!("tupleElement({sql} AS number{index}, 1) AS kind{index}"));
            keys.push(format!("kind{index}"));
            is_sure.push(format!("kind{index} != {UNREADABLE_KIND}"));
        }
        if self.request.separates_roots {
            selected.push("any(parent_span_id) AS any_parent".to_owned());
            keys.push("empty(parent_span_id)".to_owned());
        }
        if self.request.wants_slowest {
            selected.push(slowest);
        }
        let mut results =
            Vec::from_iter(read_columns(pages.records.signal).map(|(name, kind, _)| self.value(name, kind)));
        results.push(format!("toUInt8({}), first_time, last_time, toUInt64(records)", all_of(is_sure)));
        for (position, measure) in self.request.measures.iter().enumerate() {
            let index = self.numbers.iter().position(|(field, _)| **field == measure.field).expect("it was listed");
            let sql = match rolled_up {
                Some(_) => rolled_up_aggregate(measure).expect("the rollup was chosen for its measures").to_owned(),
                None => aggregate(measure, &format!("number{index}.2"), &mut parameters),
            };
            selected.push(format!("{sql} AS measure{position}"));
            results.push(format!("toUInt8(kind{index}), measure{position}"));
        }
        let sql = format!(
            "SELECT {} FROM (SELECT {} {rows} GROUP BY {})",
            results.join(", "),
            selected.join(", "),
            keys.join(", ")
        );
        Statement { sql, parameters }
    }

    fn value(&self, column: &str, kind: &str) -> String {
        let sql = match column {
            "time" if self.request.wants_slowest => "slowest.1",
            "trace_id" if self.request.wants_slowest => "slowest.2",
            "duration" if self.request.wants_slowest => "longest",
            "parent_span_id" if self.request.separates_roots => "any_parent",
            "time" => "first_time",
            "stream" => "any_stream",
            _ => return self.groups.value(column, kind),
        };
        sql.to_owned()
    }
}

/// The SQL for the tuple that [`read_numbers`] reads.
fn aggregate(measure: &Measure, number: &str, parameters: &mut Parameters) -> String {
    match &measure.aggregation {
        Aggregation::Sum if measure.field == DURATION => {
            "(sum(toInt128(duration)), toInt128(0), toInt128(0))".to_owned()
        }
        // Each step is exact, so the sum does not depend on the order of the rows.
        Aggregation::Sum => {
            let first = scaled_fraction(number);
            let second = scaled_fraction(&first);
            let sums = [number, &first, &second].map(|piece| format!("sum(toInt128(toInt64({piece})))"));
            format!("({})", sums.join(", "))
        }
        Aggregation::Length => format!("(toInt128(sum(toUInt64({number}))), toInt128(0), toInt128(0))"),
        Aggregation::Extremes => format!("(min({number}), max({number}))"),
        Aggregation::Values => {
            let half = 1_u64 << (DROPPED_BITS - 1);
            let key = format!("bitShiftRight(reinterpretAsUInt64({number}) + {half}, {DROPPED_BITS})");
            format!(
                "(if(count() <= {EXACT_VALUES_MAX}, groupArray({EXACT_VALUES_MAX})({number}), []), \
                 if(count() <= {EXACT_VALUES_MAX}, map(), {}), min({number}), max({number}))",
                counts_by(&key)
            )
        }
        Aggregation::DurationBuckets => counts_by(&bucket_start(&format!("toInt64({number})"))),
        Aggregation::Classes(bounds) => {
            counts_by(&format!("roundDown(toInt64({number}), {})", parameters.list("Int64", bounds)))
        }
    }
}

fn scaled_fraction(number: &str) -> String {
    format!("(({number} - trunc({number})) * {})", 1_u64 << SUM_PIECE_BITS)
}

/// Like [`aggregate`], over the rows of a rollup; `None` if they lack the measure.
fn rolled_up_aggregate(measure: &Measure) -> Option<&'static str> {
    if measure.field != DURATION {
        return None;
    }
    match measure.aggregation {
        Aggregation::Sum => Some("(sum(duration_sum), toInt128(0), toInt128(0))"),
        Aggregation::DurationBuckets => Some("sumMap(buckets)"),
        Aggregation::Length | Aggregation::Extremes | Aggregation::Values | Aggregation::Classes(_) => None,
    }
}

fn read_summary(row: &mut RowReader<'_>, measures: &[Measure]) -> Option<GroupSummary> {
    Some(GroupSummary {
        times: TimeRange { start: Timestamp(row.i64()?), end: Timestamp(row.i64()?.saturating_add(1)) },
        records: row.u64()?,
        numbers: measures.iter().map(|measure| read_numbers(row, &measure.aggregation)).collect::<Option<_>>()?,
    })
}

fn read_numbers(row: &mut RowReader<'_>, aggregation: &Aggregation) -> Option<Numbers> {
    let kind = match row.u8()? {
        1 => NumberKind::Int,
        2 => NumberKind::Double,
        3 => NumberKind::Duration,
        4 => NumberKind::Size,
        _ => NumberKind::Missing,
    };
    let mut numbers = Numbers { kind, sum: [0; 3], values: Vec::new(), is_rounded: false };
    match aggregation {
        Aggregation::Sum | Aggregation::Length => {
            numbers.sum = [row.fixed()?, row.fixed()?, row.fixed()?].map(i128::from_le_bytes)
        }
        Aggregation::Extremes => numbers.values = vec![(row.f64()?, 1), (row.f64()?, 1)],
        Aggregation::Values => {
            numbers.values = row.list(|row| Some((row.f64()?, 1)))?;
            numbers.is_rounded = numbers.values.is_empty();
            numbers.values.extend(read_counts(row, |key| f64::from_bits(key.cast_unsigned() << DROPPED_BITS))?);
            // Many values may equal a limit, such as a timeout, and no quantile may exceed that.
            let least = row.f64()?;
            let greatest = row.f64()?;
            for (value, _) in &mut numbers.values {
                *value = value.max(least).min(greatest);
            }
        }
        Aggregation::DurationBuckets | Aggregation::Classes(_) => numbers.values = read_counts(row, |key| key as f64)?,
    }
    Some(numbers)
}

fn read_counts(row: &mut RowReader<'_>, decode: fn(i64) -> f64) -> Option<Vec<(f64, u64)>> {
    row.list(|row| Some((decode(row.i64()?), row.u64()?)))
}
