//! Has ClickHouse count records in groups, and find how long the longest spans are.
//!
//! Each condition that a filter joins by AND is dealt with in one of three ways:
//! - its SQL is exact;
//! - its fields tell groups apart, and the scan's own filter judges one record of each group;
//! - only the records that surely match it are counted, and the scan fetches the others that may.
//!
//! Start at [`count`].

use super::families::{GroupClasses, families};
use super::records::Pages;
use crate::client::Shards;
use crate::condition::{Bound, NONE, Translator, all_of, any_of, filter_fields, not};
use crate::limits::{GROUPS_MAX, LOOKUP_BYTES_MAX, NUMBERS_PER_PARAMETER_MAX, PATTERNS_MAX, SPANS_PER_SLOW_TRACE};
use crate::row_binary::RowReader;
use crate::rows::{Row, build_batches};
use crate::schema::read_columns;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::{AttributeScope, CollectorId, Field, Filter, RecordField, Signal, SpanStatus, TimeRange, ValueKind};
use record_store::traffic::EXAMPLE_NANOS_MIN;
use record_store::{
    CountedBatch, CountedGroup, Counts, ExternalPages, FetchError, FetchWatch, Grouping, Longest, RecordPredicate,
    SlotCounts, SpanCounts, TakeCounts, TimeSlots,
};
use std::collections::{BTreeMap, BTreeSet};

const NANOS: &str = "toUnixTimestamp64Nano(time)";

/// For each collector, the sequences of the newest record of each group.
type Newest = BTreeMap<CollectorId, Vec<u64>>;

/// How the records of a selection are counted.
struct Plan {
    /// The columns that tell groups apart.
    columns: BTreeSet<&'static str>,
    /// The SQL for the attributes that do.
    attributes: Option<String>,
    /// What the record of a group must match.
    evaluated: Vec<Filter>,
    /// The conditions for a record to be counted: those that are exact, and those that leave a rest.
    exact: String,
    surely: Option<String>,
}

pub(super) fn count(
    pages: &Pages,
    grouping: Grouping<'_>,
    evaluate: RecordPredicate<'_>,
    watch: &dyn FetchWatch,
    take: TakeCounts<'_>,
) -> Result<(), FetchError> {
    let view = &pages.records.view;
    let signal = pages.records.signal;
    let (plan, mut parameters) =
        pages.translating(evaluate, watch, |translator| Plan::new(&pages.filter, grouping, signal, translator));
    // Give up, so that the caller scans the records, if ClickHouse could count nothing or cannot take the statement.
    // Calls also need an exact filter: ClickHouse pairs the spans, and the pairs cannot be corrected afterwards.
    let is_whole =
        |plan: &Plan| grouping.spans != SpanCounts::Calls || (plan.evaluated.is_empty() && plan.surely.is_none());
    let plan = plan.ok_or(FetchError::Unsupported)?;
    if !is_whole(&plan) || plan.surely.as_deref() == Some(NONE) {
        return Err(FetchError::Unsupported);
    }
    if !parameters.fit() {
        return Err(FetchError::TooLarge);
    }
    let counted = pages.and(all_of([plan.exact.clone()].into_iter().chain(plan.surely.clone())), parameters.clone());
    let statement = plan.statement(&counted, grouping);
    let groups_max = if grouping.spans == SpanCounts::Patterns { PATTERNS_MAX } else { GROUPS_MAX };
    let evaluated = Filter::And(plan.evaluated);
    let mut classes = GroupClasses::default();
    let mut newest = Newest::new();
    let mut total = 0;
    // Each group arrives with one record that represents it, and the scan's filter tests that record. The records are
    // renumbered so that their batches keep the order of the groups. A group that fails the filter loses its counts but
    // keeps its index, so groups and records stay aligned.
    view.fetch_portions(&statement, grouping.bytes_max, watch, |input| {
        let read = input.whole_rows(|row| Some((Row::read(row, signal)?, read_group(row)?)));
        let (rows, mut groups): (Vec<_>, Vec<_>) = read.into_iter().unzip();
        let first = total;
        let count = rows.len();
        total += count;
        if total > groups_max {
            return Err(FetchError::TooLarge);
        }
        let rows = Vec::from_iter((first as u64..).zip(rows).map(|(number, row): (u64, Row<'_>)| row.numbered(number)));
        let streams = view.find_streams(rows.iter().map(|row| row.stream).collect(), pages.starts, watch)?;
        let batches = build_batches(signal, rows.iter(), &|id| streams.get(&id).cloned());
        let batches = batches.ok_or_else(|| view.malformed("a group has an invalid value, or no stream"))?;
        for ((index, group), passes) in (first..).zip(&mut groups).zip(evaluate(&evaluated, &batches)?) {
            if !passes {
                group.slots.clear();
            }
            match grouping.spans {
                SpanCounts::Calls => classes.add(index, group),
                SpanCounts::Patterns => note_newest(group, &mut newest).ok_or(FetchError::Unsupported)?,
                SpanCounts::Plain | SpanCounts::Durations | SpanCounts::Classes | SpanCounts::TimeSeriesSet => {}
            }
        }
        let mut groups = groups.into_iter();
        let batches = batches
            .into_iter()
            .map(|records| CountedBatch { groups: groups.by_ref().take(records.len()).collect(), records });
        take(Counts { batches: batches.collect(), ..Counts::default() }).map(|()| count)
    })?;
    let families = if grouping.spans == SpanCounts::Calls {
        families(&counted, &classes, grouping.bytes_max, watch)?
    } else {
        Vec::new()
    };
    // The scan still has to fetch two kinds of records: those that may match but were not counted, and the newest
    // record of each pattern, since ClickHouse has only the hash of a pattern.
    let mut rest = Vec::from_iter(plan.surely.map(|surely| not(&surely)));
    rest.extend(selecting(&newest, &mut parameters)?);
    let rest = (!rest.is_empty()).then(|| Box::new(pages.and(any_of(rest), parameters)) as Box<dyn ExternalPages>);
    take(Counts { batches: Vec::new(), families, rest })
}

/// Notes the newest record of a group, in the group and in `all`.
fn note_newest(group: &mut CountedGroup, all: &mut Newest) -> Option<()> {
    // For patterns, the statement puts the time and the id of the newest record where an example would be. The id has
    // the sequence in its upper half and the collector in its lower half.
    let examples = group.slots.iter_mut().filter_map(|slot| slot.example.take());
    if let Some((_, id)) = examples.map(|(time, id)| (time, u128::from_le_bytes(id))).max() {
        let collector = CollectorId(u32::try_from(id & u128::from(u64::MAX)).ok()?);
        let sequence = u64::try_from(id >> 64).ok()?;
        group.newest = Some((collector, sequence));
        all.entry(collector).or_default().push(sequence);
    }
    Some(())
}

/// Conditions of which each of these records meets one.
fn selecting(newest: &Newest, parameters: &mut Parameters) -> Result<Vec<String>, FetchError> {
    let lists = newest
        .iter()
        .flat_map(|(collector, all)| all.chunks(NUMBERS_PER_PARAMETER_MAX).map(|list| (collector.0, list)));
    let conditions = Vec::from_iter(lists.map(|(collector, list)| {
        format!(
            "(collector = {} AND sequence IN {})",
            parameters.number("UInt32", collector),
            parameters.list("UInt64", list)
        )
    }));
    if parameters.fit() { Ok(conditions) } else { Err(FetchError::TooLarge) }
}

pub(super) fn keep_longest(
    pages: &Pages,
    longest: Longest,
    evaluate: RecordPredicate<'_>,
    watch: &dyn FetchWatch,
) -> Result<(Box<dyn ExternalPages>, u64), FetchError> {
    // The threshold may come only from spans that surely match. A long span that the scan later rejects would raise it,
    // and real results would be left out.
    let (surely, mut parameters) =
        pages.translating(evaluate, watch, |translator| translator.translate(&pages.filter, Bound::Surely).sql);
    if pages.records.signal != Signal::Spans || surely == NONE {
        return Err(FetchError::Unsupported);
    }
    let matches = format!("FROM {} WHERE {}", pages.records.table(), all_of([pages.condition.clone(), surely.clone()]));
    let (count, durations) = match longest {
        Longest::Spans(count) => (count, format!("SELECT duration AS longest {matches}")),
        Longest::Traces(count) => {
            let spans = parameters.number("UInt64", count.saturating_mul(SPANS_PER_SLOW_TRACE));
            let spans = format!(
                "SELECT trace_id, duration {matches} AND notEmpty(trace_id) ORDER BY duration DESC LIMIT {spans}"
            );
            (count, format!("SELECT max(duration) AS longest FROM ({spans}) GROUP BY trace_id"))
        }
    };
    // The threshold is the duration of the last result. With too few matches there is no such row, and the caller scans
    // all records.
    let before = parameters.number("UInt64", count.checked_sub(1).ok_or(FetchError::Unsupported)?);
    let least =
        fetch_number(pages, watch, format!("{durations} ORDER BY longest DESC LIMIT 1 OFFSET {before}"), &parameters)?;
    let least = parameters.number("Int64", least);
    let shorter =
        fetch_number(pages, watch, format!("SELECT toInt64(count()) {matches} AND duration < {least}"), &parameters)?;
    // Spans that only may match are kept whatever their duration, because the scan has to test and count them.
    Ok((
        Box::new(pages.and(any_of([format!("duration >= {least}"), not(&surely)]), parameters)),
        shorter.unsigned_abs(),
    ))
}

/// Runs a query whose result is a single integer.
fn fetch_number(
    pages: &Pages,
    watch: &dyn FetchWatch,
    sql: String,
    parameters: &Parameters,
) -> Result<i64, FetchError> {
    let statement = Statement { sql, parameters: parameters.clone() };
    pages
        .records
        .view
        .fetch_rows(&statement, Shards::All, LOOKUP_BYTES_MAX, watch, |row| row.i64())?
        .first()
        .copied()
        .ok_or(FetchError::Unsupported)
}

impl Plan {
    /// `None` if a field of the grouping cannot tell groups apart.
    fn new(filter: &Filter, grouping: Grouping<'_>, signal: Signal, translator: &mut Translator<'_>) -> Option<Plan> {
        let mut fields = Vec::from_iter(grouping.fields);
        let mut evaluated = Vec::new();
        let mut exact = Vec::new();
        let mut surely = Vec::new();
        for condition in conjuncts(filter) {
            let before = translator.parameters.clone();
            let condition_fields = filter_fields(condition);
            let translated = translator.translate(condition, Bound::Surely);
            if translated.is_exact {
                exact.push(translated.sql);
            } else if condition_fields
                .iter()
                .all(|field| **field != Field::Body && field_columns(field, signal).is_some())
            {
                // The groups are split by the fields of this condition, so one record decides for its whole group. The
                // SQL is not used, and its parameters are taken back.
                translator.parameters = before;
                fields.extend(condition_fields);
                evaluated.push(condition.clone());
            } else {
                surely.push(translated.sql);
            }
        }
        let mut columns = BTreeSet::new();
        let mut keys = Vec::new();
        for field in fields {
            columns.extend(field_columns(field, signal)?);
            if let Field::Attribute(key) | Field::Scoped(AttributeScope::Record, key) = field {
                keys.push(&**key);
                columns.extend(
                    (matches!(field, Field::Attribute(_)) && translator.may_be_of_streams(key)).then_some("stream"),
                );
            }
        }
        columns.extend(match grouping.spans {
            SpanCounts::Plain | SpanCounts::Durations => &[][..],
            SpanCounts::Classes | SpanCounts::TimeSeriesSet => &["class"],
            SpanCounts::Calls => &["class", "roles"],
            SpanCounts::Patterns => &["pattern"],
        });
        let attributes = (!keys.is_empty()).then(|| translator.attributes_for(&keys));
        Some(Plan {
            columns,
            attributes,
            evaluated,
            exact: all_of(exact),
            surely: (!surely.is_empty()).then(|| all_of(surely)),
        })
    }

    /// One row for each group: a record, and then what [`read_group`] reads.
    fn statement(&self, pages: &Pages, grouping: Grouping<'_>) -> Statement {
        let mut parameters = pages.parameters.clone();
        let slot = match grouping.slots {
            TimeSlots::At(starts) => {
                let is_from = starts.iter().map(|start| format!("({NANOS} >= {})", parameters.number("Int64", start)));
                Vec::from_iter(is_from.chain(["toInt64(0)".to_owned()])).join(" + ")
            }
            TimeSlots::Even { origin, width } => {
                // The first slot begins before 1970, so that the division rounds down.
                let first = parameters.number("Int64", origin.rem_euclid(*width) - width);
                format!("intDiv({NANOS} - {first}, {})", parameters.number("Int64", width))
            }
        };
        let none = "(toInt64(0), toFixedString('', 16))";
        let (rounded, example) = match grouping.spans {
            SpanCounts::Plain => ("toInt64(0)".to_owned(), none.to_owned()),
            SpanCounts::Patterns => {
                ("toInt64(0)".to_owned(), format!("max(({NANOS}, bitShiftLeft(toUInt128(sequence), 64) + collector))"))
            }
            SpanCounts::Durations | SpanCounts::Classes | SpanCounts::Calls => {
                (bucket_start("duration"), none.to_owned())
            }
            SpanCounts::TimeSeriesSet => (
                "greatest(duration, 4) - greatest(duration, 4) % intDiv(roundToExp2(greatest(duration, 4)), 4)"
                    .to_owned(),
                format!(
                    "maxIf((duration, trace_id), duration >= {EXAMPLE_NANOS_MIN} OR status = {})",
                    SpanStatus::Error.number()
                ),
            ),
        };
        let durations = if matches!(grouping.spans, SpanCounts::Plain | SpanCounts::Patterns) {
            "emptyArrayUInt8()"
        } else {
            "groupArray((toInt64(rounded), records))"
        };
        // The constant is for a count without any other key.
        let names = || self.columns.iter().copied().chain(self.attributes.as_ref().map(|_| "entries")).chain(["one"]);
        let keys = Vec::from_iter(names()).join(", ");
        let entries = self.attributes.as_ref().map_or_else(String::new, |sql| format!("{sql} AS entries, "));
        let columns: String = self.columns.iter().map(|column| format!("{column}, ")).collect();
        // Three levels of grouping: by duration bucket within a time slot, by time slot, and by group.
        let by_duration = format!(
            "SELECT {columns}{entries}materialize(1) AS one, {slot} AS slot, {rounded} AS rounded, any(stream) AS any_stream, \
             min({NANOS}) AS first_time, max({NANOS}) AS last_time, count() AS records, {example} AS slowest \
             FROM {} WHERE {} GROUP BY {keys}, slot, rounded",
            pages.records.table(),
            pages.condition
        );
        let by_slot = format!(
            "SELECT {keys}, any(any_stream) AS slot_stream, sum(records) AS slot_records, \
             (min(first_time), max(last_time), slot_records, {durations}, max(slowest)) AS counts FROM ({by_duration}) GROUP BY {keys}, slot"
        );
        let marks = [("class", "String", ""), ("roles", "UInt8", "")];
        let record = Vec::from_iter(
            read_columns(pages.records.signal).chain(marks).map(|(name, kind, _)| self.value(name, kind)),
        );
        // The limit allows one group more than the maximum, so that the caller can tell a truncated result.
        let sql = format!(
            "SELECT {}, groupArray(counts) FROM ({by_slot}) GROUP BY {keys} ORDER BY sum(slot_records) DESC LIMIT {}",
            record.join(", "),
            GROUPS_MAX + 1
        );
        Statement { sql, parameters }
    }

    /// The SQL for a column of a group's record.
    fn value(&self, column: &str, kind: &str) -> String {
        match (column, self.attributes.is_some()) {
            ("stream", _) => "any(slot_stream)".to_owned(),
            ("attributes", true) => "arrayMap(entry -> (entry.1, entry.2), entries)".to_owned(),
            ("attribute_kinds", true) => "entries.3".to_owned(),
            _ if self.columns.contains(column) => column.to_owned(),
            ("body_kind", _) => format!("toUInt8({})", ValueKind::Str as u8),
            _ => format!("defaultValueOfTypeName('{}')", kind.replace('\'', "\\'")),
        }
    }
}

/// The SQL for the shortest duration of the bucket of a duration; see [`record_store::traffic::Durations`].
pub(super) fn bucket_start(nanos: &str) -> String {
    // A duration is rounded down to a multiple of 1, 2 or 5 hundredths of its power of ten, for a leading digit of 1, 2
    // to 4, or 5 to 9. These are the buckets of the embedded store, so both give the same percentiles.
    let decades = Vec::from_iter((3..=18).map(|exponent| 10_i64.pow(exponent).to_string())).join(", ");
    let nanos = format!("greatest({nanos}, 0)");
    let unit = "unit";
    format!(
        "{nanos} - {nanos} % ((intDiv(roundDown({nanos}, CAST([100, {decades}], 'Array(Int64)')), 100) AS {unit}) \
         * multiIf({nanos} < 200 * {unit}, 1, {nanos} < 500 * {unit}, 2, 5))"
    )
}

/// The conditions that must all hold.
fn conjuncts(filter: &Filter) -> Vec<&Filter> {
    match filter {
        Filter::And(all) => all.iter().flat_map(conjuncts).collect(),
        other => vec![other],
    }
}

/// The columns that a field is made of, besides attributes. `None` for a field that hardly two records share.
fn field_columns(field: &Field, signal: Signal) -> Option<&'static [&'static str]> {
    let is_span = signal == Signal::Spans;
    Some(match field {
        Field::Service => &["sender"],
        Field::ScopeName | Field::Record(RecordField::ScopeVersion) => &["stream"],
        Field::Scoped(AttributeScope::Resource | AttributeScope::Instrumentation, _) => &["stream"],
        Field::Attribute(_) | Field::Scoped(AttributeScope::Record, _) => &[],
        Field::Level | Field::Record(RecordField::SeverityNumber | RecordField::SeverityText) if is_span => {
            &["severity", "status"]
        }
        Field::Level | Field::Record(RecordField::SeverityNumber | RecordField::SeverityText) => {
            &["severity", "severity_text"]
        }
        Field::Record(RecordField::Kind) if is_span => &["kind"],
        Field::Record(RecordField::Status) if is_span => &["status"],
        Field::Record(RecordField::Name) if is_span => &["body"],
        Field::EventName if !is_span => &["event_name"],
        Field::Body => &["body", "body_kind"],
        Field::Time | Field::TraceId | Field::SpanId | Field::EventName | Field::BodyPath(_) | Field::Record(_) => {
            return None;
        }
    })
}

fn read_group(row: &mut RowReader<'_>) -> Option<CountedGroup> {
    Some(CountedGroup { class: row.bytes()?.into(), roles: row.u8()?, newest: None, slots: row.list(read_slot)? })
}

/// Reads the counts of a group in one time slot.
fn read_slot(row: &mut RowReader<'_>) -> Option<SlotCounts> {
    Some(SlotCounts {
        times: TimeRange { start: Timestamp(row.i64()?), end: Timestamp(row.i64()?.saturating_add(1)) },
        records: row.u64()?,
        durations: row.list(|row| Some((row.i64()?, row.u64()?)))?,
        example: Some((row.i64()?, row.fixed()?)).filter(|example| *example != (0, [0; 16])),
    })
}
