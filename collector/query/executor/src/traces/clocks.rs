//! Finds the processes of a trace whose clocks differ from that of its root.
//!
//! Two facts bound the offset of a child's clock against its parent's. A child cannot begin before its parent. A server
//! that a client waited for does not end after that client. Consumers, calls that failed and children that last longer
//! than their parent were not waited for, so it means nothing when they are late.
//!
//! Start at [`Clocks::from_spans`].

use super::outline::{Outline, collect_processes};
use model::{ServiceId, ServiceNames, SpanId, SpanKind};
use std::collections::{BTreeMap, HashMap, VecDeque};

/// A child may begin this much too early: some SDKs know the time to a millisecond only.
const EARLY_NANOS_MAX: i64 = 5_000_000;
/// A server may end this much too late: its span often ends after the response was sent.
const LATE_NANOS_MAX: i64 = 50_000_000;

/// A clock that differs from that of the trace's root.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClockSkew {
    /// The label of its service.
    pub service: Box<str>,
    /// An estimate of how far it is ahead; negative when it is behind.
    pub offset_nanos: i64,
}

/// The clocks of a trace.
pub(super) struct Clocks {
    /// For each span, how far its clock is ahead.
    pub(super) offsets: Vec<i64>,
    skewed: Vec<(ServiceId, i64)>,
}

/// What the spans of one process say about the offset of the process with their children.
#[derive(Debug, Clone, Copy)]
struct Bounds {
    /// With a greater offset, a child would begin before its parent.
    most: i64,
    /// With a smaller one, a child that fits into its parent would end after it.
    fitting: i64,
    /// The same for the children that were waited for.
    awaited: i64,
}

#[derive(Debug, Clone, Copy, Default)]
struct Estimate {
    offset: i64,
    /// The true offset may differ by this much.
    error: i64,
}

impl Clocks {
    /// The spans are ordered by time, and have different ids.
    pub(super) fn from_spans(spans: &[Outline]) -> Clocks {
        let processes = collect_processes(spans);
        let positions: HashMap<SpanId, usize> =
            (0..).zip(spans).filter_map(|(at, span)| Some((span.id?, at))).collect();
        let parent_of = |span: &Outline| positions.get(&span.parent?).copied();
        // By the processes of parent and child, each with one of these children.
        let mut pairs: BTreeMap<(usize, usize), (Bounds, &Outline)> = BTreeMap::new();
        for (child, process) in spans.iter().zip(&processes) {
            if let Some(parent) = parent_of(child).filter(|parent| processes[*parent] != *process) {
                let (bounds, _) = pairs.entry((processes[parent], *process)).or_insert((Bounds::NONE, child));
                bounds.narrow(&spans[parent], child);
            }
        }
        let mut origins: Vec<usize> = (0..spans.len()).filter(|at| parent_of(&spans[*at]).is_none()).collect();
        origins.sort_by_key(|at| spans[*at].parent.is_some());
        let mut estimates = HashMap::<usize, Estimate>::new();
        let mut skewed = Vec::new();
        for origin in origins {
            let mut waiting = VecDeque::from_iter(Some(processes[origin]).filter(|new| !estimates.contains_key(new)));
            while let Some(process) = waiting.pop_front() {
                let above = *estimates.entry(process).or_default();
                for ((_, below), (bounds, child)) in pairs.range((process, 0)..=(process, usize::MAX)) {
                    estimates.entry(*below).or_insert_with(|| {
                        let estimate = bounds.estimate(above);
                        // A smaller offset may only make up for the error in that of the parent.
                        if estimate.offset.saturating_abs() > above.error.saturating_mul(2) {
                            skewed.push((child.stream.service_id(), estimate.offset));
                        }
                        waiting.push_back(*below);
                        estimate
                    });
                }
            }
        }
        Clocks {
            offsets: processes
                .iter()
                .map(|process| estimates.get(process).map_or(0, |estimate| estimate.offset))
                .collect(),
            skewed,
        }
    }

    /// One for each service, with the greatest offset among its instances, by label.
    pub(super) fn skews(&self, names: &ServiceNames) -> Vec<ClockSkew> {
        let mut skews: Vec<ClockSkew> = self
            .skewed
            .iter()
            .map(|(id, offset): &(ServiceId, i64)| ClockSkew { service: names.label(id), offset_nanos: *offset })
            .collect();
        skews.sort_by_cached_key(|skew| (skew.service.clone(), -skew.offset_nanos.saturating_abs()));
        skews.dedup_by(|next, first| next.service == first.service);
        skews
    }
}

impl Bounds {
    const NONE: Bounds = Bounds { most: i64::MAX, fitting: i64::MIN, awaited: i64::MIN };

    fn narrow(&mut self, parent: &Outline, child: &Outline) {
        let is_message = parent.kind == SpanKind::Producer || child.kind == SpanKind::Consumer;
        // A consumer may begin to wait before its message is sent.
        if !is_message || child.end() < parent.start {
            self.most = self.most.min(child.start.saturating_sub(parent.start));
        }
        if is_message || child.duration > parent.duration {
            return;
        }
        let least = child.end().saturating_sub(parent.end());
        self.fitting = self.fitting.max(least);
        if (parent.kind, child.kind) == (SpanKind::Client, SpanKind::Server) && !parent.is_error {
            self.awaited = self.awaited.max(least);
        }
    }

    /// The offset of the children's clock, given that of their parents'. It is zero unless that is impossible.
    fn estimate(self, above: Estimate) -> Estimate {
        let most = self.most.saturating_add(above.offset);
        let fitting = self.fitting.saturating_add(above.offset);
        let awaited = self.awaited.saturating_add(above.offset);
        // Below a corrected parent there is no tolerance, so that children stay within it.
        let [early, late] = if above.offset == 0 { [EARLY_NANOS_MAX, LATE_NANOS_MAX] } else { [0, 0] };
        let (nearest, farthest) = if most < -early {
            (most, fitting.min(most))
        } else if awaited > late && awaited <= most {
            (awaited, most)
        } else {
            return Estimate::default();
        };
        // The middle assumes that the network takes equally long both ways. Of a wide interval it says little.
        let is_narrow = nearest.abs_diff(farthest) <= nearest.unsigned_abs();
        let offset = if is_narrow { nearest.midpoint(farthest) } else { nearest };
        Estimate { offset, error: above.error.saturating_add(offset.saturating_sub(nearest).saturating_abs()) }
    }
}

/// Such as "the clock of stock is 5 s behind".
impl std::fmt::Display for ClockSkew {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Two digits are shown, which a double holds.
        let millis = self.offset_nanos.unsigned_abs() as f64 / 1e6;
        let units = [("h", 3_600_000.0), ("min", 60_000.0), ("s", 1_000.0)];
        let (unit, size) = units.into_iter().find(|(_, size)| millis >= size * 0.995).unwrap_or(("ms", 1.0));
        let scale = if millis / size < 10.0 { 10.0 } else { 1.0 };
        let way = if self.offset_nanos < 0 { "behind" } else { "ahead" };
        write!(out, "the clock of {} is {} {unit} {way}", self.service, (millis / size * scale).round() / scale)
    }
}
