//! A one-line summary of a trace: where it began, how long it took, which services took part, and what failed.

use super::clocks::{ClockSkew, Clocks};
use super::outline::{Outline, OutlineColumns, repair_ids};
use crate::limits::{ENTRY_BYTES, OUTLINES_MAX};
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator};
use basics::Timestamp;
use filter::{CompiledFilter, QueryError, QueryGuard, Stop};
use model::{Filter, Record, ServiceId, ServiceNames, SpanId, TraceId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// A trace in one line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TraceSummary {
    /// Its id.
    pub trace_id: TraceId,
    /// When its first span began, by the clock of its root.
    pub start: Timestamp,
    /// When its last span ended, by the same clock.
    pub end: Timestamp,
    /// Its first span without a parent; `None` while that is missing.
    pub root: Option<RootSpan>,
    /// While the root is missing, its first span, which names the trace instead.
    pub first: Option<RootSpan>,
    /// How many spans it has.
    pub spans: u64,
    /// How many of them failed.
    pub errors: u64,
    /// How many match the query.
    pub matched: u64,
    /// Its services, those with most spans first.
    pub services: Vec<ServiceShare>,
    /// The clocks that differ from that of its root.
    pub clock_skews: Vec<ClockSkew>,
}

/// The span that a trace began with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RootSpan {
    /// Its id.
    pub span_id: Option<SpanId>,
    /// Its service.
    pub service: Box<str>,
    /// Its name.
    pub name: Box<str>,
    /// When it began.
    pub start: Timestamp,
}

/// The part of a service in a trace.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceShare {
    /// Its name.
    pub service: Box<str>,
    /// Its spans.
    pub spans: u64,
    /// Those that failed.
    pub errors: u64,
    /// Those of them that were sent with the status of an error.
    pub sent_errors: u64,
}

/// The counts of a [`ServiceShare`].
#[derive(Debug, Clone, Copy, Default)]
struct ShareCounts {
    spans: u64,
    errors: u64,
    sent_errors: u64,
}

impl ShareCounts {
    fn absorb(&mut self, other: ShareCounts) {
        self.spans += other.spans;
        self.errors += other.errors;
        self.sent_errors += other.sent_errors;
    }
}

/// The least span names its trace: one without a parent, then the earliest, then the longest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    has_parent: bool,
    /// False for a call without a parent. A server's span that shares its id has no parent either.
    may_be_child: bool,
    start: i64,
    duration: Reverse<i64>,
    /// Decides between equals, so that the name does not depend on the order of reading.
    id: Option<SpanId>,
}

impl Rank {
    fn from_span(span: &Outline) -> Rank {
        let has_parent = span.parent.is_some();
        let may_be_child = has_parent || !span.kind.is_call();
        Rank { has_parent, may_be_child, start: span.start, duration: Reverse(span.duration), id: span.id }
    }
}

/// A summary that is being made.
#[derive(Debug, Default)]
pub(super) struct Draft {
    start: Option<i64>,
    end: i64,
    /// Services get their labels when all of them are known.
    named_by: Option<(Rank, ServiceId, RootSpan)>,
    /// What was reserved for `named_by`.
    name_bytes: u64,
    spans: u64,
    errors: u64,
    matched: u64,
    services: Vec<(ServiceId, ShareCounts)>,
    /// All of its spans, unless they are too many.
    outlines: Vec<Outline>,
}

impl Draft {
    fn add(&mut self, span: &Outline, service: &ServiceId) {
        let end = span.end();
        self.end = self.start.map_or(end, |_| self.end.max(end));
        self.start = Some(self.start.map_or(span.start, |start| start.min(span.start)));
        self.spans += 1;
        self.errors += u64::from(span.is_error);
        self.matched += u64::from(span.is_match);
        self.share(
            service,
            ShareCounts { spans: 1, errors: span.is_error.into(), sent_errors: span.is_sent_error.into() },
        );
    }

    fn share(&mut self, service: &ServiceId, counts: ShareCounts) {
        match self.services.iter_mut().find(|(known, _)| known == service) {
            Some((_, known)) => known.absorb(counts),
            None => self.services.push((service.clone(), counts)),
        }
    }

    fn would_be_named_by(&self, rank: Rank) -> bool {
        self.named_by.as_ref().is_none_or(|(known, ..)| rank < *known)
    }

    fn absorb(&mut self, other: Draft) {
        let Some(start) = other.start else { return };
        self.end = self.start.map_or(other.end, |_| self.end.max(other.end));
        self.start = Some(self.start.map_or(start, |earliest| earliest.min(start)));
        self.spans += other.spans;
        self.errors += other.errors;
        self.matched += other.matched;
        self.outlines.extend(other.outlines);
        for (service, counts) in &other.services {
            self.share(service, *counts);
        }
        if other.named_by.as_ref().is_some_and(|(rank, ..)| self.would_be_named_by(*rank)) {
            self.named_by = other.named_by;
        }
    }

    fn service_ids(&self) -> impl Iterator<Item = &ServiceId> {
        self.services.iter().map(|(service, ..)| service)
    }

    /// Counts again, with each span once and on the clock of the root.
    fn recount(&mut self, mut spans: Vec<Outline>, names: &ServiceNames) -> Vec<ClockSkew> {
        let clocks = Clocks::from_spans(&spans);
        let mut services = HashMap::new();
        if spans.len() as u64 == self.spans && clocks.offsets.iter().all(|offset| *offset == 0) {
            return Vec::new();
        }
        *self = Draft { named_by: self.named_by.take(), ..Draft::default() };
        for (span, offset) in spans.iter_mut().zip(&clocks.offsets) {
            span.start = span.start.saturating_sub(*offset);
            self.add(span, services.entry(Arc::as_ptr(&span.stream)).or_insert_with(|| span.stream.service_id()));
        }
        clocks.skews(names)
    }

    fn finish(mut self, trace_id: TraceId, names: &ServiceNames) -> Option<TraceSummary> {
        let mut spans = std::mem::take(&mut self.outlines);
        let has_all = spans.len() as u64 == self.spans;
        repair_ids(&mut spans);
        let clock_skews = if has_all { self.recount(spans, names) } else { Vec::new() };
        let mut by_label: BTreeMap<Box<str>, ShareCounts> = BTreeMap::new();
        for (service, counts) in &self.services {
            by_label.entry(names.label(service)).or_default().absorb(*counts);
        }
        let mut services: Vec<ServiceShare> = by_label
            .into_iter()
            .map(|(service, ShareCounts { spans, errors, sent_errors })| ServiceShare {
                service,
                spans,
                errors,
                sent_errors,
            })
            .collect();
        services.sort_by_key(|share| Reverse(share.spans));
        let (rank, service, span) = self.named_by?;
        let span = Some(RootSpan { service: names.label(&service), ..span });
        let (root, first) = if rank.has_parent { (None, span) } else { (span, None) };
        Some(TraceSummary {
            trace_id,
            start: Timestamp(self.start?),
            end: Timestamp(self.end),
            root,
            first,
            spans: self.spans,
            errors: self.errors,
            matched: self.matched,
            services,
            clock_skews,
        })
    }
}

impl TraceSummary {
    /// Summarizes spans in memory; `None` when there are none.
    pub fn new(trace_id: TraceId, spans: &[Record]) -> Option<TraceSummary> {
        let mut draft = Draft::default();
        for record in spans {
            let Some(span) = Outline::from_record(record) else { continue };
            let service = &record.stream.service_id();
            let start = record.position.time;
            let rank = Rank::from_span(&span);
            draft.add(&span, service);
            draft.outlines.push(span);
            if draft.would_be_named_by(rank) {
                let mut name = String::new();
                record.body.plain_text(&mut name);
                let span_id = record.span_id;
                let span = RootSpan { span_id, service: "".into(), name: name.into(), start };
                draft.named_by = Some((rank, service.clone(), span));
            }
        }
        let names = draft.service_ids().collect();
        draft.finish(trace_id, &names)
    }
}

/// What one worker has gathered of the wanted traces.
pub(super) struct Summaries {
    compiled: CompiledFilter,
    drafts: Drafts,
    /// What was reserved for outlines.
    outline_bytes: u64,
}

/// By the ids of their traces.
pub(super) type Drafts = HashMap<[u8; 16], Draft>;

/// The drafts of all workers.
#[derive(Debug, Default)]
pub(super) struct GatheredDrafts(Drafts);

/// The memory of a trace while it is summarized and shown, without its services and the texts of its root.
const DRAFT_BYTES: u64 = ENTRY_BYTES + 1_024;
/// The memory of an outline, in a list that grows by doubling and while its trace is recounted.
const OUTLINE_BYTES: u64 = 3 * size_of::<Outline>() as u64;

impl Summaries {
    /// `matched` counts the spans that match `filter`.
    pub(super) fn new(filter: &Filter) -> Result<Summaries, QueryError> {
        Ok(Summaries { compiled: CompiledFilter::compile(filter)?, drafts: HashMap::new(), outline_bytes: 0 })
    }
}

impl GatheredDrafts {
    pub(super) fn absorb(&mut self, drafts: Drafts) {
        for (trace_id, draft) in drafts {
            self.0.entry(trace_id).or_default().absorb(draft);
        }
    }

    /// The summaries of these traces, in their order. A service has one label in all of them.
    pub(super) fn finish(mut self, trace_ids: impl Iterator<Item = [u8; 16]>) -> Vec<TraceSummary> {
        let names: ServiceNames = self.0.values().flat_map(Draft::service_ids).collect();
        trace_ids.filter_map(|id| self.0.remove(&id)?.finish(TraceId::new(id)?, &names)).collect()
    }
}

impl ParallelAccumulator for Summaries {
    type Output = Drafts;

    fn finish(self) -> Drafts {
        self.drafts
    }
}

impl Accumulator for Summaries {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let Some(outlines) = OutlineColumns::read(matches)? else { return Ok(()) };
        let trace_ids = columns.trace_ids()?;
        let stream_indexes = columns.stream_indexes()?;
        let names = columns.body()?;
        let wanted = self.compiled.matches(matches.slice, matches.mask, guard)?;
        matches.slice.columns().check()?;
        let first = matches.slice.rows().start;
        let mut last: Option<(u32, ServiceId)> = None;
        for index in matches.mask.rows() {
            let row = first + index;
            let trace_id = trace_ids[row];
            if !self.drafts.contains_key(&trace_id) {
                held.take(DRAFT_BYTES)?;
            }
            let draft = self.drafts.entry(trace_id).or_default();
            let stream = stream_indexes[row];
            // Records of one stream follow each other.
            last.take_if(|(known, _)| *known != stream);
            let (_, service) = &*last.get_or_insert_with(|| (stream, columns.streams()[stream as usize].service_id()));
            let service_bytes =
                size_of::<ServiceId>() + service.name.len() + service.namespace.len() + service.k8s_namespace.len();
            // A sender may name a different service in each span.
            guard.spend(draft.services.len())?;
            if draft.service_ids().all(|known| known != service) {
                // Also for its place among the names, and its label.
                held.take(3 * (ENTRY_BYTES + service_bytes as u64))?;
            }
            let span = Outline { is_match: wanted.has(index), ..outlines.outline(row) };
            let Outline { id: span_id, start, .. } = span;
            draft.add(&span, service);
            let rank = Rank::from_span(&span);
            // Outlines leave most of the memory to the rest of the query.
            let has_capacity = draft.outlines.len() < OUTLINES_MAX && 2 * self.outline_bytes < guard.free_bytes();
            if has_capacity && held.take_if_free(OUTLINE_BYTES) {
                self.outline_bytes += OUTLINE_BYTES;
                draft.outlines.push(span);
            }
            if draft.would_be_named_by(rank) {
                let name = names.value(row);
                let bytes = (service_bytes + name.len()) as u64;
                held.take(bytes.saturating_sub(draft.name_bytes))?;
                draft.name_bytes = draft.name_bytes.max(bytes);
                let root = RootSpan { span_id, service: "".into(), name: name.into(), start: Timestamp(start) };
                draft.named_by = Some((rank, service.clone(), root));
            }
        }
        Ok(())
    }
}
