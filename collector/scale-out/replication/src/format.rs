//! The bytes of log objects and states. They are drawn in docs/formats/bucket.md.
//!
//! Always true: bytes from the bucket are untrusted. Decoding never panics, and allocates at most what the header announces.
//!
//! Start at [`LogObject`] and [`State`].

pub(crate) mod frame;

use crate::limits::{FENCES_MAX, SIDE_PATH_BYTES_MAX};
use basics::{ByteReader, TenantId, TenantName, Timestamp};
use bytes::Bytes;
use engine::manifest::ManifestState;
use model::{CollectorId, Telemetry};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use wal::NewEntry;

const LOG_MAGIC: [u8; 8] = *b"ORBUCLOG";
const STATE_MAGIC: [u8; 8] = *b"ORBUCSTA";
const FLAG_COMPLETE: u8 = 1;
const FLAG_LAST: u8 = 2;
const FLAG_PARTIAL: u8 = 1;
/// Numbers of objects and positions stay below this, so that adding to them cannot overflow.
const NUMBER_END: u64 = 1 << 62;
/// The position, the kind and the length of an entry.
pub const ENTRY_HEADER_BYTES: usize = 13;

/// Why an object of the bucket cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// Its bytes differ from those that were written.
    #[error("it is damaged: {0}")]
    Damaged(String),
    /// A newer program wrote it.
    #[error("it has unsupported format {0}; upgrade this collector")]
    OtherVersion(u16),
}

/// The name of a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StateName {
    /// The first log object that names it.
    pub number: u64,
    /// The run that wrote it.
    pub run: u64,
}

/// One numbered object of a collector's log. The first object of each run has no entries.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogObject {
    /// A random number that each process draws.
    pub run: u64,
    /// The id of the collector.
    pub collector: CollectorId,
    /// When it was written, by the writer's clock.
    pub written_at: Timestamp,
    /// The state in force.
    pub state: StateName,
    /// If no object follows, nothing that was acknowledged is missing from the bucket.
    pub is_complete: bool,
    /// Its run has ended: the collector stopped, or was fenced by an adoption.
    pub is_last: bool,
    /// The positions of the write-ahead log that it covers. One without an entry holds a repeated request, or was lost.
    pub positions: Range<u64>,
    /// The entries, by ascending position.
    pub entries: Vec<LogEntry>,
}

/// An entry of the write-ahead log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Its position.
    pub position: u64,
    /// See [`pipeline::entry_kind`].
    pub kind: u8,
    /// See [`pipeline::IngestEntry`].
    pub body: Bytes,
}

/// All that a collector has in parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct State {
    /// The id of the collector.
    pub collector: CollectorId,
    /// Its tenants, including the built-in ones.
    pub tenants: Vec<(TenantName, TenantId)>,
    /// Its stores, in the order of [`Telemetry::ALL`].
    pub stores: [StoreState; 3],
    /// The first log object that a reader needs beside these manifests. At most the number in the state's name.
    pub first_log: u64,
    /// These manifests need no entry before this position.
    pub first_position: u64,
    /// Older parts are still being uploaded, and the manifests leave them out.
    pub is_partial: bool,
    /// The first log object of each recent run, ascending. These are never deleted, so an earlier run always finds its next
    /// number taken.
    pub fences: Vec<u64>,
}

/// What one store has in parts.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StoreState {
    /// Its manifest. The files of quarantined parts may be missing.
    pub manifest: Arc<ManifestState>,
    /// Its tombstones, and the newest values of metrics.
    pub side_files: Vec<SideFile>,
}

/// A file of a store that belongs to no part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SideFile {
    /// Its path, relative to the store's directory. It has only lower-case letters, digits, `-` and `/`.
    pub path: String,
    /// Its length.
    pub bytes: u64,
    /// The CRC32C of all of it.
    pub crc: u32,
}

impl LogObject {
    /// Encodes the object.
    pub fn encode(&self) -> Bytes {
        let mut entries = Vec::with_capacity(self.entries.len());
        for entry in &self.entries {
            entries.push((entry.position, NewEntry { kind: entry.kind, slices: vec![entry.body.clone()] }));
        }
        self.encode_with(&entries)
    }

    /// Encodes the object with these entries and their positions in place of its own. Their slices need not be joined first.
    pub(crate) fn encode_with(&self, entries: &[(u64, NewEntry)]) -> Bytes {
        let mut out = Vec::new();
        out.extend(self.run.to_le_bytes());
        out.extend(self.collector.0.to_le_bytes());
        out.extend(self.written_at.0.to_le_bytes());
        out.push(u8::from(self.is_complete) * FLAG_COMPLETE + u8::from(self.is_last) * FLAG_LAST);
        for number in [self.state.number, self.state.run, self.positions.start, self.positions.end, 0] {
            out.extend(number.to_le_bytes());
        }
        put_count(&mut out, entries.len());
        let mut headers = Vec::with_capacity(ENTRY_HEADER_BYTES * entries.len());
        for (position, NewEntry { kind, slices }) in entries {
            headers.extend(position.to_le_bytes());
            headers.push(*kind);
            put_count(&mut headers, slices.iter().map(Bytes::len).sum());
        }
        let mut pieces = vec![&out[..]];
        for (header, (_, entry)) in headers.chunks(ENTRY_HEADER_BYTES).zip(entries) {
            pieces.push(header);
            pieces.extend(entry.slices.iter().map(|slice| &slice[..]));
        }
        frame::wrap_pieces(LOG_MAGIC, &pieces)
    }

    /// Decodes an object. Its entries share one buffer.
    pub fn decode(bytes: &[u8]) -> Result<LogObject, FormatError> {
        let plain = frame::open(LOG_MAGIC, bytes)?;
        read_log_object(&plain).ok_or_else(|| damaged("its fields are inconsistent"))
    }
}

impl State {
    /// The store of a signal.
    pub fn store(&self, signal: Telemetry) -> &StoreState {
        let [logs, spans, metrics] = &self.stores;
        match signal {
            Telemetry::Logs => logs,
            Telemetry::Spans => spans,
            Telemetry::Metrics => metrics,
        }
    }

    /// Encodes the state.
    pub fn encode(&self) -> Bytes {
        let mut out = self.collector.0.to_le_bytes().to_vec();
        out.push(u8::from(self.is_partial) * FLAG_PARTIAL);
        for number in [self.first_log, self.first_position] {
            out.extend(number.to_le_bytes());
        }
        // A number and a text that are unused.
        out.extend(0_u64.to_le_bytes());
        put_text(&mut out, "");
        put_count(&mut out, self.fences.len());
        out.extend(self.fences.iter().flat_map(|fence| fence.to_le_bytes()));
        put_count(&mut out, self.tenants.len());
        for (name, id) in &self.tenants {
            out.extend(id.0.to_le_bytes());
            put_text(&mut out, name.as_str());
        }
        for StoreState { manifest, side_files } in &self.stores {
            let manifest = manifest.encode();
            put_count(&mut out, manifest.len());
            out.extend(manifest);
            put_count(&mut out, side_files.len());
            for SideFile { path, bytes, crc } in side_files {
                put_text(&mut out, path);
                out.extend(bytes.to_le_bytes());
                out.extend(crc.to_le_bytes());
            }
        }
        frame::wrap(STATE_MAGIC, &out)
    }

    /// Decodes a state.
    pub fn decode(bytes: &[u8]) -> Result<State, FormatError> {
        let plain = frame::open(STATE_MAGIC, bytes)?;
        read_state(&plain).ok_or_else(|| damaged("its fields are inconsistent"))
    }
}

impl SideFile {
    /// Describes a file with this content.
    pub fn new(path: String, content: &[u8]) -> SideFile {
        SideFile { path, bytes: content.len() as u64, crc: crc32c::crc32c(content) }
    }

    /// Checks that `content` is this file's.
    pub fn verify(&self, content: &[u8]) -> Result<(), FormatError> {
        let is_same = content.len() as u64 == self.bytes && crc32c::crc32c(content) == self.crc;
        if is_same { Ok(()) } else { Err(damaged("its length or checksum differs from that in the state")) }
    }
}

/// For fuzzers: reads any bytes as objects, with and without their frame.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_objects(bytes: &[u8]) {
    drop((LogObject::decode(bytes), State::decode(bytes)));
    let plain = Bytes::copy_from_slice(bytes);
    if let Some(object) = read_log_object(&plain) {
        assert_eq!(LogObject::decode(&object.encode()), Ok(object), "a valid log object reads back");
    }
    if let Some(state) = read_state(&plain) {
        assert_eq!(State::decode(&state.encode()), Ok(state), "a valid state reads back");
    }
}

fn read_log_object(plain: &Bytes) -> Option<LogObject> {
    let input = &mut ByteReader(plain);
    let run = input.u64()?;
    let collector = CollectorId(input.u32()?);
    let written_at = Timestamp(input.i64()?);
    let flags = input.u8()?;
    let state = StateName { number: read_number(input)?, run: input.u64()? };
    // Earlier versions put samples after the entries, and their base here.
    let positions = read_number(input)?..read_number(input)?;
    input.u64()?;
    let mut next = positions.start;
    let entries = read_list(input, |input| {
        let position = input.u64().filter(|position| (next..positions.end).contains(position))?;
        next = position + 1;
        Some(LogEntry { position, kind: input.u8()?, body: plain.slice_ref(read_bytes(input)?) })
    })?;
    (positions.start <= positions.end).then(|| LogObject {
        run,
        collector,
        written_at,
        state,
        is_complete: flags & FLAG_COMPLETE != 0,
        is_last: flags & FLAG_LAST != 0,
        positions,
        entries,
    })
}

fn read_state(plain: &[u8]) -> Option<State> {
    let input = &mut ByteReader(plain);
    let collector = CollectorId(input.u32()?);
    let flags = input.u8()?;
    let first_log = read_number(input)?;
    let first_position = read_number(input)?;
    // A number and a text that are unused.
    input.u64()?;
    input.text()?;
    let fences = read_list(input, read_number).filter(|fences| fences.len() <= FENCES_MAX)?;
    let tenants = read_list(input, read_tenant).filter(|tenants| are_distinct(tenants))?;
    let stores = [read_store(input)?, read_store(input)?, read_store(input)?];
    // Earlier versions put their retention here.
    matches!(input.0.len(), 0 | 72).then(|| State {
        collector,
        tenants,
        stores,
        first_log,
        first_position,
        is_partial: flags & FLAG_PARTIAL != 0,
        fences,
    })
}

/// A built-in tenant has its fixed id, and no other tenant has one of those.
fn read_tenant(input: &mut ByteReader<'_>) -> Option<(TenantName, TenantId)> {
    let id = TenantId(input.u32()?);
    match input.text()? {
        "_self" => (id == TenantId::SELF).then(|| (TenantName::self_tenant(), id)),
        "default" => (id == TenantId::DEFAULT).then(|| (TenantName::default_tenant(), id)),
        name => name.parse().ok().zip((id >= TenantId::FIRST_FREE).then_some(id)),
    }
}

fn are_distinct(tenants: &[(TenantName, TenantId)]) -> bool {
    let (names, ids): (BTreeSet<_>, BTreeSet<TenantId>) = tenants.iter().map(|(name, id)| (name, *id)).unzip();
    names.len() == tenants.len() && ids.len() == tenants.len() && tenants.len() <= pipeline::limits::TENANTS_MAX
}

fn read_store(input: &mut ByteReader<'_>) -> Option<StoreState> {
    let manifest = Arc::new(ManifestState::decode(read_bytes(input)?).ok()?);
    let side_files = read_list(input, |input| {
        let path = input.text().filter(|path| is_side_path(path))?.to_owned();
        Some(SideFile { path, bytes: input.u64()?, crc: input.u32()? })
    })?;
    (manifest.reached() < NUMBER_END).then_some(StoreState { manifest, side_files })
}

/// Such a path cannot leave the directory that it is joined to.
fn is_side_path(path: &str) -> bool {
    path.len() <= SIDE_PATH_BYTES_MAX
        && path.split('/').all(|piece| !piece.is_empty() && piece.bytes().all(is_path_byte))
}

/// Whether a byte may occur between the slashes of a side file's path.
fn is_path_byte(byte: u8) -> bool {
    byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-'
}

fn read_number(input: &mut ByteReader<'_>) -> Option<u64> {
    input.u64().filter(|number| *number < NUMBER_END)
}

fn read_bytes<'a>(input: &mut ByteReader<'a>) -> Option<&'a [u8]> {
    let length = usize::try_from(input.u32()?).ok()?;
    input.take(length)
}

fn read_list<'a, T>(
    input: &mut ByteReader<'a>,
    mut read: impl FnMut(&mut ByteReader<'a>) -> Option<T>,
) -> Option<Vec<T>> {
    (0..input.u32()?).map(|_| read(input)).collect()
}

fn put_count(out: &mut Vec<u8>, count: usize) {
    out.extend(u32::try_from(count).expect("objects are far smaller than 4 GiB").to_le_bytes());
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    out.extend(u16::try_from(text.len()).expect("names and paths are short").to_le_bytes());
    out.extend_from_slice(text.as_bytes());
}

fn damaged(reason: impl Into<String>) -> FormatError {
    FormatError::Damaged(reason.into())
}

#[cfg(test)]
mod tests;
