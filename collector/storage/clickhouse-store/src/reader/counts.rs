//! Has ClickHouse count records in groups, and find how long the longest spans are.
//!
//! Start at [`count`].

use super::families::{GroupClasses, families};
use super::plan::{NANOS, Plan, slot_number};
use super::records::Pages;
use super::rollups::{CountSources, Rollup, RollupRequest};
use crate::client::Shards;
use crate::condition::{Bound, NONE, all_of, any_of, not};
use crate::limits::{GROUPS_MAX, LOOKUP_BYTES_MAX, NUMBERS_PER_PARAMETER_MAX, PATTERNS_MAX, SPANS_PER_SLOW_TRACE};
use crate::row_binary::RowReader;
use crate::rows::{Row, build_batches};
use crate::schema::read_columns;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::{CollectorId, Filter, Signal, SpanStatus, TimeRange};
use record_store::traffic::EXAMPLE_NANOS_MIN;
use record_store::{
    CountedBatch, CountedGroup, Counts, ExternalPages, FetchError, FetchWatch, Grouping, Longest, RecordPredicate,
    SlotCounts, SpanCounts, TakeCounts, TimeSlots,
};
use std::collections::{BTreeMap, BTreeSet};

/// The SQL for the time and the id of a group's newest record.
pub(super) const NEWEST: &str = "max((toUnixTimestamp64Nano(time), bitShiftLeft(toUInt128(sequence), 64) + collector))";

/// The newest record of each group.
#[derive(Default)]
struct Newest {
    sequences: BTreeMap<CollectorId, Vec<u64>>,
    /// Their times, so that ClickHouse can use the primary key.
    seconds: BTreeSet<u64>,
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
    let request =
        RollupRequest { candidates: candidates(grouping.spans), fields: grouping.fields, slots: grouping.slots };
    let mut sources = CountSources::new(pages, request, evaluate, watch);
    let (plan, mut parameters) =
        sources.records.translating(evaluate, watch, |translator| Plan::new(&sources, grouping.fields, translator));
    let mut plan = plan.ok_or(FetchError::Unsupported)?;
    // Calls need an exact filter: ClickHouse pairs the spans, and the pairs cannot be corrected afterwards.
    if grouping.spans == SpanCounts::Calls && !(plan.evaluated.is_empty() && plan.surely.is_empty()) {
        return Err(FetchError::Unsupported);
    }
    plan.columns.extend(match grouping.spans {
        SpanCounts::Plain | SpanCounts::Durations => &[][..],
        SpanCounts::Classes | SpanCounts::TimeSeriesSet => &["class"],
        SpanCounts::Calls => &["class", "roles"],
        SpanCounts::Patterns => &["pattern"],
    });
    sources.restrict(all_of(plan.exact.clone()), parameters.clone());
    let statement = build_statement(&plan, &sources, grouping);
    if !statement.fits() {
        return Err(FetchError::TooLarge);
    }
    let groups_max = if grouping.spans == SpanCounts::Patterns { PATTERNS_MAX } else { GROUPS_MAX };
    let evaluated = Filter::And(plan.evaluated.clone());
    let mut has_rest = false;
    let mut classes = GroupClasses::default();
    let mut newest = Newest::default();
    let mut total = 0;
    // Each group arrives with one record that represents it, and the scan's filter tests that record. The records are
    // renumbered so that their batches keep the order of the groups. A group that fails the filter loses its counts but
    // keeps its index, so groups and records stay aligned.
    view.fetch_portions(&statement, grouping.bytes_max, watch, |input| {
        let read = input.whole_rows(|row| Some((Row::read(row, signal)?, read_group(row)?)));
        let count = read.len();
        // Groups that are in doubt come without counts.
        let (rows, mut groups): (Vec<_>, Vec<_>) =
            read.into_iter().filter(|(_, group)| !group.slots.is_empty()).unzip();
        has_rest |= rows.len() < count;
        let first = total;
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
        families(&sources, &classes, grouping.bytes_max, watch)?
    } else {
        Vec::new()
    };
    // The scan still has to fetch two kinds of records: those that may match but were not counted, and the newest
    // record of each pattern, since ClickHouse has only the hash of a pattern.
    let mut rest = Vec::from_iter(has_rest.then(|| not(&plan.is_sure_record())));
    rest.extend(selecting(&newest, &mut parameters)?);
    let rest = (!rest.is_empty()).then(|| Box::new(pages.and(any_of(rest), parameters)) as Box<dyn ExternalPages>);
    take(Counts { batches: Vec::new(), families, rest })
}

/// Notes the newest record of a group, in the group and in `all`.
fn note_newest(group: &mut CountedGroup, all: &mut Newest) -> Option<()> {
    // For patterns, the statement puts the time and the id of the newest record where an example would be. The id has
    // the sequence in its upper half and the collector in its lower half.
    let examples = group.slots.iter_mut().filter_map(|slot| slot.example.take());
    if let Some((time, id)) = examples.map(|(time, id)| (time, u128::from_le_bytes(id))).max() {
        let collector = CollectorId(u32::try_from(id & u128::from(u64::MAX)).ok()?);
        let sequence = u64::try_from(id >> 64).ok()?;
        group.newest = Some((collector, sequence));
        all.sequences.entry(collector).or_default().push(sequence);
        all.seconds.insert(u64::try_from(time / 1_000_000_000).ok()?);
    }
    Some(())
}

/// The condition for these records; `None` without any.
fn selecting(newest: &Newest, parameters: &mut Parameters) -> Result<Option<String>, FetchError> {
    if newest.seconds.is_empty() {
        return Ok(None);
    }
    let is_in_time = format!("toRelativeSecondNum(time) IN {}", parameters.long_list(newest.seconds.iter().copied()));
    let lists = newest
        .sequences
        .iter()
        .flat_map(|(collector, all)| all.chunks(NUMBERS_PER_PARAMETER_MAX).map(|list| (collector.0, list)));
    let conditions = Vec::from_iter(lists.map(|(collector, list)| {
        format!(
            "(collector = {} AND sequence IN {})",
            parameters.number("UInt32", collector),
            parameters.list("UInt64", list)
        )
    }));
    if parameters.fit() { Ok(Some(all_of([is_in_time, any_of(conditions)]))) } else { Err(FetchError::TooLarge) }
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

/// One row for each group: a record, and then what [`read_group`] reads.
fn build_statement(plan: &Plan, sources: &CountSources, grouping: Grouping<'_>) -> Statement {
    let pages = &sources.records;
    let mut parameters = pages.parameters.clone();
    let slot = slot_number(grouping.slots, &mut parameters);
    let keys = plan.key_names();
    let expressions = plan.key_expressions();
    let [of_records, of_rollup] = details(grouping.spans);
    let mut by_slot = format!(
        "SELECT {expressions}, {slot} AS slot, any(stream) AS slot_stream, count() AS slot_records, \
         (min({NANOS}), max({NANOS}), slot_records, {of_records}) AS counts FROM {} WHERE {} GROUP BY {keys}, slot",
        pages.records.table(),
        pages.condition
    );
    if let Some(rolled_up) = &sources.rolled_up {
        let rollup = if rolled_up.rollup == Rollup::Calls { Rollup::Operations } else { rolled_up.rollup };
        let rows = rolled_up.rows(rollup, &mut parameters);
        let is_by_minute = matches!(grouping.slots, TimeSlots::Even { width: 60_000_000_000, .. });
        by_slot += &format!(" UNION ALL SELECT {expressions}, {slot} AS slot, ");
        // Nearly each such row is a slot already, and merging them takes six times as long as passing them on.
        by_slot += &if grouping.spans == SpanCounts::TimeSeriesSet && is_by_minute {
            format!("stream, record_count, ({NANOS}, last_nanos, record_count, steps, example) {rows}")
        } else {
            format!(
                "any(stream), sum(record_count), (min({NANOS}), max(last_nanos), sum(record_count), {of_rollup}) {rows} GROUP BY {keys}, slot"
            )
        };
    }
    let marks = [("class", "String", ""), ("roles", "UInt8", "")];
    let record =
        Vec::from_iter(read_columns(pages.records.signal).chain(marks).map(|(name, kind, _)| {
            if name == "stream" { "any(slot_stream)".to_owned() } else { plan.value(name, kind) }
        }));
    // The limit allows one group more than the maximum, so that the caller can tell a truncated result.
    let sql = format!(
        "SELECT {}, if({}, groupArray(counts), []) FROM ({by_slot}) GROUP BY {keys} ORDER BY sum(slot_records) DESC LIMIT {}",
        record.join(", "),
        plan.is_sure_group(),
        GROUPS_MAX + 1
    );
    Statement { sql, parameters }
}

/// The rollups that have what a count needs.
fn candidates(spans: SpanCounts) -> &'static [Rollup] {
    match spans {
        SpanCounts::Plain => &[Rollup::Streams, Rollup::Operations],
        SpanCounts::Patterns => &[Rollup::Patterns],
        SpanCounts::Durations | SpanCounts::Classes | SpanCounts::TimeSeriesSet => &[Rollup::Operations],
        SpanCounts::Calls => &[Rollup::Calls],
    }
}

/// The SQL for the durations and the example of a slot: from records, and from a rollup.
fn details(spans: SpanCounts) -> [String; 2] {
    let none = "(toInt64(0), toFixedString('', 16))";
    match spans {
        SpanCounts::Plain => [none; 2].map(|example| format!("emptyArrayUInt8(), {example}")),
        SpanCounts::Patterns => [NEWEST, "max(newest)"].map(|newest| format!("emptyArrayUInt8(), {newest}")),
        SpanCounts::Durations | SpanCounts::Classes | SpanCounts::Calls => {
            [&counts_by(&bucket_start("duration")), "sumMap(buckets)"].map(|durations| format!("{durations}, {none}"))
        }
        SpanCounts::TimeSeriesSet => {
            [format!("{}, {}", counts_by(&step_start("duration")), example()), "sumMap(steps), max(example)".to_owned()]
        }
    }
}

/// The SQL for a map from the values of an integer to their numbers of rows. `sumMap` takes twice as long with two arrays.
pub(super) fn counts_by(key: &str) -> String {
    format!("sumMap(map(toInt64({key}), toUInt64(1)))")
}

/// The SQL for the duration and the trace of the slowest span that may be an example.
pub(super) fn example() -> String {
    format!("maxIf((duration, trace_id), duration >= {EXAMPLE_NANOS_MIN} OR status = {})", SpanStatus::Error.number())
}

/// The SQL for the shortest duration of a [step](record_store::traffic::duration_step).
pub(super) fn step_start(nanos: &str) -> String {
    let nanos = format!("greatest({nanos}, 4)");
    format!("{nanos} - {nanos} % intDiv(roundToExp2({nanos}), 4)")
}

/// The SQL for the shortest duration of the bucket of a duration; see [`record_store::traffic::Durations`].
pub(super) fn bucket_start(nanos: &str) -> String {
    // A duration is rounded down to a multiple of 1, 2 or 5 hundredths of its power of ten, for a leading digit of 1, 2
    // to 4, or 5 to 9. These are the buckets of the embedded store, so both give the same percentiles.
    let decades = Vec::from_iter((3..=18).map(|exponent| 10_i64.pow(exponent).to_string())).join(", ");
    let nanos = format!("greatest({nanos}, 0)");
    let unit = format!("intDiv(roundDown({nanos}, CAST([100, {decades}], 'Array(Int64)')), 100)");
    format!("{nanos} - {nanos} % ({unit} * multiIf({nanos} < 200 * {unit}, 1, {nanos} < 500 * {unit}, 2, 5))")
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
