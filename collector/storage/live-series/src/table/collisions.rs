//! Notices different resources that write one series, because they differ only in attributes that are no labels.
//!
//! A resource that follows another is a restart. Two collide when they have a point at the same time, or when one still
//! sends after the other has begun. Equal resources cannot be told apart here; `writers.rs` does that by their start times.
//!
//! Start at [`Table::note_sender`].

use crate::labels::{pairs, unescaped};
use crate::limits::{DIFFERING_ATTRIBUTES_MAX, TWO_WRITERS_SHOWN_FOR, TWO_WRITERS_SHOWN_MAX};
use crate::series::{PointTimes, Sender};
use crate::table::Table;
use basics::Timestamp;
use std::collections::{BTreeMap, BTreeSet};

/// The collisions of a tenant.
#[derive(Debug, Default)]
pub(crate) struct Collisions {
    pub(crate) by_job: BTreeMap<Box<str>, Collision>,
    /// Points that were written to the series of another resource.
    pub(crate) points: u64,
}

/// A job in which different resources write the same series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Collision {
    /// Its label `job`; empty for none.
    pub job: Box<str>,
    /// One of the metrics.
    pub metric: Box<str>,
    /// Some attributes in which two of the resources differ, by their names in `target_info`.
    pub attributes: Vec<Box<str>>,
    /// When they last collided.
    pub seen: Timestamp,
}

impl Collisions {
    /// Forgets jobs whose resources have stopped colliding.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        self.by_job.retain(|_, collision| collision.seen >= now.saturating_sub(TWO_WRITERS_SHOWN_FOR));
    }
}

impl Table {
    /// Notes the resource of a point. Call it before the series takes the point.
    #[inline]
    pub(crate) fn note_sender(&mut self, slot: u32, sender: Sender, times: PointTimes) {
        let Some(series) = self.series.get_mut(slot) else { return };
        let previous = series.sender;
        if previous.variant == sender.variant {
            return;
        }
        // A late point of a process that has been replaced must not make its successor look like one that returns.
        if times.time >= series.time {
            series.sender = sender;
        }
        if previous != Sender::NONE && sender != Sender::NONE {
            self.check_collision(slot, [previous, sender], times);
        }
    }

    /// `senders` are those of the newest point of the series, and of the point at `times`.
    fn check_collision(&mut self, slot: u32, senders: [Sender; 2], times: PointTimes) {
        let Some(series) = self.series.get(slot) else { return };
        let [earlier, current] =
            senders.map(|sender| self.sources.get(sender.source).and_then(|source| source.variant(sender.variant)));
        let variants = earlier.zip(current);
        let is_simultaneous = times.time != 0 && times.time == series.time;
        let has_returned = variants.is_some_and(|(earlier, current)| {
            if times.time < series.time {
                times.interval().time_ms > earlier.since.as_millis()
            } else {
                current.ordinal < earlier.ordinal
            }
        });
        if !is_simultaneous && !has_returned {
            return;
        }
        self.collisions.points += 1;

        let labels = self.sources.get(series.source).map_or("", |source| &source.labels);
        let job = unescaped(pairs(labels).find(|(name, _)| *name == "job").map_or("", |(_, job)| job));
        if let Some(known) = self.collisions.by_job.get_mut(&*job) {
            known.seen = times.received;
        } else if self.collisions.by_job.len() < TWO_WRITERS_SHOWN_MAX
            && let Some((earlier, current)) = variants
            && let Some(family) = self.families.get(series.family)
        {
            let attributes = differing_names(&earlier.info, &current.info);
            let collision =
                Collision { job: job.into(), metric: family.name.clone(), attributes, seen: times.received };
            self.collisions.by_job.insert(collision.job.clone(), collision);
        }
    }
}

/// The first names whose values differ between two texts of labels.
fn differing_names(left: &str, right: &str) -> Vec<Box<str>> {
    let one: BTreeSet<_> = pairs(left).collect();
    let right: BTreeSet<_> = pairs(right).collect();
    let names: BTreeSet<&str> = one.symmetric_difference(&right).map(|(name, _)| *name).collect();
    names.into_iter().take(DIFFERING_ATTRIBUTES_MAX).map(Box::from).collect()
}
