//! The counts of patterns that one worker, or the summaries, have found so far.
//!
//! Texts are hashed once: shapes and services get numbers in the tally, and the shape numbers of each part map to
//! them. Memory is charged before it is allocated.

use super::counts::PatternGrouping;
use crate::limits::ENTRY_BYTES;
use crate::scan::HeldMemory;
use basics::{TextHash, Timestamp};
use filter::{QueryGuard, Stop};
use model::{ServiceId, Stream};
use record_store::is_plain_shape;
use std::collections::HashMap;
use std::sync::Arc;
use text_index::limits::MERGED_SHAPES;

/// The records of one pattern.
#[derive(Debug, Clone)]
pub struct CountedPattern {
    /// Their shape, or their whole message if it has none.
    pub shape: Arc<str>,
    /// Their service; `None` unless services are counted apart.
    pub service: Option<Arc<ServiceId>>,
    /// The cells that have records, ascending.
    pub cells: Vec<PatternCell>,
    pub(super) newest: NewestRecord,
}

/// The records of a pattern in one cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PatternCell {
    /// The cell.
    pub cell: usize,
    /// How many records.
    pub count: u64,
    /// The time of the first one. It is exact only for records of level warn or above.
    pub first: i64,
    /// The time of the last one, with the same restriction.
    pub last: i64,
}

/// A record's position, and where the scan finds it again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NewestRecord {
    pub(super) time: i64,
    pub(super) sequence: u64,
    pub(super) collector: model::CollectorId,
    pub(super) source: usize,
    pub(super) row: usize,
}

/// Stands for all shapes that are not counted.
const IGNORED: u32 = u32::MAX;
/// Stands for a shape of a part whose bodies may hold a message, so that each of them must be read.
pub(super) const STRUCTURED: u32 = u32::MAX - 1;

/// Counts by shape and service.
pub(super) struct Tally<'a> {
    pub(super) grouping: PatternGrouping<'a>,
    shape_numbers: HashMap<Arc<str>, u32, TextHash>,
    shapes: Vec<Shape>,
    /// Indexes into `parts`, by the key of the part.
    part_indexes: HashMap<usize, usize>,
    /// For each part and each of its shape numbers, the shape in this tally.
    parts: Vec<Vec<Option<u32>>>,
    service_numbers: HashMap<Arc<ServiceId>, usize>,
    services: Vec<Arc<ServiceId>>,
    /// Services by the address of a stream, and the last of them. The scan holds all streams.
    by_stream: HashMap<usize, usize>,
    last_stream: (usize, usize),
    /// Indexes into `patterns` by shape and service, for shapes that several services have.
    shared: HashMap<(u32, Option<usize>), usize>,
    patterns: Vec<CountedPattern>,
}

struct Shape {
    text: Arc<str>,
    /// The service that had it first, and the index of that pattern.
    first: Option<(Option<usize>, usize)>,
}

impl CountedPattern {
    /// How many records it has.
    pub fn count(&self) -> u64 {
        self.cells.iter().map(|cell| cell.count).sum()
    }

    /// The exact time of its newest record.
    pub fn newest_time(&self) -> Timestamp {
        Timestamp(self.newest.time)
    }

    #[inline]
    pub(super) fn add(&mut self, more: PatternCell, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let found = match self.cells.last() {
            Some(last) if last.cell == more.cell => Ok(self.cells.len() - 1),
            Some(last) if last.cell < more.cell => Err(self.cells.len()),
            _ => self.cells.binary_search_by_key(&more.cell, |known| known.cell),
        };
        match found {
            Ok(index) => {
                let known = &mut self.cells[index];
                known.count += more.count;
                known.first = known.first.min(more.first);
                known.last = known.last.max(more.last);
            }
            Err(index) => {
                grow(&mut self.cells, held)?;
                self.cells.insert(index, more);
            }
        }
        Ok(())
    }
}

impl<'a> Tally<'a> {
    pub(super) fn new(grouping: PatternGrouping<'a>) -> Tally<'a> {
        let only = grouping.only.unwrap_or_default();
        let shapes: Vec<Shape> = only.iter().map(|text| Shape { text: (*text).into(), first: None }).collect();
        Tally {
            grouping,
            shape_numbers: shapes.iter().map(|shape| shape.text.clone()).zip(0..).collect(),
            shapes,
            part_indexes: HashMap::new(),
            parts: Vec::new(),
            service_numbers: HashMap::new(),
            services: Vec::new(),
            by_stream: HashMap::new(),
            last_stream: (0, 0),
            shared: HashMap::new(),
            patterns: Vec::new(),
        }
    }

    /// The number of a shape in this tally.
    pub(super) fn shape(&mut self, text: &str, held: &mut HeldMemory<'_>) -> Result<u32, Stop> {
        if let Some(number) = self.shape_numbers.get(text) {
            return Ok(*number);
        }
        if self.grouping.only.is_some() {
            return Ok(IGNORED);
        }
        let number = u32::try_from(self.shapes.len()).ok().filter(|number| *number < STRUCTURED);
        let number = number.ok_or(Stop::OUT_OF_MEMORY)?;
        held.take(ENTRY_BYTES + text.len() as u64)?;
        grow(&mut self.shapes, held)?;
        let text: Arc<str> = text.into();
        self.shape_numbers.insert(text.clone(), number);
        self.shapes.push(Shape { text, first: None });
        Ok(number)
    }

    /// The index of a part, for [`Tally::numbered`] and [`Tally::learn`].
    pub(super) fn part(&mut self, key: usize, held: &mut HeldMemory<'_>) -> Result<usize, Stop> {
        if let Some(index) = self.part_indexes.get(&key) {
            return Ok(*index);
        }
        held.take(2 * ENTRY_BYTES)?;
        self.part_indexes.insert(key, self.parts.len());
        self.parts.push(Vec::new());
        Ok(self.parts.len() - 1)
    }

    /// The shape that a part has under this number, if it was learned.
    #[inline]
    pub(super) fn numbered(&self, part: usize, number: u32) -> Option<u32> {
        self.parts[part].get(number as usize).copied().flatten()
    }

    /// Like [`Tally::shape`] for a shape of a part, and remembers it under its number there. May return [`STRUCTURED`].
    pub(super) fn learn(
        &mut self,
        part: usize,
        number: u32,
        text: &str,
        held: &mut HeldMemory<'_>,
    ) -> Result<u32, Stop> {
        let shape = if is_plain_shape(text) { self.shape(text, held)? } else { STRUCTURED };
        // No part has this many shapes, unless another program wrote it.
        if number >= MERGED_SHAPES.count_max {
            return Ok(shape);
        }
        let known = &mut self.parts[part];
        let number = number as usize;
        if number >= known.len() {
            let length = (number + 1).next_power_of_two();
            held.take(((length - known.len()) * size_of::<Option<u32>>()) as u64)?;
            known.reserve_exact(length - known.len());
            known.resize(length, None);
        }
        known[number] = Some(shape);
        Ok(shape)
    }

    /// The counts for the records of a stream that have this shape; `None` when the shape is not counted.
    #[inline]
    pub(super) fn pattern(
        &mut self,
        shape: u32,
        stream: &Arc<Stream>,
        held: &mut HeldMemory<'_>,
    ) -> Result<Option<&mut CountedPattern>, Stop> {
        if shape >= STRUCTURED {
            return Ok(None);
        }
        let service = if self.grouping.is_by_service { Some(self.service_for(stream, held)?) } else { None };
        self.pattern_of_service(shape, service, held).map(Some)
    }

    #[inline]
    fn pattern_of_service(
        &mut self,
        shape: u32,
        service: Option<usize>,
        held: &mut HeldMemory<'_>,
    ) -> Result<&mut CountedPattern, Stop> {
        let Shape { text, first } = &mut self.shapes[shape as usize];
        let known = match *first {
            Some((candidate, index)) if candidate == service => Some(index),
            Some(_) => self.shared.get(&(shape, service)).copied(),
            None => None,
        };
        if let Some(index) = known {
            return Ok(&mut self.patterns[index]);
        }
        grow(&mut self.patterns, held)?;
        let index = self.patterns.len();
        if first.is_some() {
            held.take(ENTRY_BYTES)?;
            self.shared.insert((shape, service), index);
        }
        first.get_or_insert((service, index));
        self.patterns.push(CountedPattern {
            shape: text.clone(),
            service: service.map(|service| self.services[service].clone()),
            cells: Vec::new(),
            newest: NewestRecord { time: i64::MIN, sequence: 0, collector: model::CollectorId(0), source: 0, row: 0 },
        });
        Ok(&mut self.patterns[index])
    }

    fn service_for(&mut self, stream: &Arc<Stream>, held: &mut HeldMemory<'_>) -> Result<usize, Stop> {
        let address = Arc::as_ptr(stream).addr();
        if self.last_stream.0 != address {
            let service = match self.by_stream.get(&address) {
                Some(service) => *service,
                None => {
                    held.take(ENTRY_BYTES)?;
                    let service = self.service(&stream.service_id(), held)?;
                    self.by_stream.insert(address, service);
                    service
                }
            };
            self.last_stream = (address, service);
        }
        Ok(self.last_stream.1)
    }

    fn service(&mut self, id: &ServiceId, held: &mut HeldMemory<'_>) -> Result<usize, Stop> {
        if let Some(number) = self.service_numbers.get(id) {
            return Ok(*number);
        }
        held.take(2 * ENTRY_BYTES + (id.name.len() + id.namespace.len() + id.k8s_namespace.len()) as u64)?;
        let id = Arc::new(id.clone());
        self.service_numbers.insert(id.clone(), self.services.len());
        self.services.push(id);
        Ok(self.services.len() - 1)
    }

    /// Adds the counts of another tally.
    pub(super) fn absorb(
        &mut self,
        other: Tally<'_>,
        held: &mut HeldMemory<'_>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        for theirs in other.into_patterns() {
            guard.spend(theirs.shape.len() + theirs.cells.len())?;
            let shape = self.shape(&theirs.shape, held)?;
            let service = theirs.service.map(|id| self.service(&id, held)).transpose()?;
            let pattern = self.pattern_of_service(shape, service, held)?;
            pattern.newest = pattern.newest.max(theirs.newest);
            for cell in theirs.cells {
                pattern.add(cell, held)?;
            }
        }
        Ok(())
    }

    pub(super) fn into_patterns(mut self) -> Vec<CountedPattern> {
        // A pattern has no cell when memory ran out just after it was added.
        self.patterns.retain(|pattern| !pattern.cells.is_empty());
        self.patterns
    }
}

/// Makes space for one more item, by doubling.
fn grow<T>(list: &mut Vec<T>, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
    if list.len() == list.capacity() {
        let more = list.len().max(1);
        held.take((more * size_of::<T>()) as u64)?;
        list.reserve_exact(more);
    }
    Ok(())
}
