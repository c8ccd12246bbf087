//! Messages of level warn or above that were not there before, or were far fewer.
//!
//! Shapes are joined into patterns first, so that a message with a name in it is one finding.

use crate::bursts::{Bursts, with_recurrences};
use crate::cache::{stable_length, stable_start};
use crate::cause::common_error;
use crate::context::{FindingsContext, QUIET_CASES};
use crate::episodes::{BAD_MIN, Cell, Episode, calm_baseline, episodes, likelier, runs, sum, whole};
use crate::evidence::Evidence;
use crate::finding::{NewPattern, PatternSource};
use crate::gateways;
use crate::measured::count_matches;
use crate::observations::observations;
use crate::related::RelatedFinding;
use crate::releases::TimeSeries;
use crate::sample::shape_key;
use crate::shared::{SAMPLE_RECORDS, shared};
use basics::Timestamp;
use executor::QueryError;
use executor::scanning::{
    CountedPattern, JoinedPattern, PatternCell, PatternGrouping, ScanResult, count_patterns, join_patterns,
};
use insights::grid::CELLS;
use insights::query_text::{FoldedShape, excluded_texts, for_service, for_texts, shape_texts, without};
use model::{Level, Record, Signal, TimeRange};
use record_store::Snapshot;
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::time::Duration;
use text_index::{PLACEHOLDER, Splitter};

/// The log-likelihood ratio that an error needs if it was never seen before. Few patterns qualify, so few do by chance.
const LIKELIER_NEW: f64 = 8.0;
/// Most other patterns that a query excludes because they have all its words.
const EXCLUDED_MAX: usize = 3;
/// Most patterns whose records are read, whatever was requested: each takes several searches.
const EXAMINED_MAX: usize = 300;
/// Beyond those, a watcher examines this many of the clearest patterns of each service, and as many of its latest. So a flood
/// of messages hides neither those of another service nor a later one.
const EXAMINED_PER_SERVICE: usize = 5;
/// This many patterns of Kubernetes events do not count against the limit of findings.
const EVENT_PATTERNS_MAX: usize = 200;
/// What is meant by trouble.
const TROUBLE: &str = "level>=warn";
/// The records that are looked at during an episode: of its pattern, and of the others of its service. Those of a rare
/// pattern are each in another row group, which takes a millisecond to read.
const DURING_RECORDS: usize = 100;
/// A search for samples covers at most the time in which about this many records are logged, and twice that for the
/// others of a service. Otherwise a search for something rare would read all records.
const SEARCHED_RECORDS: u64 = 32_768;

/// The newest records of a pattern, whose exception it is named after.
pub(crate) const DESCRIBED_RECORDS: usize = 20;

/// An episode of a pattern.
struct Candidate<'a> {
    service: &'a str,
    pattern: &'a JoinedPattern,
    /// All patterns of the service.
    all: &'a [JoinedPattern],
    episode: Episode,
    bursts: Bursts,
}

/// The clearest new patterns.
pub(crate) fn new_patterns(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    series: &TimeSeries,
    evidence: Evidence<'_>,
) -> Result<Vec<RelatedFinding>, QueryError> {
    // Count warnings and errors by service and shape, and join similar shapes into patterns.
    let Some(scan) = count_troubles(context, logs)? else { return Ok(Vec::new()) };
    let grid = context.grid;
    let logged = &series.logged;
    let mut by_service: BTreeMap<Box<str>, Vec<CountedPattern>> = BTreeMap::new();
    for counted in scan.outputs {
        let Some(service) = &counted.service else { continue };
        by_service.entry(context.names.label(service)).or_default().push(counted);
    }
    let joined = by_service.into_iter().map(|(service, shapes)| (service, join_patterns(shapes, context.guard)));
    let joined: Vec<(Box<str>, Vec<JoinedPattern>)> = joined.collect();
    // A count is compared with elapsed time.
    // Where only trouble is logged, a calm time has spans and no records.
    let troubles: u64 = joined.iter().flat_map(|(_, all)| all).map(|pattern| pattern.all.count()).sum();
    let watched = if troubles >= logged.records { &series.heard[..] } else { &logged.cells[..] };
    let without_records: Vec<Cell> = watched
        .iter()
        .enumerate()
        .map(|(cell, is_logged): (usize, &bool)| if *is_logged { grid.weight(cell) } else { 0 })
        .map(|all| Cell { all, bad: 0 })
        .collect();
    let by_load = weighted_by_load(&without_records, &evidence.time_series.totals);
    // Find the episodes of each pattern. The search uses the lower threshold, which only a message that was never seen
    // may keep.
    let mut fresh: Vec<Candidate<'_>> = Vec::new();
    for (service, all) in &joined {
        for pattern in all {
            if let Err(stop) = context.guard.spend(pattern.all.cells.len() * CELLS) {
                context.count(0, Some(stop.cut_short()?), Default::default());
                return Ok(Vec::new());
            }
            let mut cells = by_load.clone();
            for times in &pattern.all.cells {
                cells[times.cell].bad += times.count;
            }
            let mut joined_until = 0;
            let mut uncut = episodes(&cells, context.range_from(), LIKELIER_NEW);
            // A message that a timer writes has not risen because the load has fallen.
            uncut.retain(|episode| {
                let per_time =
                    |range: Range<usize>| Cell { all: sum(&without_records[range.clone()]).all, ..sum(&cells[range]) };
                let outside = per_time(0..episode.from).and(per_time(episode.until..CELLS));
                by_load == without_records || per_time(episode.from..episode.until).share() > 2.0 * outside.share()
            });
            for episode in uncut.into_iter().flat_map(|episode| cut_at_boundaries(context, &cells, episode)) {
                // A rare message may be absent from a short time by chance.
                let before = sum(&cells[..episode.from]);
                let is_new = before.bad == 0 && likelier(episode.within, before) >= LIKELIER_NEW;
                if episode.from < joined_until || (!is_new && episode.likelier < context.likelier_min) {
                    continue;
                }
                let (episode, bursts) = with_recurrences(episode, &cells, grid, &|pause| has_recovery(context, pause));
                joined_until = episode.until;
                // It may have ended in the range's first cell, and yet before the range.
                if within(pattern, episode.from..episode.until).any(|times| times.last >= context.request.range.start.0)
                {
                    fresh.push(Candidate { service, pattern, all, episode, bursts });
                }
            }
        }
    }
    // Records are read only for the clearest episodes, and each search is limited to a time that depends on the log
    // rate.
    fresh.sort_by(|left, right| right.episode.likelier.total_cmp(&left.episode.likelier));
    fresh.sort_by_key(|candidate| !context.is_current(candidate.episode));
    let cell_width = grid.time(1).since(grid.time(0));
    let busy_seconds = cell_width.as_secs_f64() * logged.cells.iter().filter(|is_logged| **is_logged).count() as f64;
    let searched = Duration::try_from_secs_f64(busy_seconds * SEARCHED_RECORDS as f64 / logged.records as f64);
    let searched = match searched {
        Ok(searched) if logged.records > SEARCHED_RECORDS => stable_length(searched),
        _ => Duration::MAX,
    };
    let mut found: Vec<RelatedFinding> = Vec::new();
    let mut event_count = 0;
    let leading = if context.is_watched { leading_of_each_service(&fresh) } else { BTreeSet::new() };
    for (index, candidate) in fresh.into_iter().enumerate() {
        let is_beyond = index - event_count.min(EVENT_PATTERNS_MAX) >= context.request.limit.min(EXAMINED_MAX);
        if is_beyond && !leading.contains(&index) {
            context.has_more = true;
            continue;
        }
        let Some(pattern) = described(context, SampledLogs { snapshot: logs, searched }, &candidate)? else { continue };
        // Every rollout has warnings among its events. Those that matter lead to a fault of the platform.
        if pattern.record.as_ref().is_some_and(|record| record.stream.is_of_events()) {
            event_count += 1;
            continue;
        }
        // Patterns that differ only far into a stack trace have one query.
        if !found.iter().filter_map(RelatedFinding::pattern).any(|known: &NewPattern| {
            known.query == pattern.query && !known.counted.intersect(pattern.counted).is_empty()
        }) {
            let shapes = candidate.pattern.shapes.iter().map(|(shape, _)| shape_key(shape)).collect();
            found.push(RelatedFinding::from_lines(pattern, evidence.sample, &shapes));
        }
    }
    Ok(found)
}

/// The indexes of the first candidates of each service, and of those that began last.
fn leading_of_each_service(candidates: &[Candidate<'_>]) -> BTreeSet<usize> {
    let mut by_service: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (index, candidate) in candidates.iter().enumerate() {
        by_service.entry(candidate.service).or_default().push(index);
    }
    let mut leading = BTreeSet::new();
    for mut indexes in by_service.into_values() {
        leading.extend(indexes.iter().take(EXAMINED_PER_SERVICE));
        indexes.sort_by_key(|index| std::cmp::Reverse(candidates[*index].episode.from));
        leading.extend(indexes.iter().take(EXAMINED_PER_SERVICE));
    }
    leading
}

/// Counts warnings and errors by service, shape and cell. A shape may occur more than once. `None` if they could not all be counted.
fn count_troubles(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
) -> Result<Option<ScanResult<CountedPattern>>, QueryError> {
    let Some(trouble) = context.parse(TROUBLE, Signal::Logs) else { return Ok(None) };
    let grid = context.grid;
    let guard = context.guard;
    let grouping =
        PatternGrouping { is_by_service: true, cell_of: &|time| grid.cell(time), slots: &grid.slots(), only: None };
    let scan = context.scan(logs, context.window(), &grid.width().to_string(), &|piece| {
        count_patterns(&piece.snapshot, &trouble, piece.range, grouping, guard)
    })?;
    let Some(mut scan) = scan else { return Ok(None) };
    context.scanned += scan.scanned;
    // Cached counts are numbered by the cells of an earlier grid.
    for counts in scan.outputs.iter_mut().flat_map(|pattern| &mut pattern.cells) {
        counts.cell = grid.cell(counts.first).unwrap_or(counts.cell);
    }
    Ok(Some(scan))
}

/// Gives more weight to the cells that have at least twice the spans of the first quarter. An error that one request in 500 has
/// always had is not new when the morning's traffic arrives. Failed spans are no load: their retries come with the errors.
fn weighted_by_load(times: &[Cell], spans: &[Cell]) -> Vec<Cell> {
    let succeeded: Vec<u64> = spans.iter().map(|spans| spans.all - spans.bad).collect();
    let loads = times.iter().zip(&succeeded).filter(|(time, spans)| time.all > 0 && **spans > 0);
    let loads: Vec<f64> = loads.map(|(time, spans)| *spans as f64 / time.all as f64).collect();
    let first = &loads[..loads.len().div_ceil(4)];
    let mut weighted = times.to_vec();
    if first.is_empty() {
        return weighted;
    }
    let usual = first.iter().sum::<f64>() / first.len() as f64;
    for (cell, spans) in weighted.iter_mut().zip(succeeded) {
        let weight = whole(spans as f64 / usual);
        if cell.all > 0 && weight >= 2 * cell.all {
            cell.all = weight;
        }
    }
    weighted
}

/// Cuts an episode at the pauses in which an incident ended.
fn cut_at_boundaries(context: &FindingsContext<'_>, cells: &[Cell], episode: Episode) -> Vec<Episode> {
    let per_cell = episode.within.bad as f64 / (episode.until - episode.from) as f64;
    let pauses: Vec<Range<usize>> = runs(episode.from..episode.until, |cell| cells[cell].bad == 0)
        .filter(|run| run.len() as f64 * per_cell >= f64::from(QUIET_CASES))
        .filter(|run| has_recovery(context, context.cell_times(run.start.saturating_sub(1)..run.end)))
        .collect();
    runs(episode.from..episode.until, |cell| !pauses.iter().any(|pause| pause.contains(&cell)))
        .map(|run| {
            let within = sum(&cells[run.clone()]);
            // A stray record between two faults has none of their evidence.
            let own = if pauses.is_empty() { episode.likelier } else { likelier(within, calm_baseline(cells)) };
            Episode { from: run.start, until: run.end, within, likelier: own.min(episode.likelier) }
        })
        .collect()
}

/// A message may accompany the fault of any service, so the end of any incident is a boundary.
fn has_recovery(context: &FindingsContext<'_>, pause: TimeRange) -> bool {
    context.recoveries.iter().any(|(_, time)| pause.contains(*time))
}

/// Describes records by their exception or by the fields of a gateway, where they have such. The newest are first.
pub(crate) fn describe_records(records: &[Record]) -> (PatternSource, Option<String>) {
    // A framework logs all exceptions behind the same words, so one pattern may have had several in turn.
    let newest = &records[..records.len().min(DESCRIBED_RECORDS)];
    match common_error(newest).or_else(|| common_error(&newest[..newest.len().min(1)])) {
        Some(error) if newest.iter().any(|record| record.attribute("exception.message").is_some()) => {
            (PatternSource::Exception, Some(error.into()))
        }
        Some(_) | None => gateways::describe(records).unwrap_or((PatternSource::Message, None)),
    }
}

/// Where samples come from.
#[derive(Clone, Copy)]
struct SampledLogs<'a> {
    snapshot: &'a Snapshot,
    /// The time in which [`SEARCHED_RECORDS`] are logged.
    searched: Duration,
}

/// `None` if its records are too few observations, or could not be counted.
fn described(
    context: &mut FindingsContext<'_>,
    logs: SampledLogs<'_>,
    candidate: &Candidate<'_>,
) -> Result<Option<NewPattern>, QueryError> {
    let Candidate { service, pattern, episode, bursts, .. } = *candidate;
    let times = || within(pattern, episode.from..episode.until);
    let since = Timestamp(times().map(|times| times.first).min().unwrap_or_default());
    let last = Timestamp(times().map(|times| times.last).max().unwrap_or_default());
    let counted = TimeRange { start: since, end: Timestamp(last.0.saturating_add(1)) };
    let baseline = TimeRange { end: since, ..context.window() };
    let mut records: u64 = times().map(|times| times.count).sum();
    let mut before: u64 = within(pattern, 0..episode.from).map(|times| times.count).sum();
    // A value that the newest of many records share may differ in earlier ones.
    let is_many = records > DURING_RECORDS as u64 || last.since(since) > logs.searched;
    let stretches = if is_many { split_into_stretches(counted) } else { vec![counted] };
    // The searched time ends with a record of the pattern, so that one is found however rare they are.
    let stretches: Vec<TimeRange> = stretches
        .into_iter()
        .map(|stretch| {
            let last = times().map(|times| Timestamp(times.last)).filter(|last| stretch.contains(*last)).max();
            let end = if stretch.end.since(stretch.start) > logs.searched { last } else { None };
            range_tail(
                TimeRange { end: end.map_or(stretch.end, |last| Timestamp(last.0 + 1)), ..stretch },
                logs.searched,
            )
        })
        .collect();
    let Records { mut those, others, query, is_exact } = sample(context, logs, candidate, counted, &stretches)?;
    // Without traces, one stall may log for seconds. A message that was never seen is evidence in each of them.
    let untraced =
        |record: &Record| if before == 0 { record.position.time.0.cast_unsigned() / 1_000_000_000 } else { 0 };
    let trace_of = |record: &Record| record.trace_id.map_or(untraced(record), |id| shape_key(&id.to_string()));
    let moments = observations(those.iter().map(|record| (trace_of(record), record.position.time.0)));
    // The newest records of a flood are all of one moment, but each stretch shows another.
    let moments = (moments as f64 * records as f64 / those.len().max(1) as f64).min(records as f64);
    let is_error = those.iter().any(|record| record.severity.level() >= Some(Level::Error));
    let least = if before == 0 && is_error { LIKELIER_NEW } else { context.likelier_min };
    // The evidence is scaled from records to independent observations, so that one request that logs many lines is no
    // finding.
    if moments < BAD_MIN as f64 || episode.likelier * moments / (records as f64) < least {
        return Ok(None);
    }
    // A finding's numbers must equal the results of its query. If the query may match other records than the pattern's,
    // count with the query.
    if !is_exact {
        let during = count_matches(context, logs.snapshot, &query, counted)?;
        let earlier = count_matches(context, logs.snapshot, &query, baseline)?;
        let Some((during, earlier)) = during.zip(earlier) else { return Ok(None) };
        records = during.0;
        before = earlier.0;
    }
    let (source, message) = describe_records(&those);
    let message = message.unwrap_or_else(|| alike(pattern, &those));
    Ok(Some(NewPattern {
        id: String::new(),
        incident: String::new(),
        is_error,
        source,
        service: service.into(),
        pattern: pattern.all.shape.replace(PLACEHOLDER, "<_>").into(),
        shared: shared(&those, &others, &message),
        message,
        record: (!those.is_empty()).then(|| those.swap_remove(0)),
        since,
        until: if !context.goes_on(episode, since, last, records, bursts) { Some(last) } else { None },
        records,
        counted,
        before,
        baseline,
        query,
    }))
}

/// Records of a pattern and others of its service, the newest first.
struct Records {
    those: Vec<Record>,
    others: Vec<Record>,
    /// The query for the pattern's records.
    query: String,
    /// It finds no others.
    is_exact: bool,
}

fn sample(
    context: &mut FindingsContext<'_>,
    logs: SampledLogs<'_>,
    candidate: &Candidate<'_>,
    during: TimeRange,
    stretches: &[TimeRange],
) -> Result<Records, QueryError> {
    let of_service = for_service(candidate.service);
    let texts = shape_texts(&candidate.pattern.all.shape);
    let shapes: HashSet<&str> = candidate.pattern.shapes.iter().map(|(shape, _)| &**shape).collect();
    // The query searches for the fixed words of the pattern, which other patterns may contain too. Such a pattern is
    // excluded by its own words, unless that would also exclude records of this one.
    let others = candidate.all.iter().filter(|other| !std::ptr::eq(*other, candidate.pattern));
    let similar: Vec<&JoinedPattern> = others
        .filter(|other| other.shapes.iter().any(|(shape, _)| FoldedShape::new(shape).contains_all(&texts)))
        .collect();
    let own_shapes: Vec<&str> = shapes.iter().copied().collect();
    let excluded = excluded_texts(&own_shapes, similar.iter().map(|other| &*other.all.shape), EXCLUDED_MAX);
    let before = TimeRange { start: context.window().start, end: during.start };
    let mut splitter = Splitter::new();
    let in_field =
        |field: &str| format!("{of_service} {TROUBLE} {}{}", for_texts(field, &texts), without(field, &excluded));
    // A record may have no body, and a search in a map or list does not see its text form.
    let queries = [in_field("body"), in_field("message"), format!("{of_service} {TROUBLE}")];
    let mut found =
        Records { those: Vec::new(), others: Vec::new(), query: String::new(), is_exact: similar.is_empty() };
    for query in queries {
        for stretch in stretches {
            let (those, strays) = fetch_by_shape(
                context,
                logs.snapshot,
                &shapes,
                &mut splitter,
                &query,
                *stretch,
                DURING_RECORDS / stretches.len(),
            )?;
            // The fields of a structured line may have the words too.
            found.is_exact &= strays.is_empty() && those.iter().all(|record| record.own_message().is_none());
            found.those.extend(those);
        }
        found.query = query;
        if !found.those.is_empty() {
            break;
        }
        found.is_exact = false;
    }
    // The service's other records, from before and during the episode, show which values set the pattern apart.
    let before = range_tail(before, logs.searched.saturating_mul(2));
    let during = range_tail(during, logs.searched.saturating_mul(2));
    found.others =
        fetch_by_shape(context, logs.snapshot, &shapes, &mut splitter, &of_service, before, SAMPLE_RECORDS)?.1;
    found.others.extend(
        fetch_by_shape(
            context,
            logs.snapshot,
            &shapes,
            &mut splitter,
            &format!("{of_service} NOT ({})", for_texts("body", &texts)),
            during,
            DURING_RECORDS,
        )?
        .1,
    );
    Ok(found)
}

/// Fetches the newest matches and splits them into those with one of `shapes` and the rest.
fn fetch_by_shape(
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    shapes: &HashSet<&str>,
    splitter: &mut Splitter,
    query_text: &str,
    range: TimeRange,
    limit: usize,
) -> Result<(Vec<Record>, Vec<Record>), QueryError> {
    let records = context.newest(logs, query_text, range, limit)?.into_iter();
    Ok(records.partition(|record| {
        let text = record.message();
        shapes.contains(splitter.split(&text).map_or(&*text, |split| split.shape))
    }))
}

/// The last part of a range, of at most this length. Its start moves in steps of an eighth of that.
pub(crate) fn range_tail(range: TimeRange, length: Duration) -> TimeRange {
    if range.end.since(range.start) <= length {
        return range;
    }
    let step = length / 8;
    TimeRange { start: stable_start(range.end.saturating_sub(length), step).saturating_add(step), ..range }
}

/// Parts of a range, the newest first.
fn split_into_stretches(range: TimeRange) -> Vec<TimeRange> {
    const PARTS: i64 = 5;
    // The length is rounded down, so that only the last part changes while the range grows.
    let length = stable_length(range.end.since(range.start) / 25 * 4).as_nanos();
    let length = i64::try_from(length).unwrap_or(i64::MAX).min(range.end.0.saturating_sub(range.start.0) / PARTS);
    let start_of = |part: i64| if part == PARTS { range.end.0 } else { range.start.0 + part * length };
    (0..PARTS)
        .rev()
        .map(|part| TimeRange { start: Timestamp(start_of(part)), end: Timestamp(start_of(part + 1)) })
        .collect()
}

/// The pattern with each variable that is the same in all records. One that joins shapes shows none.
fn alike(pattern: &JoinedPattern, records: &[Record]) -> String {
    let shape = &*pattern.all.shape;
    let records = if pattern.shapes.len() == 1 { records } else { &[] };
    with_shared_variables(shape, records)
}

fn with_shared_variables(shape: &str, records: &[Record]) -> String {
    let mut splitter = Splitter::new();
    let mut common: Option<Vec<Option<String>>> = None;
    for record in records {
        let text = record.message();
        let Some(split) = splitter.split(&text).filter(|split| split.shape == shape) else { continue };
        match &mut common {
            None => common = Some(split.variables().map(|variable| Some(variable.to_owned())).collect()),
            Some(common) => {
                for (common_value, variable) in common.iter_mut().zip(split.variables()) {
                    common_value.take_if(|common_value| common_value != variable);
                }
            }
        }
    }
    let mut variables = common.unwrap_or_default().into_iter();
    let mut message = String::with_capacity(shape.len());
    for (number, piece) in shape.split(PLACEHOLDER).enumerate() {
        if number > 0 {
            message.push_str(variables.next().flatten().as_deref().unwrap_or("…"));
        }
        message.push_str(piece);
    }
    // The digit groups of one number, as in 12,500, are variables of their own.
    while message.contains("…,…") {
        message = message.replace("…,…", "…");
    }
    message
}

fn within(pattern: &JoinedPattern, cells: Range<usize>) -> impl Iterator<Item = &PatternCell> {
    pattern.all.cells.iter().filter(move |times| cells.contains(&times.cell))
}

#[cfg(test)]
mod tests;
