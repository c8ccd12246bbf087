//! Finds the tenant, route, instance or other value of an attribute that alone fails or is slow.
//!
//! Samples of bad and good spans suggest values; each is then counted exactly. It is a finding if its spans are a small
//! part of the work, and went clearly worse than both their own past and the other spans at the same time. So a tenant
//! that was always slow is no finding, and neither is a new one.
//!
//! A new value of a resource, such as the version of a canary, has no past. It took over work from others, so the past
//! of that work counts.

use crate::cause::ERROR_TYPE_KEY;
use crate::context::FindingsContext;
use crate::described::{described, measure_episode, sample};
use crate::draft::Draft;
use crate::episodes::{Cell, Episode, is_apart};
use crate::evidence::Evidence;
use crate::fault::{Fault, Only};
use crate::measured::measure;
use crate::messages::range_tail;
use crate::related::RelatedFinding;
use crate::sample::STATUS_KEYS;
use crate::shared::{SAMPLE_RECORDS, value_text};
use executor::QueryError;
use model::{Field, Filter, Record, Signal, TimeRange};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The largest share of the work, in per cent, that a value may have. A larger one is a fault of the work itself.
/// Such a value can still be named among what the bad spans have in common (docs/design/findings.md#outliers).
pub(crate) const SHARE_MAX: u64 = 30;
/// The share of a value's spans that must be bad, in per cent.
/// A value whose spans are nearly all good does not describe the fault, however clear the difference is.
const BAD_SHARE_MIN: u64 = 10;
/// The share of the bad sample that suggests a value, in per cent, and the least count.
const SUGGESTING_SHARE: usize = 20;
const SUGGESTING_MIN: usize = 5;
/// A shorter episode is one batch of heavy requests, not a fault.
const LASTS_MIN: Duration = Duration::from_secs(60);
/// Most values that are tried for one piece of work.
const TRIED_MAX: usize = 5;
/// A value's spans that are read on each side of the episode.
const EDGE_RECORDS: usize = 30;
/// A value's past and the other spans are counted over at most this many times [`Evidence::searched`].
const COUNTED_SEARCHES: u32 = 4;

/// A value that is far more common among bad spans than among good ones.
#[derive(Debug)]
struct Suspect<'a> {
    field: &'a str,
    value: Box<str>,
    is_of_resource: bool,
    /// Its shares of the bad and the good sample, in per cent.
    of_bad: usize,
    of_good: usize,
    /// The distinct values of its field in the good sample.
    distinct: usize,
    /// Most good spans have a value of their own, as with the id of an order.
    is_id: bool,
}

/// The faults of single values in the work of a draft, or else in the requests that waited for it.
pub(crate) fn faults_by_value(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    draft: &Draft,
) -> Result<Vec<RelatedFinding>, QueryError> {
    for work in [draft].into_iter().chain(&draft.requests) {
        let work = Draft {
            episode: draft.episode,
            bounds: TimeRange::ALL,
            bursts: draft.bursts,
            has_failures: draft.has_failures,
            ..work.clone()
        };
        let during = context.times(work.episode);
        let query_text = evidence.time_series.query(&work.operations);
        let (bad, good) = work.bad_and_good(&query_text);
        let those = sample(context, evidence, &bad, during, SAMPLE_RECORDS)?;
        if those.len() < SUGGESTING_MIN {
            continue;
        }
        // Samples only suggest values. Each suggestion is confirmed by exact counts.
        let others = sample(context, evidence, &good, during, SAMPLE_RECORDS)?;
        let mut found: Vec<Fault> = Vec::new();
        for suspect in suspects(&those, &others).iter().take(TRIED_MAX) {
            // Other fields would name the same spans again.
            if found.iter().filter_map(|fault| fault.only.as_ref()).any(|only| *only.field != *suspect.field) {
                continue;
            }
            found.extend(confirmed(context, evidence, &work, suspect)?);
            // One order that keeps failing is not a fault of its tenant.
            if found.is_empty() && suspect.is_id && suspect.of_bad > 50 {
                return Ok(Vec::new());
            }
        }
        if !found.is_empty() {
            return Ok(found.into_iter().map(|fault| work.found(evidence.sample, fault)).collect());
        }
    }
    Ok(Vec::new())
}

/// The values that separate the samples, the best first. Of equally good ones the coarser field is first: a version
/// says more than its pod.
fn suspects<'a>(bad: &'a [Record], good: &[Record]) -> Vec<Suspect<'a>> {
    let mut counts: BTreeMap<(&str, Box<str>), (usize, bool)> = BTreeMap::new();
    for record in bad {
        let attributes = record.attributes.iter().chain(&record.stream.scope).map(|attribute| (attribute, false));
        let mut seen = BTreeSet::new();
        for ((key, value), is_of_resource) in
            attributes.chain(record.stream.resource.iter().map(|attribute| (attribute, true)))
        {
            if let Some(text) = value_text(value)
                && seen.insert(key)
            {
                counts.entry((key, text)).or_insert((0, is_of_resource)).0 += 1;
            }
        }
    }
    counts.retain(|_, (count, _)| *count >= SUGGESTING_MIN && *count * 100 >= bad.len() * SUGGESTING_SHARE);
    // An outcome is no part of the work. Its spans end with the fault, so their recovery would never be seen.
    counts.retain(|(field, _), _| !STATUS_KEYS.contains(field) && *field != ERROR_TYPE_KEY);
    let mut found = Vec::new();
    for ((field, value), (count, is_of_resource)) in counts {
        let good_values: Vec<Box<str>> =
            good.iter().filter_map(|record| value_text(record.attribute(field)?)).collect();
        // A field that only bad spans have describes the failure.
        if good_values.is_empty() {
            continue;
        }
        let of_bad = count * 100 / bad.len();
        let of_good = good_values.iter().filter(|other| **other == value).count() * 100 / good.len();
        let distinct = good_values.iter().collect::<BTreeSet<_>>().len();
        if of_bad >= 3 * of_good {
            let is_id = distinct * 2 > good_values.len();
            found.push(Suspect { field, value, is_of_resource, of_bad, of_good, distinct, is_id });
        }
    }
    found.sort_by_key(|suspect| (100 + suspect.of_good - suspect.of_bad, suspect.distinct));
    found
}

/// Counts the spans with a value and those without it.
fn confirmed(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    work: &Draft,
    suspect: &Suspect<'_>,
) -> Result<Option<Fault>, QueryError> {
    let has_value = Filter::Equals { field: Field::Attribute(suspect.field.into()), value: (*suspect.value).into() };
    let Some(condition) = search_lang::render(&has_value, Signal::Spans) else { return Ok(None) };
    let all = evidence.time_series.query(&work.operations);
    let with = format!("{all} {condition}");
    let without = format!("{all} NOT {condition}");
    let Some(episode) = find_episode(context, evidence, work, &with, suspect)? else { return Ok(None) };
    let work = &Draft { episode, ..work.clone() };
    let window = context.window();
    let counted = evidence.searched.saturating_mul(COUNTED_SEARCHES);
    let evidence = Evidence { searched: counted, ..evidence };
    let over = TimeRange { end: context.times(episode).end, ..window };
    let Some((fault, measured)) = measure_episode(context, evidence, work, &with, over)? else { return Ok(None) };
    let during = measured.counted;
    let recent = range_tail(measured.counted, counted);
    let mut count = |query_text: &str, during: TimeRange| {
        let fault = work.fault(evidence.time_series, query_text, during.start);
        Ok::<_, QueryError>(measure(context, evidence, &fault, during, during)?.map(|measured| measured.during))
    };
    let Some(others) = count(&without, recent)? else { return Ok(None) };
    // A new version or instance has no past, so it is compared with the work that it took over. A new tenant keeps its
    // empty past and fails the comparison, since nothing shows that it should do better.
    let past = match measured.before.cell() {
        Cell { all: 0, .. } if suspect.is_of_resource => count(&all, measured.baseline)?.unwrap_or_default().cell(),
        past => past,
    };
    let within = measured.during.cell();
    // The two may have been counted over different times.
    let own_rate = spans_per_second(within, during);
    let other_rate = spans_per_second(others.cell(), recent);
    // The value is compared twice (docs/design/findings.md#outliers). Its own past rules out a tenant that was always slow. The other
    // spans at the same time rule out trouble that hits everyone.
    let is_fault = own_rate * 100.0 <= (own_rate + other_rate) * SHARE_MAX as f64
        && within.bad * 100 >= within.all * BAD_SHARE_MIN
        && during.end.min(context.times(episode).end).since(during.start) >= LASTS_MIN
        && is_apart(within.divided_by(work.per_trace), past.divided_by(work.per_trace))
        && is_apart(within.divided_by(work.per_trace), others.cell().divided_by(work.per_trace));
    if !is_fault {
        return Ok(None);
    }
    let only = Some(Only { field: suspect.field.into(), value: suspect.value.clone(), others: others.stats() });
    described(context, evidence, work, Fault { only, ..fault }, &measured).map(Some)
}

/// Returns the rate of all spans, good and bad.
fn spans_per_second(spans: Cell, range: TimeRange) -> f64 {
    spans.all as f64 / range.end.since(range.start).as_secs_f64()
}

/// Fits the work's episode to the spans with a value, whose edges are sharper. `None` if they are not worth counting,
/// because they have no past or were bad in it.
fn find_episode(
    context: &mut FindingsContext<'_>,
    evidence: Evidence<'_>,
    work: &Draft,
    query_text: &str,
    suspect: &Suspect<'_>,
) -> Result<Option<Episode>, QueryError> {
    let grid = context.grid;
    let window = context.window();
    let during = context.times(work.episode);
    let cell_of = |record: &Record| grid.cell(record.position.time.0);
    let earlier = sample(context, evidence, query_text, TimeRange { end: during.start, ..window }, EDGE_RECORDS)?;
    // The spans come newest first. An unbroken run of bad ones just before the episode is its real start, and the rest
    // is the value's past.
    let (begun, past) = earlier.split_at(earlier.iter().take_while(|record| work.is_bad_record(record)).count());
    if are_mostly_bad(work, past) || (past.is_empty() && !suspect.is_of_resource) || begun.len() == EDGE_RECORDS {
        return Ok(None);
    }
    let later = sample(context, evidence, query_text, TimeRange { start: during.end, ..window }, EDGE_RECORDS)?;
    let last = if are_mostly_bad(work, &later) { later.iter().find(|record| work.is_bad_record(record)) } else { None };
    Ok(Some(Episode {
        from: begun.last().and_then(cell_of).unwrap_or(work.episode.from),
        until: last.and_then(cell_of).map_or(work.episode.until, |cell| cell + 1),
        ..work.episode
    }))
}

/// Whether more than half of the records show the draft's trouble.
fn are_mostly_bad(work: &Draft, records: &[Record]) -> bool {
    records.iter().filter(|record| work.is_bad_record(record)).count() * 2 > records.len()
}
