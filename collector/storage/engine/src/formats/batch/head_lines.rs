//! Keeps what queries have parsed of the lines in a batch of the head, so that no later query parses them again.
//!
//! The first query for a field shreds the batch, as a seal would. Filters, pipes and LogQL then read it like a row group.
//! The lines stay as they are. All batches of a tenant get the same columns, so equal lines have equal skeletons in each.
//!
//! All of this is optional: queries parse the lines when the memory budget is two thirds full, so that no sender is refused
//! because of a query.
//!
//! Start at [`Batch::field_columns`].

use super::shredded::{ShreddedLines, Shreds};
use super::{Batch, Columns};
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::shred::{Bodies, BodyKey, LineSample, Shredder};
use crate::limits::{HEAD_SAMPLED_LINES, HEAD_SHREDDED_BYTES_MAX};
use arrow_array::Array;
use arrow_array::cast::AsArray;
use arrow_array::types::UInt8Type;
use basics::Reservation;
use model::{ValueKind, message_in_body};
use parking_lot::Mutex;
use std::borrow::Cow;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

/// The lines of one batch.
#[derive(Debug)]
pub(super) struct HeadLines {
    /// The own columns with the bodies and with their types.
    text_column: usize,
    kind_column: usize,
    text_bytes: usize,
    shredder: Arc<HeadShredder>,
    shreds: OnceLock<Option<(Shreds, NameSet)>>,
    /// For each record the start and the end of its message in its line, [`UNKNOWN`] or [`NO_MESSAGE`].
    messages: OnceLock<Option<Box<[AtomicU32]>>>,
    /// Charges what was built so far. `None` in a store without a budget.
    memory: Option<Mutex<Reservation>>,
}

/// What the batches of one tenant share.
#[derive(Debug, Default)]
pub(crate) struct HeadShredder {
    keys: OnceLock<Arc<[BodyKey]>>,
    /// It knows the outlines of earlier batches. `None` while a thread uses it.
    idle: Mutex<Option<(Shredder, Option<Reservation>)>>,
}

/// No message is empty, so neither of these is a range of one.
const UNKNOWN: u32 = 0;
const NO_MESSAGE: u32 = u32::MAX;
/// Shreds are usually as large as their batch. This many times its size are reserved while they are built.
const BUILDING_FACTOR: u64 = 2;

impl Batch {
    /// Lets queries keep what they parse of its lines. `memory` grows by the size of that.
    pub(crate) fn allow_shredding(
        &mut self,
        layout: &Layout,
        shredder: &Arc<HeadShredder>,
        memory: Option<Reservation>,
    ) {
        let Some(message) = layout.message() else { return };
        let Some(kind_column) = message.kind else { return };
        let text_bytes = self.own_column(message.text).as_string::<i32>().value_data().len();
        let Columns::InMemory(columns) = &mut self.columns else { return };
        columns.lines = Some(Box::new(HeadLines {
            text_column: message.text,
            kind_column,
            text_bytes,
            shredder: shredder.clone(),
            shreds: if text_bytes <= HEAD_SHREDDED_BYTES_MAX { OnceLock::new() } else { OnceLock::from(None) },
            messages: OnceLock::new(),
            memory: memory.map(Mutex::new),
        }));
    }

    /// The fields of its lines in columns; `None` if each line must be parsed.
    ///
    /// Unlike [`Batch::shredded`], it shreds a batch of the head. A query reports [`Batch::shredding_work`] to its guard first.
    pub fn field_columns(&self) -> Option<ShreddedLines<'_>> {
        let Some(lines) = self.head_lines() else { return self.shredded() };
        let (shreds, other_paths) = lines.shreds.get_or_init(|| lines.shred(self)).as_ref()?;
        Some(ShreddedLines::from_head(self, shreds, other_paths))
    }

    /// The bytes that [`Batch::field_columns`] has yet to parse.
    pub fn shredding_work(&self) -> usize {
        self.head_lines().filter(|lines| lines.shreds.get().is_none()).map_or(0, |lines| lines.text_bytes)
    }

    /// Like [`message_in_body`], for the body of a record. A batch of the head remembers where the message is, unless
    /// it has escapes.
    pub fn message_in_body<'a>(&self, row: usize, kind: ValueKind, line: &'a str) -> Option<Cow<'a, str>> {
        let known = self.head_lines().and_then(|lines| lines.message_ranges(self.len()));
        let Some(known) = known.map(|ranges| &ranges[row]) else { return message_in_body(kind, line) };
        match known.load(Ordering::Relaxed) {
            UNKNOWN => {
                let message = message_in_body(kind, line);
                known.store(pack_range(line, message.as_ref()).unwrap_or(UNKNOWN), Ordering::Relaxed);
                message
            }
            NO_MESSAGE => None,
            range => Some(Cow::Borrowed(&line[(range >> u16::BITS) as usize..(range & u32::from(u16::MAX)) as usize])),
        }
    }

    fn head_lines(&self) -> Option<&HeadLines> {
        let Columns::InMemory(columns) = &self.columns else { return None };
        columns.lines.as_deref()
    }
}

/// `None` for a message that is not a piece of the first 64 KiB of its line.
fn pack_range(line: &str, message: Option<&Cow<'_, str>>) -> Option<u32> {
    let text = match message {
        None => return Some(NO_MESSAGE),
        Some(Cow::Borrowed(text)) if !text.is_empty() => *text,
        Some(_) => return None,
    };
    let start = text.as_ptr().addr().checked_sub(line.as_ptr().addr())?;
    let end = Some(start + text.len()).filter(|end| *end <= line.len())?;
    Some(u32::from(u16::try_from(start).ok()?) << u16::BITS | u32::from(u16::try_from(end).ok()?))
}

impl HeadLines {
    fn shred(&self, batch: &Batch) -> Option<(Shreds, NameSet)> {
        let mut memory = self.empty_reservation();
        let building_bytes = BUILDING_FACTOR * batch.memory_bytes();
        if !resize(&mut memory, building_bytes) {
            return None;
        }
        let texts = batch.own_column(self.text_column).as_string();
        let kinds = batch.own_column(self.kind_column).as_primitive::<UInt8Type>().values();
        let bodies = Bodies { texts, kinds };
        let idle = self.shredder.idle.lock().take();
        let (mut shredder, mut shredder_memory) =
            idle.unwrap_or_else(|| (Shredder::for_head(self.shredder.keys(bodies)), self.empty_reservation()));
        let shredded = shredder.shred(bodies, None);
        // A column has a slot for each record, even if one wide line is the only one with a value.
        let used_columns = shredded.columns.iter().filter(|(values, _)| !values.is_empty()).count();
        if !resize(&mut memory, building_bytes + (used_columns * batch.len() * size_of::<u64>()) as u64) {
            return None;
        }
        let other_paths = shredded.other_paths.clone();
        let (shreds, bytes) = Shreds::from_columns(shredder.keys().clone(), self.text_column, shredded);
        let has_shared_keys = self.shredder.keys.get().is_some_and(|keys| Arc::ptr_eq(keys, shredder.keys()));
        if has_shared_keys && resize(&mut shredder_memory, shredder.memory_bytes()) {
            *self.shredder.idle.lock() = Some((shredder, shredder_memory));
        }
        self.keep(memory, bytes + other_paths.memory_bytes()).then_some((shreds, other_paths))
    }

    fn message_ranges(&self, records: usize) -> Option<&[AtomicU32]> {
        let ranges = self.messages.get_or_init(|| {
            let fits = self.keep(self.empty_reservation(), (records * size_of::<AtomicU32>()) as u64);
            fits.then(|| (0..records).map(|_| AtomicU32::new(UNKNOWN)).collect())
        });
        ranges.as_deref()
    }

    fn empty_reservation(&self) -> Option<Reservation> {
        self.memory.as_ref().map(|memory| memory.lock().split_off(0))
    }

    /// Charges `bytes` for as long as the batch exists. False if the budget has no room.
    fn keep(&self, mut reservation: Option<Reservation>, bytes: u64) -> bool {
        if !resize(&mut reservation, bytes) {
            return false;
        }
        if let Some((memory, reservation)) = self.memory.as_ref().zip(reservation) {
            memory.lock().absorb(reservation);
        }
        true
    }
}

/// False if the budget has no room. A store without a budget always has.
fn resize(reservation: &mut Option<Reservation>, bytes: u64) -> bool {
    let Some(reservation) = reservation else { return true };
    reservation.shrink_to(bytes);
    reservation.grow_if_plenty_to(bytes)
}

impl HeadShredder {
    /// The first batch with common fields chooses the columns for all.
    ///
    /// Any choice gives the same results. A common field in a shared column is slow to locate only among many skeletons.
    /// But a batch with many skeletons mixes many senders, and then it resembles the other batches.
    fn keys(&self, bodies: Bodies<'_>) -> Arc<[BodyKey]> {
        if let Some(keys) = self.keys.get() {
            return keys.clone();
        }
        let mut sample = LineSample::default();
        let records = bodies.kinds.len();
        for row in (0..records).step_by(records.div_ceil(HEAD_SAMPLED_LINES)) {
            sample.add(bodies, row);
        }
        let keys: Arc<[BodyKey]> = sample.head_columns().into();
        if keys.iter().any(|key| key.path().is_some()) { self.keys.get_or_init(|| keys).clone() } else { keys }
    }
}
