//! Reads the log lines of a sample, and tells which statement of its program wrote each.

use super::Sample;
use super::spans::Attributes;
use crate::context::FindingsContext;
use basics::TextHash;
use executor::scanning::{Accumulator, ENTRY_BYTES, HeldMemory, Matches, ParallelAccumulator, Stop, scan_all};
use executor::{QueryError, QueryGuard};
use model::{Field, Filter, Level, SAMPLE_RATE_KEY, Severity, TimeRange, Value};
use record_store::Snapshot;
use record_store::traffic::{Weight, pairing_key};
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use text_index::Splitter;

/// The attributes with the line of source code that logged.
const LINE_KEYS: [&str; 2] = ["code.line.number", "code.lineno"];
/// The endings of source files, as loggers write them before a line number.
const SOURCE_ENDINGS: [&str; 12] =
    [".py", ".go", ".rs", ".java", ".kt", ".js", ".ts", ".rb", ".cs", ".php", ".cc", ".cpp"];
/// A statement is known by the beginning of its message: these bytes,
const BEGINNING_BYTES: usize = 160;
/// and of their words these, up to the first value. Later words may be names.
const WORDS: std::ops::Range<usize> = 3..8;

/// A log record that belongs to a span.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SampledLine {
    /// The key of its span.
    pub(crate) span_key: u64,
    pub(crate) time: i64,
    /// Equal for the lines of one statement.
    pub(crate) statement: u64,
    /// For a warning or an error, its [`shape_key`].
    pub(crate) trouble: Option<u64>,
    /// How many records it stands for, if an ingestion rule has sampled it.
    pub(crate) weight: Weight,
}

/// Stands for a shape.
pub(crate) fn shape_key(shape: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    shape.hash(&mut hasher);
    hasher.finish()
}

/// Adds the lines of a slice. False if they could not all be read.
pub(super) fn add(
    sample: &mut Sample,
    context: &mut FindingsContext<'_>,
    logs: &Snapshot,
    slice: TimeRange,
) -> Result<bool, QueryError> {
    for piece in context.pieces(logs, slice) {
        let Some(readers) = context.cached(&piece, "", |context| {
            // The reader skips the other records too, but a database would send them.
            let filter = Filter::Exists(Field::SpanId);
            let scan = scan_all(&piece.snapshot, &filter, piece.range, context.guard, || Ok(Reader::default()))?;
            let bytes = memory_bytes(&scan.outputs);
            Ok(context.count(0, scan.cut_short, scan.work).then_some((scan.outputs, bytes)))
        })?
        else {
            return Ok(false);
        };
        let Some(memory) = context.reserve(2 * memory_bytes(&readers))? else { return Ok(false) };
        sample.memory.push(memory);
        for read in readers.iter() {
            sample.lines.extend(&read.lines);
            for (statement, text) in &read.statements {
                keep_first(&mut sample.statements, *statement, text);
            }
        }
    }
    Ok(true)
}

/// Keeps the text of a statement that comes first in alphabetical order.
fn keep_first(statements: &mut HashMap<u64, Box<str>, TextHash>, statement: u64, text: &str) {
    let kept = statements.entry(statement).or_insert_with(|| text.into());
    if *text < **kept {
        *kept = text.into();
    }
}

fn memory_bytes(readers: &[Reader]) -> u64 {
    let lines: usize = readers.iter().map(|read| read.lines.capacity()).sum();
    let statements: usize = readers.iter().map(|read| read.statements.len()).sum();
    (lines * size_of::<SampledLine>()) as u64 + statements as u64 * (ENTRY_BYTES + BEGINNING_BYTES as u64)
}

#[derive(Default)]
struct Reader {
    lines: Vec<SampledLine>,
    statements: HashMap<u64, Box<str>, TextHash>,
    splitter: Splitter,
}

impl ParallelAccumulator for Reader {
    type Output = Reader;

    fn finish(self) -> Reader {
        self
    }
}

impl Accumulator for Reader {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        let columns = matches.columns();
        let span_ids = columns.span_ids()?;
        let rows: Vec<usize> = matches.rows().filter(|row| span_ids[*row] != [0; 8]).collect();
        if rows.is_empty() {
            return guard.spend(matches.count());
        }
        held.take((rows.len() * 3 * size_of::<SampledLine>()) as u64)?;
        let messages = columns.messages()?;
        let trace_ids = columns.trace_ids()?;
        let times = columns.times()?;
        let severities = columns.severity()?;
        let source_lines = columns.read(|columns| Attributes::new(columns.batch(), &LINE_KEYS))?;
        let rates = columns.read(|columns| Attributes::new(columns.batch(), &[SAMPLE_RATE_KEY]))?;
        for row in rows {
            let Some(span_key) = pairing_key(&trace_ids[row], &span_ids[row]) else { continue };
            guard.spend(messages.work(row))?;
            let message = messages.value(row);
            let beginning = &message[..message.floor_char_boundary(BEGINNING_BYTES)];
            let statement = log_statement_id(beginning, source_lines.values(row).next().map(|(_, line)| line));
            if !self.statements.contains_key(&statement) {
                held.take(2 * ENTRY_BYTES + BEGINNING_BYTES as u64)?;
            }
            keep_first(&mut self.statements, statement, beginning);
            let is_trouble = Severity(severities[row]).level() >= Some(Level::Warn);
            let trouble =
                is_trouble.then(|| shape_key(self.splitter.split(&message).map_or(&message, |split| split.shape)));
            let weight = match rates.values(row).next() {
                Some((_, Value::Double(rate))) => Weight::from_rate(rate),
                Some(_) | None => Weight::ONE,
            };
            self.lines.push(SampledLine { span_key, time: times[row], statement, trouble, weight });
        }
        Ok(())
    }
}

/// Two statements may log the same words, so their places in the source count, where the record has them.
fn log_statement_id(beginning: &str, source_line: Option<Value>) -> u64 {
    let mut hasher = DefaultHasher::new();
    let mut words = 0;
    if let Some(Value::Int(line)) = source_line {
        line.hash(&mut hasher);
    }
    // A word with a digit is a value. Among the first words it is skipped, since lines often begin with a time or an
    // id. Later it ends the key. A source location identifies the statement, and ends the key too.
    for word in beginning.split_ascii_whitespace() {
        if !word.bytes().any(|byte| byte.is_ascii_digit()) {
            word.hash(&mut hasher);
            words += 1;
        } else if is_source_location(word) {
            word.hash(&mut hasher);
            break;
        } else if words >= WORDS.start {
            break;
        }
        if words == WORDS.end {
            break;
        }
    }
    hasher.finish()
}

/// True for `shop.Orders#42` and `orders.py:42`.
fn is_source_location(word: &str) -> bool {
    let word = word.trim_end_matches([':', ']', ')']);
    let index = word.trim_end_matches(|character: char| character.is_ascii_digit());
    index.len() < word.len()
        && (index.strip_suffix('#').is_some_and(is_class_name) || index.strip_suffix(':').is_some_and(is_source_file))
}

/// Whether the name has the extension of a programming language.
fn is_source_file(name: &str) -> bool {
    SOURCE_ENDINGS.iter().any(|ending| name.ends_with(ending))
}

/// Whether the name looks like a class with its package.
fn is_class_name(name: &str) -> bool {
    name.contains('.') && name.ends_with(|last: char| last.is_ascii_alphabetic())
}
