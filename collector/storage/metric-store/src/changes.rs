//! Records what is written to the head, so that other collectors can keep a copy of it. Drawn in docs/formats/bucket-samples.md.
//!
//! Followers get samples and not requests, because many samples belong to no request: counts from spans, results of rules, the
//! metrics of the process. A head is named by its *base*, the position of the write-ahead log at which it began.
//!
//! Always true:
//! - a head's frames begin with [`Frame::Begin`], and name each series before its first sample;
//! - the writer never waits for the bucket. When too much is waiting, recording stops until the next head begins, and followers
//!   are told of the gap. They get those samples as parts.
//!
//! Start at [`Recorder`], then `replica.rs`.

mod layout;

pub(crate) use layout::{Change, Frame, read_change, read_frame};

use crate::limits::{CHANGES_BYTES_MAX, CHANGES_FRAME_BYTES, CHARGE_BYTES};
use basics::{MemoryBudget, Reservation, TenantId};
use parking_lot::{Mutex, MutexGuard};
use std::collections::{BTreeMap, VecDeque};

/// What was written to the head since the previous call of [`MetricStore::take_changes`](crate::MetricStore::take_changes).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Changes {
    /// For [`MetricReplica::apply`](crate::MetricReplica::apply). Empty when nothing has changed.
    pub bytes: Vec<u8>,
    /// The bytes are needed until a published manifest is sealed beyond this position.
    pub base: u64,
    /// True when more is waiting.
    pub has_more: bool,
    /// True when there is nothing but the process's own telemetry.
    pub is_only_own: bool,
}

/// What senders said about a metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricDescription {
    /// Its name in Prometheus.
    pub name: Box<str>,
    /// Its type in Prometheus.
    pub kind: Box<str>,
    /// Its unit.
    pub unit: Box<str>,
    /// Its help text.
    pub help: Box<str>,
}

/// The frames that wait to be taken.
pub(crate) struct Recorder(Mutex<Waiting>);

struct Waiting {
    frames: VecDeque<WaitingFrame>,
    bytes: u64,
    charged: Reservation,
    /// The base of the active head.
    base: u64,
    /// Something was not recorded, and no head has begun since.
    has_gap: bool,
    is_replaying: bool,
    /// Each head repeats them, so that a follower needs no older frames.
    descriptions: BTreeMap<TenantId, Vec<MetricDescription>>,
}

struct WaitingFrame {
    bytes: Vec<u8>,
    base: u64,
    is_own: bool,
}

/// Collects the changes of one batch.
pub(crate) struct BatchRecorder<'a> {
    recorder: &'a Recorder,
    tenant: TenantId,
    changes: Vec<u8>,
}

impl Recorder {
    /// Begins with an empty head.
    pub(crate) fn new(base: u64, budget: &MemoryBudget) -> Recorder {
        let charged = budget.try_reserve(0).expect("nothing always fits");
        let (frames, descriptions) = Default::default();
        let waiting = Waiting { frames, bytes: 0, charged, base, has_gap: false, is_replaying: false, descriptions };
        let recorder = Recorder(Mutex::new(waiting));
        recorder.begin_head(base);
        recorder
    }

    /// Notes that a new head takes the writes.
    pub(crate) fn begin_head(&self, base: u64) {
        let waiting = &mut *self.lock();
        waiting.base = base;
        let follows_gap = std::mem::take(&mut waiting.has_gap);
        waiting.push(&Frame::Begin { base, follows_gap }, true);
        for (tenant, descriptions) in waiting.descriptions.clone() {
            waiting.push(&Frame::Descriptions { tenant, descriptions }, true);
        }
    }

    /// Records that a replay begins or ends.
    pub(crate) fn set_replaying(&self, is_running: bool) {
        let waiting = &mut *self.lock();
        if std::mem::replace(&mut waiting.is_replaying, is_running) != is_running {
            waiting.push(&Frame::Replay { base: waiting.base, is_running }, false);
        }
    }

    /// Records the descriptions of a tenant's metrics, unless they are the same as last time.
    pub(crate) fn describe(&self, tenant: TenantId, descriptions: Vec<MetricDescription>) {
        let waiting = &mut *self.lock();
        if waiting.descriptions.get(&tenant).map_or(&[][..], Vec::as_slice) != descriptions {
            waiting.descriptions.insert(tenant, descriptions.clone());
            waiting.push(&Frame::Descriptions { tenant, descriptions }, tenant == TenantId::SELF);
        }
    }

    /// `None` during a gap.
    pub(crate) fn batch(&self, tenant: TenantId) -> Option<BatchRecorder<'_>> {
        (!self.lock().has_gap).then(|| BatchRecorder { recorder: self, tenant, changes: Vec::new() })
    }

    /// True when only a new head can end a gap, and there is room for its frames.
    pub(crate) fn needs_new_head(&self) -> bool {
        let waiting = self.lock();
        waiting.has_gap && waiting.frames.is_empty() && waiting.charged.bytes() > 0
    }

    /// Takes whole frames of about `bytes_max` together, and at least one.
    pub(crate) fn take(&self, bytes_max: usize) -> Changes {
        let waiting = &mut *self.lock();
        let mut taken = Changes { base: waiting.base, is_only_own: true, ..Changes::default() };
        while let Some(frame) = waiting.frames.pop_front() {
            taken.bytes.extend_from_slice(&frame.bytes);
            (taken.base, taken.is_only_own) = (frame.base, taken.is_only_own && frame.is_own);
            if waiting.frames.front().is_some_and(|next| taken.bytes.len() + next.bytes.len() > bytes_max) {
                break;
            }
        }
        waiting.bytes -= taken.bytes.len() as u64;
        let kept_bytes = (waiting.bytes + 1).next_multiple_of(CHARGE_BYTES);
        waiting.charged.shrink_to(kept_bytes);
        // A head that begins without any memory would begin with a gap.
        waiting.charged.grow_if_free_to(kept_bytes);
        taken.has_more = !waiting.frames.is_empty();
        // Every time, because a follower may begin with any of them.
        if waiting.has_gap && !taken.has_more {
            Frame::Gap.write(&mut taken.bytes);
            taken.base = waiting.base;
        }
        taken
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.0.lock()
    }
}

impl Waiting {
    /// Adds a frame, or begins a gap.
    fn push(&mut self, frame: &Frame<'_>, is_own: bool) {
        if self.has_gap {
            return;
        }
        let mut bytes = Vec::new();
        frame.write(&mut bytes);
        let total = self.bytes + bytes.len() as u64;
        let is_charged = |charged: &mut Reservation| {
            total <= charged.bytes() || charged.try_grow_to(total.next_multiple_of(CHARGE_BYTES))
        };
        self.has_gap = total > CHANGES_BYTES_MAX || !is_charged(&mut self.charged);
        if !self.has_gap {
            self.bytes = total;
            self.frames.push_back(WaitingFrame { bytes, base: self.base, is_own });
        }
    }
}

impl BatchRecorder<'_> {
    pub(crate) fn record(&mut self, change: &Change<'_>) {
        change.write(&mut self.changes);
        if self.changes.len() >= CHANGES_FRAME_BYTES {
            self.flush();
        }
    }

    fn flush(&mut self) {
        let mut waiting = self.recorder.lock();
        let frame = Frame::Samples { base: waiting.base, tenant: self.tenant, changes: &self.changes };
        waiting.push(&frame, self.tenant == TenantId::SELF);
        self.changes.clear();
    }
}

impl Drop for BatchRecorder<'_> {
    fn drop(&mut self) {
        if !self.changes.is_empty() {
            self.flush();
        }
    }
}
