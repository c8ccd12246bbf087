//! Learns where each sender puts the level, for the lines that agents send and that do not show it in one of the usual ways.
//!
//! A sender is a service of a tenant, with its namespace, container and file if the records name them. So its pods share a layout.
//!
//! Always true:
//! - only the level is derived here. The time of a record decides where it is stored, so a replay must find the same one;
//! - only a line with a time gets a level, so that the tables and the prose within messages get none;
//! - layouts are kept in memory only. After a restart they are learned again, from the replayed records first;
//! - equal lines count once, since several readers may decode one request;
//! - memory, and the lines that are studied in a second, are limited. A line beyond a limit is read with what is known.
//!
//! Start at [`UnreadLines::offer`].

use super::{Layout, header, is_indented};
use crate::limits::{
    LINE_NAME_BYTES_MAX, SENDER_LAYOUT_UNUSED_MAX, SENDER_LAYOUTS_BYTES, SENDER_LINES, SENDER_LINES_MIN,
    STUDIED_LINES_PER_SECOND, TENANT_STUDIED_LINES_PER_SECOND,
};
use basics::{TenantId, Timestamp};
use model::{AttributeRows, Stream};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The attributes that tell the writers of one service apart: those of OpenTelemetry, then the labels of Promtail and Alloy.
const WRITER_KEYS: [&str; 7] = [
    "k8s.namespace.name",
    "k8s.container.name",
    "log.file.name",
    "log.file.path",
    "namespace",
    "container",
    "filename",
];
/// What a sender takes in a map whose nodes are half full, besides its layout.
const SENDER_BYTES: usize = 2 * size_of::<(SenderKey, Sender)>();
/// The digits of the shortest time, `9:30:00`.
const TIME_DIGITS_MIN: usize = 5;
/// Requests are decoded somewhat out of order. A larger step back is a change of the clock.
const REORDER_SECONDS_MAX: i64 = 60;

/// The layouts of the senders of all tenants.
#[derive(Debug, Default)]
pub struct SenderLayouts(Mutex<Senders>);

/// The layouts of one tenant's senders.
#[derive(Debug, Clone, Copy)]
pub struct TenantLayouts<'a> {
    all: &'a SenderLayouts,
    tenant: TenantId,
}

/// The lines of one request in which no level was found.
#[derive(Debug)]
pub(crate) struct UnreadLines<'a> {
    layouts: TenantLayouts<'a>,
    received: Timestamp,
    /// The indexes of the request's attribute keys that are among [`WRITER_KEYS`].
    writer_keys: Vec<u32>,
    /// The stream of the latest line, and the hash of its names.
    stream: Option<(u32, u64)>,
    /// The latest sender that is known to have no level, so that its further lines need no lock.
    without_level: Option<SenderKey>,
    /// Lines of senders that are still being learned. They are read at the end, when more lines are known.
    postponed: Vec<PostponedLine>,
}

/// A record of a request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LineOrigin<'a> {
    pub(crate) row: usize,
    pub(crate) stream: u32,
    pub(crate) streams: &'a [Stream],
    pub(crate) attributes: &'a AttributeRows,
}

#[derive(Debug)]
struct PostponedLine {
    row: usize,
    sender: SenderKey,
    header: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SenderKey {
    tenant: TenantId,
    name_hash: u64,
}

/// Two generations of senders. A sender that is used moves to the newer one, and the older one is dropped when the newer is full.
#[derive(Debug, Default)]
struct Senders {
    newer: BTreeMap<SenderKey, Sender>,
    older: BTreeMap<SenderKey, Sender>,
    newer_bytes: usize,
    quota: StudyQuota,
}

#[derive(Debug)]
struct Sender {
    layout: Layout,
    /// When it was first seen, or when a level was last read.
    useful_at: Timestamp,
    /// The lines without a level since then.
    missed_lines: usize,
}

/// Counts the lines that were studied in one second. Studying a line takes far longer than storing it.
#[derive(Debug, Default)]
struct StudyQuota {
    second: i64,
    total: usize,
    by_tenant: BTreeMap<TenantId, usize>,
}

/// What is known about a line after its sender has seen it.
enum Reading {
    /// The sender is learned, and this is the line's severity number.
    Final(Option<u8>),
    /// The sender is learned, and has no level.
    Never,
    /// Later lines may show more.
    Open,
}

impl SenderLayouts {
    /// The layouts that the records of a tenant use and extend.
    pub fn for_tenant(&self, tenant: TenantId) -> TenantLayouts<'_> {
        TenantLayouts { all: self, tenant }
    }
}

impl<'a> UnreadLines<'a> {
    pub(crate) fn new(layouts: TenantLayouts<'a>, attributes: &AttributeRows, received: Timestamp) -> UnreadLines<'a> {
        let keys = (0..).zip(&attributes.keys);
        let writer_keys = keys.filter(|(_, key)| WRITER_KEYS.contains(&&***key)).map(|(index, _)| index).collect();
        UnreadLines { layouts, received, writer_keys, stream: None, without_level: None, postponed: Vec::new() }
    }

    /// Returns the severity number of a line, unless it has none or [`UnreadLines::finish`] will set it.
    pub(crate) fn offer(&mut self, line: &str, origin: LineOrigin<'_>) -> Option<u8> {
        if is_indented(line) {
            return None;
        }
        let sender = self.sender(origin);
        if self.without_level == Some(sender) || line.bytes().filter(u8::is_ascii_digit).count() < TIME_DIGITS_MIN {
            return None;
        }
        let mut senders = self.layouts.all.0.lock();
        match senders.show(sender, line, self.received) {
            Reading::Final(severity) => severity,
            Reading::Never => {
                self.without_level = Some(sender);
                None
            }
            Reading::Open if self.postponed.len() < TENANT_STUDIED_LINES_PER_SECOND => {
                self.postponed.push(PostponedLine { row: origin.row, sender, header: header(line).into_owned() });
                None
            }
            Reading::Open => senders.find(sender)?.read(line, self.received),
        }
    }

    /// Sets the severity numbers of the postponed lines.
    pub(crate) fn finish(self, severities: &mut [u8]) {
        for line in self.postponed {
            let mut senders = self.layouts.all.0.lock();
            let found = senders.find(line.sender).and_then(|sender| sender.read(&line.header, self.received));
            if let Some(number) = found
                && let Some(severity) = severities.get_mut(line.row)
            {
                *severity = number;
            }
        }
    }

    fn sender(&mut self, origin: LineOrigin<'_>) -> SenderKey {
        let mut name_hash = match self.stream {
            Some((stream, hash)) if stream == origin.stream => hash,
            _ => origin.streams.get(origin.stream as usize).map_or(0, hash_stream),
        };
        self.stream = Some((origin.stream, name_hash));
        if !self.writer_keys.is_empty() {
            let attributes = origin.attributes;
            let is_writer =
                |entry: &usize| attributes.key.get(*entry).is_some_and(|key| self.writer_keys.contains(key));
            for entry in attributes.entries(origin.row).filter(is_writer) {
                name_hash = hash_writer(name_hash, attributes.text.get(entry));
            }
        }
        SenderKey { tenant: self.layouts.tenant, name_hash }
    }
}

impl Senders {
    /// Lets a sender learn from a line, if it still needs lines.
    fn show(&mut self, key: SenderKey, line: &str, now: Timestamp) -> Reading {
        let mut known_lines = 0;
        if let Some(sender) = self.find(key) {
            if sender.is_learned() {
                let severity = sender.read(line, now);
                if !sender.is_outdated(now) {
                    return if sender.layout.level.is_some() { Reading::Final(severity) } else { Reading::Never };
                }
                *sender = Sender::new(now);
            } else if sender.has_seen(line) {
                return Reading::Open;
            }
            known_lines = sender.layout.observed_lines;
        }
        if !self.quota.take(key.tenant, known_lines, now) {
            return Reading::Open;
        }
        if !self.newer.contains_key(&key) {
            self.insert(key, Sender::new(now));
        }
        if let Some(sender) = self.newer.get_mut(&key) {
            let bytes_before = sender.layout.memory_bytes();
            sender.layout.observe(line, now);
            if sender.is_learned() {
                sender.layout.fit_if_due(now);
            }
            self.newer_bytes = (self.newer_bytes + sender.layout.memory_bytes()).saturating_sub(bytes_before);
        }
        self.evict_if_full();
        Reading::Open
    }

    fn find(&mut self, key: SenderKey) -> Option<&mut Sender> {
        if let Some(sender) = self.older.remove(&key) {
            self.insert(key, sender);
        }
        self.newer.get_mut(&key)
    }

    fn insert(&mut self, key: SenderKey, sender: Sender) {
        self.evict_if_full();
        self.newer_bytes += SENDER_BYTES + sender.layout.memory_bytes();
        self.newer.insert(key, sender);
    }

    fn evict_if_full(&mut self) {
        if self.newer_bytes > SENDER_LAYOUTS_BYTES / 2 {
            self.older = std::mem::take(&mut self.newer);
            self.newer_bytes = 0;
        }
    }
}

impl Sender {
    fn new(now: Timestamp) -> Sender {
        Sender { layout: Layout::for_sender(), useful_at: now, missed_lines: 0 }
    }

    fn is_learned(&self) -> bool {
        self.layout.has_enough_lines()
    }

    fn has_seen(&self, line: &str) -> bool {
        let header = header(line);
        self.layout.sample.iter().any(|known| *known == header)
    }

    /// Whether the layout has not helped for so long that the program's format may have changed.
    fn is_outdated(&self, now: Timestamp) -> bool {
        let has_missed = self.layout.level.is_none() || self.missed_lines >= SENDER_LINES;
        has_missed && now.since(self.useful_at) > SENDER_LAYOUT_UNUSED_MAX
    }

    fn read(&mut self, line: &str, now: Timestamp) -> Option<u8> {
        if self.layout.observed_lines < SENDER_LINES_MIN {
            return None;
        }
        self.layout.fit_if_due(now);
        let severity = self.layout.level_in_field(line, now);
        if severity.is_some() {
            self.useful_at = now;
            self.missed_lines = 0;
        } else {
            self.missed_lines = self.missed_lines.saturating_add(1);
        }
        severity
    }
}

impl StudyQuota {
    /// Counts a line of a sender with `known_lines`, and tells whether it may be studied.
    fn take(&mut self, tenant: TenantId, known_lines: usize, now: Timestamp) -> bool {
        let second = now.as_millis() / 1_000;
        if second > self.second || second < self.second - REORDER_SECONDS_MAX {
            *self = StudyQuota { second, ..StudyQuota::default() };
        }
        if self.total >= STUDIED_LINES_PER_SECOND {
            return false;
        }
        // Half of a tenant's share is kept for the senders that cannot be read at all yet.
        let is_new = known_lines < SENDER_LINES_MIN;
        let count_max = if is_new { TENANT_STUDIED_LINES_PER_SECOND } else { TENANT_STUDIED_LINES_PER_SECOND / 2 };
        let count = self.by_tenant.entry(tenant).or_default();
        if *count >= count_max {
            return false;
        }
        *count += 1;
        self.total += 1;
        true
    }
}

fn hash_stream(stream: &Stream) -> u64 {
    let mut hasher = DefaultHasher::new();
    shortened(stream.service().unwrap_or_default()).hash(&mut hasher);
    let writers = WRITER_KEYS.iter().filter_map(|key| stream.resource_text(key));
    writers.fold(hasher.finish(), hash_writer)
}

/// Adds a name to a hash. Of a path, only the file and its folder count. Digits are left out, since they change with the day.
///
/// Kubernetes writes to `/var/log/pods/POD/CONTAINER/0.log`, so the folder names the container and the rest of the path the pod.
fn hash_writer(hash: u64, writer: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(hash);
    for part in shortened(writer).rsplit('/').take(2) {
        for letters in part.split(|next: char| next.is_ascii_digit()) {
            hasher.write(letters.as_bytes());
        }
    }
    hasher.finish()
}

fn shortened(name: &str) -> &str {
    name.split_at(name.floor_char_boundary(LINE_NAME_BYTES_MAX)).0
}

#[cfg(test)]
mod tests;
