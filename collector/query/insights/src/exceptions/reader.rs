//! Reads the exceptions of log records and span events, and sorts them into groups.

use super::ExceptionExample;
use super::frames::{Frame, frame_keys, frame_lines, innermost, without_headline};
use super::jvm::{causes, root_cause};
use super::known_texts::{Digest, KnownTexts};
use super::short_type;
use crate::text_attributes::TextAttributes;
use crate::trace_key::trace_key;
use crate::versions::VERSION_FIELD;
use basics::{TextHash, Timestamp};
use engine::StoredGroup;
use executor::QueryGuard;
use executor::scanning::{Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Stop};
use model::{AddedAttribute, AddedAttributes, Level, ServiceId, Severity, Signal, SpanStatus, TraceId, json};
use record_store::{CheckedColumns, RecordColumns};
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash, Hasher};
use std::ops::RangeInclusive;
use std::sync::Arc;
use text_index::Splitter;
use xxhash_rust::xxh3::Xxh3Default;

/// The attributes of an exception, in a log record and in a span's event.
pub(super) const KEYS: [&str; 3] = ["exception.type", "exception.message", "exception.stacktrace"];
/// Longer texts are cut: a type or a version, a message, and a stack trace.
const NAME_BYTES_MAX: usize = 300;
const MESSAGE_BYTES_MAX: usize = 2_000;
const STACK_BYTES_MAX: usize = 64 * 1_024;
/// Most names of spans that a group keeps.
const OPERATIONS_MAX: usize = 17;
/// Most types of wrappers that a group keeps.
const WRAPPERS_MAX: usize = 32;
/// The most memory of a report while those of a slice are grouped. It is reserved for this many at a time.
const ALIKE_BYTES: u64 = 448;
const ALIKE_STEP: u64 = 64;
/// The memory of a hash in a set that grows by doubling.
const HASH_BYTES: u64 = 32;

/// One report of an exception.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Report {
    /// Stands for its trace; 0 without one.
    pub(super) trace: u64,
    pub(super) time: i64,
}

/// The reports of one group.
#[derive(Debug, Clone)]
pub(super) struct Tally {
    pub(super) service: ServiceId,
    /// Its type as log records and as spans write it; `None` if they have not reported it without a wrapper.
    pub(super) types: [Option<Box<str>>; 2],
    /// The same as their stack traces write it below a wrapper.
    pub(super) wrapped_types: [Option<Box<str>>; 2],
    /// The short types of the exceptions that wrapped it.
    pub(super) wrappers: BTreeSet<Box<str>>,
    /// For a group without a frame, the fixed words of its message.
    pub(super) shape: Box<str>,
    pub(super) frame: Option<Frame>,
    /// The [`Frame::key`] of each frame in any of its stack traces.
    frame_keys: HashSet<u64, TextHash>,
    /// Two hashes of each stack trace whose frames were added, which are quicker to compute than the frames: of its text without
    /// the headline, and of only the lines with frames.
    known_stacks: HashSet<u64, TextHash>,
    pub(super) reports: Vec<Report>,
    /// Each with the times of its first and its last report.
    pub(super) versions: HashMap<Box<str>, RangeInclusive<i64>, TextHash>,
    /// The names of the failed spans that it was recorded on.
    pub(super) failed_operations: BTreeSet<Box<str>>,
    /// It was logged as an error.
    pub(super) is_logged_error: bool,
    pub(super) example: ExceptionExample,
}

impl Tally {
    pub(super) fn absorb(&mut self, other: Tally) {
        if other.example.rank() > self.example.rank() {
            self.example = other.example;
            self.frame = other.frame;
        }
        for (total, other) in self.types.iter_mut().zip(other.types) {
            *total = total.take().or(other);
        }
        for (total, other) in self.wrapped_types.iter_mut().zip(other.wrapped_types) {
            *total = total.take().or(other);
        }
        self.wrappers.extend(other.wrappers);
        self.reports.extend(other.reports);
        for (version, times) in other.versions {
            self.versions.entry(version).and_modify(|known| widen(known, &times)).or_insert(times);
        }
        self.failed_operations.extend(other.failed_operations);
        self.is_logged_error |= other.is_logged_error;
        self.frame_keys.extend(other.frame_keys);
        self.known_stacks.extend(other.known_stacks);
    }

    /// Its type in the fullest spelling.
    pub(super) fn kind(&self) -> &str {
        let spellings = self.wrapped_types.iter().chain(&self.types).flatten();
        spellings.max_by_key(|kind| kind.len()).map_or("", |kind| kind)
    }

    /// Whether a signal has reported it. `signal` is an index into [`Tally::types`].
    pub(super) fn is_in(&self, signal: usize) -> bool {
        self.types[signal].is_some() || self.wrapped_types[signal].is_some()
    }

    /// Whether any of its reports has a stack trace, with or without frames.
    pub(super) fn has_stack(&self) -> bool {
        !self.known_stacks.is_empty()
    }

    /// Whether any of its stack traces has this frame.
    pub(super) fn passes_through(&self, frame: &Frame) -> bool {
        self.frame_keys.contains(&frame.key())
    }

    fn add_wrappers(&mut self, outermost: &str, stack: &str, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let between = causes(stack).rev().skip(1).map(|cause| cause.kind);
        for kind in [outermost].into_iter().chain(between) {
            let kind = short_type(cut(kind, NAME_BYTES_MAX));
            if self.wrappers.len() < WRAPPERS_MAX && !self.wrappers.contains(kind) {
                held.take(ENTRY_BYTES + kind.len() as u64)?;
                self.wrappers.insert(kind.into());
            }
        }
        Ok(())
    }

    fn add_frames(&mut self, stack: &str, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let text_hash = self.known_stacks.hasher().hash_one(without_headline(stack));
        if self.known_stacks.contains(&text_hash) {
            return Ok(());
        }
        let mut hasher = self.known_stacks.hasher().build_hasher();
        for line in frame_lines(stack) {
            line.hash(&mut hasher);
        }
        if stack.is_empty() || !self.known_stacks.insert(hasher.finish()) {
            return Ok(());
        }
        self.known_stacks.insert(text_hash);
        let known = self.frame_keys.len();
        self.frame_keys.extend(frame_keys(stack));
        held.take((2 + self.frame_keys.len() - known) as u64 * HASH_BYTES)
    }
}

impl ExceptionExample {
    /// The best example is the newest one with a trace.
    fn rank(&self) -> (bool, Timestamp) {
        (self.trace_id.is_some(), self.time)
    }
}

/// Texts with the time and the row of each report, by the index of its stream and the digest of the texts.
type Alike<'a> = HashMap<(u32, Digest), ([&'a str; 3], Vec<(i64, usize)>), TextHash>;

/// What is noted about each group besides its reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupNotes {
    /// Only the reports.
    Nothing,
    /// The names of its failed spans, which takes a fifth longer.
    FailedOperations,
}

/// The exceptions that some records report, by the id of their group.
#[derive(Debug, Clone)]
pub struct ExceptionReports(pub(super) HashMap<u64, Tally, TextHash>);

/// The groups that one worker has read, by their ids.
pub(super) struct Reader {
    signal: Signal,
    groups: HashMap<u64, Tally, TextHash>,
    known: KnownTexts,
    splitter: Splitter,
    noted: GroupNotes,
    application_packages: Arc<[Box<str>]>,
}

impl ParallelAccumulator for Reader {
    type Output = ExceptionReports;

    fn finish(self) -> ExceptionReports {
        ExceptionReports(self.groups)
    }
}

impl Accumulator for Reader {
    /// Few records have an exception, and decoding the times and ids of all would take most of the time.
    fn wanted_rows(&self, group: &StoredGroup) -> Option<Vec<usize>> {
        match self.signal {
            Signal::Logs => logs_with_exceptions(group),
            Signal::Spans => spans_with_events(group),
        }
    }

    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let events = columns.spans().map(|spans| spans.added(AddedAttribute::Events)).transpose()?;
        let rows: Vec<usize> = matches
            .rows()
            .filter(|row| {
                events.as_ref().is_none_or(|all| all.text(*row).is_some_and(|all| all.contains("exception.")))
            })
            .collect();
        guard.spend(matches.count())?;
        if rows.is_empty() {
            return Ok(());
        }
        // Few row groups need this.
        let streams = columns.stream_indexes()?;
        // A sender repeats its exceptions, and each distinct one is parsed once.
        let mut alike = Alike::default();
        let mut memory = guard.reserve(0)?;
        let mut count = 0;
        let attributes =
            columns.read(|columns| events.is_none().then(|| TextAttributes::new(columns.batch(), KEYS)))?;
        for row in rows {
            let logged = attributes.as_ref().map(|attributes| (None, attributes.texts(row)));
            let recorded = events.iter().filter_map(|events| events.text(row)).flat_map(exceptions_in);
            for (time, texts) in logged.into_iter().chain(recorded) {
                let [kind, _, stack] = texts;
                if kind.is_empty() && stack.is_empty() {
                    continue;
                }
                guard.spend(stack.len())?;
                count += 1;
                if count * ALIKE_BYTES > memory.bytes() {
                    memory.absorb(guard.reserve(ALIKE_STEP * ALIKE_BYTES)?);
                }
                let time = match time {
                    Some(time) => time,
                    None => columns.times()?[row],
                };
                let (_, reports) = alike.entry((streams[row], Digest::new(texts))).or_insert((texts, Vec::new()));
                reports.push((time, row));
            }
        }
        // The newest first, so that examples are seldom replaced.
        let mut alike = Vec::from_iter(alike);
        alike.sort_unstable_by_key(|(_, (_, reports))| Reverse(reports[reports.len() - 1]));
        if alike.is_empty() {
            return Ok(());
        }
        let trace_ids = columns.trace_ids()?;
        let mut services: HashMap<u32, Digest, TextHash> = HashMap::default();
        for ((stream, digest), (texts, reports)) in alike {
            let service = *services
                .entry(stream)
                .or_insert_with(|| Digest::from_service(&columns.streams()[stream as usize].service_id()));
            let ranks =
                reports.iter().map(|(time, row)| ((TraceId::new(trace_ids[*row]).is_some(), Timestamp(*time)), *row));
            let Some((rank, row)) = ranks.max() else { continue };
            // The texts of a better example are parsed again for its frame.
            let known = self.known.group(service, digest).filter(|id| self.groups[id].example.rank() >= rank);
            let id = match known {
                Some(id) => id,
                None => {
                    guard.spend(texts[2].len())?;
                    let texts = texts.map(|text| if events.is_some() { json::unescaped(text) } else { text.into() });
                    let id = self.parse(columns, row, rank.1.0, texts.each_ref().map(|text| &**text), held)?;
                    self.known.remember(service, digest, id, guard);
                    id
                }
            };
            self.count(id, columns, &reports, held)?;
        }
        Ok(())
    }
}

impl Reader {
    pub(super) fn new(signal: Signal, noted: GroupNotes, application_packages: Arc<[Box<str>]>) -> Reader {
        let known = KnownTexts::default();
        Reader { signal, groups: HashMap::default(), known, splitter: Splitter::default(), noted, application_packages }
    }

    /// Adds to their group what the texts of one report tell, and returns the id of that group. It does not count the report.
    fn parse(
        &mut self,
        columns: CheckedColumns<'_>,
        row: usize,
        time: i64,
        [reported_kind, message, stack]: [&str; 3],
        held: &mut HeldMemory<'_>,
    ) -> Result<u64, Stop> {
        let stream = &columns.streams()[columns.stream_indexes()?[row] as usize];
        let stack = cut_stack(stack);
        let frame = innermost(stack, &self.application_packages);
        // A group without frames is searched by the reported message, so it keeps the reported type too.
        let cause = if frame.is_some() { root_cause(stack) } else { None };
        let kind = cut(cause.map_or(reported_kind, |cause| cause.kind), NAME_BYTES_MAX);
        let message = cut(cause.map_or(message, |cause| cause.message), MESSAGE_BYTES_MAX);
        let service = stream.service_id();
        let trace_id = TraceId::new(columns.trace_ids()?[row]);
        let beginning = cut(message.lines().next().unwrap_or_default(), NAME_BYTES_MAX);
        let shape =
            if frame.is_some() { "" } else { self.splitter.split(beginning).map_or(beginning, |split| split.shape) };
        let id = group_id(&service, kind, frame.as_ref(), shape);
        if !self.groups.contains_key(&id) {
            held.take(4 * ENTRY_BYTES + 2 * (stack.len() + message.len()) as u64)?;
        }
        let tally = self.groups.entry(id).or_insert_with(|| Tally {
            service,
            types: [None, None],
            wrapped_types: [None, None],
            wrappers: BTreeSet::new(),
            shape: shape.into(),
            frame: frame.as_ref().map(Frame::owned),
            frame_keys: HashSet::default(),
            known_stacks: HashSet::default(),
            reports: Vec::new(),
            versions: HashMap::default(),
            failed_operations: BTreeSet::new(),
            is_logged_error: false,
            example: build_example(columns, row, time, trace_id, message, stack),
        });
        if (trace_id.is_some(), Timestamp(time)) > tally.example.rank() {
            let known = tally.example.stack_trace.len() + tally.example.message.len();
            held.take(2 * (stack.len() + message.len()).saturating_sub(known) as u64)?;
            tally.example = build_example(columns, row, time, trace_id, message, stack);
            tally.frame = frame.as_ref().map(Frame::owned);
        }
        tally.add_frames(stack, held)?;
        let signal = usize::from(columns.signal() == Signal::Spans);
        if cause.is_some() {
            tally.wrapped_types[signal].get_or_insert_with(|| kind.into());
            tally.add_wrappers(reported_kind, stack, held)?;
        } else {
            tally.types[signal].get_or_insert_with(|| kind.into());
        }
        Ok(id)
    }

    /// Counts the reports of one sender in their group, each with its time and its row.
    fn count(
        &mut self,
        id: u64,
        columns: CheckedColumns<'_>,
        reports: &[(i64, usize)],
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let trace_ids = columns.trace_ids()?;
        let severities = if self.signal == Signal::Logs { Some(columns.severity()?) } else { None };
        let operations = match columns.spans() {
            Some(spans) if self.noted == GroupNotes::FailedOperations => Some((spans.statuses()?, columns.body()?)),
            Some(_) | None => None,
        };
        let tally = self.groups.get_mut(&id).expect("a group is added before its reports");
        let Some(&(time, row)) = reports.first() else { return Ok(()) };
        let stream = &columns.streams()[columns.stream_indexes()?[row] as usize];
        if let Some(version) = stream.resource_text(VERSION_FIELD).map(|version| cut(version, NAME_BYTES_MAX)) {
            let earliest = reports.iter().fold(time, |earliest, (time, _)| earliest.min(*time));
            let latest = reports.iter().fold(time, |latest, (time, _)| latest.max(*time));
            let times = earliest..=latest;
            match tally.versions.get_mut(version) {
                Some(known) => widen(known, &times),
                None => held.take(ENTRY_BYTES).map(|()| _ = tally.versions.insert(version.into(), times))?,
            }
        }
        held.take((2 * size_of::<Report>() * reports.len()) as u64)?;
        for &(time, row) in reports {
            tally.reports.push(Report { trace: trace_key(&trace_ids[row]), time });
            if let Some(severities) = severities {
                tally.is_logged_error |= Severity(severities[row]).level() >= Some(Level::Error);
            }
            if let Some((statuses, names)) = operations
                && statuses[row] == SpanStatus::Error.number()
                && tally.failed_operations.len() < OPERATIONS_MAX
            {
                let name = cut(names.value(row), NAME_BYTES_MAX);
                if !tally.failed_operations.contains(name) {
                    tally.failed_operations.insert(name.into());
                }
            }
        }
        Ok(())
    }
}

/// The log records of a row group that may have a type or a stack trace; `None` if it does not tell.
fn logs_with_exceptions(group: &StoredGroup) -> Option<Vec<usize>> {
    let with_type = group.rows_with_any_attribute(KEYS[0])?;
    let with_stack = group.rows_with_any_attribute(KEYS[2])?;
    Some((&with_type | &with_stack).set_indices().collect())
}

/// The spans of a row group that have events; `None` if that cannot be read.
fn spans_with_events(group: &StoredGroup) -> Option<Vec<usize>> {
    let batch = group.clone().open();
    let sets = RecordColumns::from_batch(&batch).checked().spans()?.added_sets().ok()?;
    Some((0..sets.len()).filter(|row| AddedAttributes(sets[*row]).has(AddedAttribute::Events)).collect())
}

/// Copies one report as the example of its group.
fn build_example(
    columns: CheckedColumns<'_>,
    row: usize,
    time: i64,
    trace_id: Option<TraceId>,
    message: &str,
    stack: &str,
) -> ExceptionExample {
    ExceptionExample {
        time: Timestamp(time),
        signal: columns.signal(),
        message: message.into(),
        stack_trace: stack.into(),
        trace_id,
        // Ids do not compress, so their column is read only in the few row groups that have a better example.
        // If it is unreadable, the example lacks the id, and the scan reports the damage.
        span_id: columns.read(|columns| columns.span_id(row)).unwrap_or_default(),
    }
}

fn widen(times: &mut RangeInclusive<i64>, other: &RangeInclusive<i64>) {
    *times = *times.start().min(other.start())..=*times.end().max(other.end());
}

/// Loggers write a type without its module, and tracers with it.
///
/// Decisions about groups are stored by this id, so it must not depend on the build. docs/formats/exception-states.md defines it.
fn group_id(service: &ServiceId, kind: &str, frame: Option<&Frame<&str>>, shape: &str) -> u64 {
    let (function, file, line) = frame.map(Frame::location).unwrap_or_default();
    let texts = [&service.name, &service.namespace, &service.k8s_namespace, short_type(kind), function, file, shape];
    let mut hasher = Xxh3Default::new();
    for text in texts {
        hasher.update(text.as_bytes());
        hasher.update(&[0xff]);
    }
    hasher.update(&line.unwrap_or(0).to_le_bytes());
    hasher.digest()
}

/// The time and the escaped [`KEYS`] of each exception in the text form of a span's events.
fn exceptions_in(events: &str) -> Vec<(Option<i64>, [&str; 3])> {
    let mut found = Vec::new();
    json::elements(events, &mut |event| {
        let mut time = None;
        let mut texts = [""; 3];
        json::members(event, &mut |key, value| match key {
            "time" => time = json::string(value).and_then(Timestamp::parse_rfc3339).map(|time| time.0),
            "attributes" => {
                json::members(value, &mut |key, value| {
                    if let Some(number) = KEYS.iter().position(|known| *known == key) {
                        texts[number] = json::string(value).unwrap_or(value);
                    }
                });
            }
            _ => {}
        });
        found.push((time, texts));
    });
    found
}

fn cut(text: &str, bytes_max: usize) -> &str {
    &text[..text.floor_char_boundary(bytes_max)]
}

/// Keeps the end that has the innermost frames.
fn cut_stack(stack: &str) -> &str {
    if stack.starts_with("Traceback") {
        &stack[stack.ceil_char_boundary(stack.len().saturating_sub(STACK_BYTES_MAX))..]
    } else {
        cut(stack, STACK_BYTES_MAX)
    }
}
