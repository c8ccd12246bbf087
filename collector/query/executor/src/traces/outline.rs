//! The ids and times of the spans of a trace, and the repair of their ids.
//!
//! A list of traces and a whole trace are both made from outlines, so they agree.
//!
//! Start at [`repair_ids`].

use crate::scan::{Matches, Positions};
use model::{AddedAttributes, CollectorId, Record, SpanId, SpanKind, SpanStatus, Stream};
use record_store::UnreadableColumn;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

/// A span without its name and attributes.
#[derive(Debug, Clone)]
pub(super) struct Outline {
    pub(super) id: Option<SpanId>,
    pub(super) parent: Option<SpanId>,
    pub(super) start: i64,
    pub(super) duration: i64,
    /// Its sequence and collector, which identify it.
    pub(super) arrival: (u64, CollectorId),
    pub(super) kind: SpanKind,
    pub(super) is_error: bool,
    /// Its sender gave it the status of an error.
    pub(super) is_sent_error: bool,
    /// It matches the filter of a search.
    pub(super) is_match: bool,
    /// Where its reader keeps more about it.
    pub(super) position: u32,
    pub(super) stream: Arc<Stream>,
}

/// The columns of a batch that outlines are made of.
pub(super) struct OutlineColumns<'a> {
    positions: Positions<'a>,
    ids: &'a [[u8; 8]],
    parent_ids: &'a [[u8; 8]],
    durations: &'a [i64],
    kinds: &'a [u8],
    statuses: &'a [u8],
    added_sets: &'a [u8],
    streams: &'a [Arc<Stream>],
    stream_indexes: &'a [u32],
}

impl<'a> OutlineColumns<'a> {
    /// `None` for log records.
    pub(super) fn read(matches: &Matches<'a>) -> Result<Option<OutlineColumns<'a>>, UnreadableColumn> {
        let columns = matches.columns();
        let Some(spans) = columns.spans() else { return Ok(None) };
        Ok(Some(OutlineColumns {
            positions: matches.positions()?,
            ids: columns.span_ids()?,
            parent_ids: spans.parent_span_ids()?,
            durations: spans.durations()?,
            kinds: spans.kinds()?,
            statuses: spans.statuses()?,
            added_sets: spans.added_sets()?,
            streams: columns.streams(),
            stream_indexes: columns.stream_indexes()?,
        }))
    }

    pub(super) fn outline(&self, row: usize) -> Outline {
        let position = self.positions.at(row);
        let status = SpanStatus::from_number(self.statuses[row].into());
        Outline {
            id: SpanId::new(self.ids[row]),
            parent: SpanId::new(self.parent_ids[row]),
            start: position.time.0,
            duration: self.durations[row],
            arrival: (position.sequence, position.collector),
            kind: SpanKind::from_number(self.kinds[row].into()),
            is_error: status == SpanStatus::Error,
            is_sent_error: status.as_sent(AddedAttributes(self.added_sets[row])) == SpanStatus::Error,
            is_match: false,
            position: 0,
            stream: self.streams[self.stream_indexes[row] as usize].clone(),
        }
    }
}

/// The first of these attributes of a resource tells the instances of a service apart.
const INSTANCE_KEYS: [&str; 4] = ["service.instance.id", "k8s.pod.name", "host.name", "container.id"];

impl Outline {
    /// `None` for a log record.
    pub(super) fn from_record(record: &Record) -> Option<Outline> {
        let span = record.span?;
        Some(Outline {
            id: record.span_id,
            parent: span.parent_span_id,
            start: record.position.time.0,
            duration: span.duration_nanos,
            arrival: (record.position.sequence, record.position.collector),
            kind: span.kind,
            is_error: span.status == SpanStatus::Error,
            is_sent_error: span.sent_status() == SpanStatus::Error,
            is_match: false,
            position: 0,
            stream: record.stream.clone(),
        })
    }

    /// True when it is the outline of this record.
    pub(super) fn is_of(&self, record: &Record) -> bool {
        self.arrival == (record.position.sequence, record.position.collector)
    }

    pub(super) fn end(&self) -> i64 {
        self.start.saturating_add(self.duration.max(0))
    }
}

/// For each span the number of the process that reported it, from 0 in order of appearance.
pub(super) fn collect_processes(spans: &[Outline]) -> Vec<usize> {
    let mut by_stream = HashMap::new();
    let mut numbers = HashMap::new();
    let mut processes = Vec::with_capacity(spans.len());
    for Outline { stream, .. } in spans {
        let process = by_stream.entry(Arc::as_ptr(stream)).or_insert_with(|| {
            let instance = INSTANCE_KEYS.iter().find_map(|key| stream.resource_text(key)).map(str::to_owned);
            let next = numbers.len();
            *numbers.entry((stream.service_id(), instance)).or_insert(next)
        });
        processes.push(*process);
    }
    processes
}

/// Leaves one copy of each span, ordered by time, and gives each an id of its own.
///
/// Copies have the same id, start and kind; the last one to arrive is kept. Where different spans share an id, a call
/// keeps it, else the earliest. As in Zipkin, a request with the id of a call is the child of that call.
pub(super) fn repair_ids(spans: &mut Vec<Outline>) {
    spans.sort_unstable_by_key(|span| (span.id, span.start, span.kind.number(), Reverse(span.arrival)));
    spans.dedup_by(|copy, kept| {
        let is_copy = kept.id.is_some() && (copy.id, copy.start, copy.kind) == (kept.id, kept.start, kept.kind);
        kept.is_match |= is_copy && copy.is_match;
        is_copy
    });
    if spans.windows(2).any(|pair| pair[0].id.is_some() && pair[0].id == pair[1].id) {
        separate(spans);
    }
    spans.sort_unstable_by_key(|span| (span.start, span.arrival));
}

/// The spans that came with one id.
struct Sharers {
    /// The process of the call among them.
    caller: Option<usize>,
    /// The process, start and id of each of the others, ascending.
    others: Vec<(usize, i64, Option<SpanId>)>,
}

/// Gives new ids to spans that share one, and to the parents of their children. The spans are ordered by id and start.
fn separate(spans: &mut [Outline]) {
    let processes = collect_processes(spans);
    let mut shared = HashMap::new();
    let mut results = Vec::new();
    let mut first = 0;
    for group in spans.chunk_by_mut(|current, next| current.id.is_some() && current.id == next.id) {
        let positions = first..first + group.len();
        first = positions.end;
        let Some(id) = group[0].id else { continue };
        let 2.. = group.len() else { continue };
        let call = group.iter().position(|span| span.kind.is_call()).map(|call| positions.start + call);
        let mut others = Vec::new();
        for (index, span) in positions.clone().zip(group).filter(|(index, _)| Some(*index) != call) {
            if call.is_some() || index > positions.start {
                span.id = Some(new_id(id, span));
            }
            if call.is_some() && span.kind.is_request() {
                results.push((index, id));
            }
            others.push((processes[index], span.start, span.id));
        }
        others.sort_unstable();
        shared.insert(id, Sharers { caller: call.map(|call| processes[call]), others });
    }
    for (span, process) in spans.iter_mut().zip(processes) {
        if let Some(sharers) = span.parent.and_then(|parent| shared.get(&parent)) {
            span.parent = sharers.parent(process, span.start).or(span.parent);
        }
    }
    for (index, call) in results {
        spans[index].parent = Some(call);
    }
}

impl Sharers {
    /// The last one that began before a child in the child's process. `None` when the child is the call's.
    fn parent(&self, process: usize, start: i64) -> Option<SpanId> {
        let after = self.others.partition_point(|(other, began, _)| (*other, *began) <= (process, start));
        let near = self.others[after.saturating_sub(1)..].iter().take(2).find(|(other, ..)| *other == process);
        match near {
            Some((_, _, id)) => *id,
            None if self.caller == Some(process) => None,
            None => self.others.first()?.2,
        }
    }
}

/// Depends on the span alone, so that it is the same in every result.
fn new_id(id: SpanId, span: &Outline) -> SpanId {
    let bits =
        mix(mix(mix(u64::from_be_bytes(*id.bytes())) ^ span.start.cast_unsigned()) ^ u64::from(span.kind.number()));
    SpanId::new(bits.max(1).to_be_bytes()).expect("it is not zero")
}

/// Scrambles the bits with one shift and one multiplication.
fn mix(bits: u64) -> u64 {
    (bits ^ bits >> 31).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}
