//! What the index keeps of a row group's texts: shapes of messages, words that are in no shape, words of attributes.

use crate::formats::attributes::{Strings, downcast};
use crate::formats::batch::Batch;
use crate::formats::layout::{Layout, Storage};
use crate::formats::part::stream_numbers::service_numbers;
use crate::formats::part::write::RowAt;
use crate::formats::text_numbers::TextNumbers;
use crate::formats::workers::{Spares, Workers};
use arrow_array::{Array, FixedSizeBinaryArray, StringArray, UInt8Array};
use model::{Value, ValueKind};
use std::sync::Arc;
use text_index::limits::{MESSAGE_WORD_ODDS, VALUE_WORD_ODDS, WORD_SET_BYTES_MAX};
use text_index::{
    CharacterSet, LetterTrigrams, ShapeForms, ShapeTable, Split, Splitter, VariableForm, WordCollector, WordSet,
    key_of_plain_word,
};

/// No shape: the message is not a string, or the table refused its shape.
pub(crate) const UNSHAPED: u32 = u32::MAX;

/// The records of a row group that is to be written, and their texts.
#[derive(Debug)]
pub(crate) struct GroupRows {
    pub(crate) rows: Vec<RowAt>,
    pub(crate) words: GroupWords,
}

/// The texts of a row group as the index sees them.
#[derive(Debug)]
pub(crate) struct GroupWords {
    /// For each record the number that the table gave to its shape, or [`UNSHAPED`].
    pub(crate) shapes: Vec<u32>,
    /// Words of variables, and all words of messages without a shape.
    pub(crate) message_words: PackedWords,
    /// Words of strings among the attributes, and ids.
    pub(crate) value_words: PackedWords,
    /// Letters of the variables.
    pub(crate) letters: LetterTrigrams,
    /// Letters of strings among the attributes.
    pub(crate) value_letters: LetterTrigrams,
    /// Some message is not a string, and must be checked whatever the word sets say.
    pub(crate) has_other_messages: bool,
    /// Some message that is a string has no shape: the letters say nothing about it.
    pub(crate) has_unshaped: bool,
}

/// A set of words as the index stores it. A seal holds the sets of all its row groups, and their keys would take several times
/// the memory.
#[derive(Debug, Default)]
pub(crate) struct PackedWords {
    /// The number of distinct words.
    pub(crate) count: usize,
    /// `None` when the set is too large to store. Such a row group may hold any word.
    pub(crate) bytes: Option<Vec<u8>>,
}

/// Which shapes have a variable that may hold letters besides its known prefix and suffix: mostly ids. Their messages
/// come last in a row group, so that a search for a piece of an id reads only their pages.
#[derive(Debug)]
pub(crate) struct LetteredShapes(Vec<bool>);

impl GroupWords {
    /// Gives the shapes other numbers. `new_numbers` is indexed by the old ones.
    pub(crate) fn renumber(&mut self, new_numbers: &[u32]) {
        for shape in self.shapes.iter_mut().filter(|shape| **shape != UNSHAPED) {
            *shape = new_numbers[*shape as usize];
        }
    }
}

impl LetteredShapes {
    pub(crate) fn from_forms(forms: &ShapeForms) -> LetteredShapes {
        let letters = CharacterSet::from_bytes(b"abcdefghijklmnopqrstuvwxyz");
        LetteredShapes((0..forms.count()).map(|shape| varies_in(forms, letters, shape)).collect())
    }

    /// Moves the records with such a shape, or without a shape, after the others. The order within both sets is preserved.
    ///
    /// A layout that groups its records by shape does both within each service, so that a service has few pages.
    pub(crate) fn behind_others(
        &self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        rows: Vec<RowAt>,
        words: &mut GroupWords,
    ) -> Vec<RowAt> {
        if words.shapes.is_empty() {
            return rows;
        }
        let shapes = &words.shapes;
        let of_class = |class: bool| (0..rows.len()).filter(move |index| self.is_lettered(shapes[*index]) == class);
        let mut order: Vec<usize> = of_class(false).chain(of_class(true)).collect();
        if layout.is_grouped_by_shape() {
            let services = service_numbers(batches, &rows);
            order.sort_by_key(|index| (services[*index], self.is_lettered(shapes[*index]), shapes[*index]));
        }
        words.shapes = order.iter().map(|index| words.shapes[*index]).collect();
        order.iter().map(|index| rows[*index]).collect()
    }

    /// Whether the variables of a shape may have letters. Those of an unknown shape may.
    pub(super) fn is_lettered(&self, shape: u32) -> bool {
        self.0.get(shape as usize).copied().unwrap_or(true)
    }
}

/// Whether any of `letters` may vary between the messages of a shape.
fn varies_in(forms: &ShapeForms, letters: CharacterSet, shape: u32) -> bool {
    let forms = forms.get(shape);
    forms.is_none_or(|forms| forms.iter().any(|form| varying_characters(form).meets(letters)))
}

/// Returns the characters that may differ between the values of a variable.
///
/// A single value does not show which of its characters are fixed.
fn varying_characters(form: &VariableForm) -> CharacterSet {
    if form.between().is_empty() { form.characters() } else { form.between() }
}

impl Spares<WordReader> {
    /// Reads row groups side by side, and adds their shapes to `table`.
    ///
    /// Each row group has a table of its own meanwhile. Absorbing those in order gives the numbers that one reader would give.
    pub(crate) fn read_groups(
        &self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        groups: Vec<Vec<RowAt>>,
        table: &mut ShapeTable,
        workers: Workers,
    ) -> Vec<GroupRows> {
        let read = |rows: Vec<RowAt>, whole: &ShapeTable| self.read_group(layout, batches, rows, whole);
        let mut all = Vec::with_capacity(groups.len());
        for (mut group, mut shapes) in workers.map(groups, |rows| read(rows, table)) {
            let mut numbers = table.absorb(&shapes);
            if numbers.is_none() {
                // A message without a shape needs all its words in the index.
                (group, shapes) = read(group.rows, table);
                numbers = table.absorb(&shapes);
            }
            group.words.renumber(&numbers.expect("a full table has each shape that was taken for it"));
            all.push(group);
        }
        all
    }

    /// Reads one row group, and returns the shapes that it would add to `whole`.
    fn read_group(
        &self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        rows: Vec<RowAt>,
        whole: &ShapeTable,
    ) -> (GroupRows, ShapeTable) {
        let mut shapes = whole.new_like();
        let words = self.lend(|reader| reader.read(layout, batches, &rows, &mut |split| shapes.take_for(whole, split)));
        (GroupRows { rows, words }, shapes)
    }
}

/// Returns the number of a message's shape, unless the table refuses it.
type NumberShape<'n> = &'n mut dyn FnMut(Split<'_>) -> Option<u32>;

/// Reads texts for the index, and reuses its buffers.
#[derive(Debug)]
pub(crate) struct WordReader {
    splitter: Splitter,
    digits: Vec<u8>,
    collector: WordCollector,
}

impl Default for WordReader {
    fn default() -> WordReader {
        WordReader { splitter: Splitter::new(), digits: Vec::new(), collector: WordCollector::new() }
    }
}

impl WordReader {
    pub(crate) fn read(
        &mut self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        rows: &[RowAt],
        number_shape: NumberShape<'_>,
    ) -> GroupWords {
        let mut words = GroupWords {
            shapes: Vec::new(),
            message_words: PackedWords::default(),
            value_words: PackedWords::default(),
            letters: LetterTrigrams::new(),
            value_letters: LetterTrigrams::new(),
            has_other_messages: false,
            has_unshaped: false,
        };
        self.messages(layout, batches, rows, number_shape, &mut words);
        words.message_words = self.take_words(MESSAGE_WORD_ODDS);
        words.letters = self.collector.take_letters();
        self.values(layout, batches, rows);
        words.value_letters = self.collector.take_letters();
        words.value_words = self.take_words(VALUE_WORD_ODDS);
        words
    }

    /// Packs the keys that were collected.
    fn take_words(&mut self, odds: u16) -> PackedWords {
        let keys = self.collector.take_keys();
        PackedWords { count: keys.len(), bytes: WordSet::pack(keys, odds, WORD_SET_BYTES_MAX) }
    }

    fn messages(
        &mut self,
        layout: &Layout,
        batches: &[Arc<Batch>],
        rows: &[RowAt],
        number_shape: NumberShape<'_>,
        words: &mut GroupWords,
    ) {
        let Some(message) = layout.message() else { return };
        let columns: Vec<(&StringArray, Option<&[u8]>)> = batches
            .iter()
            .map(|batch| {
                let kinds = message.kind.map(|kind| &**downcast::<UInt8Array>(batch.own_column(kind)).values());
                (downcast::<StringArray>(batch.own_column(message.text)), kinds)
            })
            .collect();
        words.shapes.reserve_exact(rows.len());
        for at in rows {
            let (texts, kinds) = columns[at.batch()];
            let text = texts.value(at.row());
            if kinds.is_some_and(|kinds| kinds[at.row()] != ValueKind::Str as u8) {
                words.has_other_messages = true;
                words.shapes.push(UNSHAPED);
                continue;
            }
            let split = self.splitter.split(text);
            let number = split.and_then(&mut *number_shape);
            match (split, number) {
                (Some(split), Some(_)) => self.collector.add_variables(split),
                _ => {
                    words.has_unshaped = true;
                    self.collector.add_words(text);
                }
            }
            words.shapes.push(number.unwrap_or(UNSHAPED));
        }
    }

    /// Words of all strings that a term is looked for in besides the message, and the digits of ids.
    fn values(&mut self, layout: &Layout, batches: &[Arc<Batch>], rows: &[RowAt]) {
        let mut seen = TextNumbers::default();
        for (batch, rows) in batches.iter().zip(by_batch(batches.len(), rows)) {
            if rows.is_empty() {
                continue;
            }
            // Column by column, since the values of a column are contiguous.
            for column in batch.string_attribute_columns() {
                if let Strings::Distinct { numbers, values } = column {
                    let mut is_used = vec![false; values.len()];
                    for row in rows.iter().filter(|row| column.is_valid(**row)) {
                        is_used[numbers.values()[*row].cast_unsigned() as usize] = true;
                    }
                    let used = (0..values.len()).filter(|number| is_used[*number]).map(|number| values.value(number));
                    for text in used {
                        let (_, is_new) = seen.number(text.as_bytes());
                        if is_new {
                            self.collector.add_text(text);
                        }
                    }
                    continue;
                }
                let mut examined = 0;
                let mut new = 0;
                for row in rows.iter().filter(|row| column.is_valid(**row)) {
                    let text = column.value(*row);
                    // When nearly all differ, detecting repeats costs more than reading them again.
                    let are_varied = examined >= VARIED_AFTER && new * 8 >= examined * 7;
                    let is_new = are_varied || seen.number(text.as_bytes()).1;
                    if !are_varied {
                        examined += 1;
                        new += usize::from(is_new);
                    }
                    if is_new {
                        self.collector.add_text(text);
                    }
                }
            }
            let rest = batch.rest();
            for entry in rows.iter().flat_map(|row| rest.entries(*row)) {
                match rest.kind(entry) {
                    ValueKind::Str => self.collector.add_text(rest.text(entry)),
                    ValueKind::Array | ValueKind::Map => {
                        visit_strings(&rest.value(entry), &mut |text: &str| self.collector.add_text(text))
                    }
                    ValueKind::Empty | ValueKind::Bool | ValueKind::Int | ValueKind::Double | ValueKind::Bytes => {}
                }
            }
        }
        for (index, (_, storage)) in layout.own().enumerate() {
            if storage != Storage::Id {
                continue;
            }
            let columns: Vec<&FixedSizeBinaryArray> =
                batches.iter().map(|batch| downcast(batch.own_column(index))).collect();
            let mut before: &[u8] = &[];
            for at in rows {
                let id = columns[at.batch()].value(at.row());
                // Records of one trace often follow each other.
                if id != std::mem::replace(&mut before, id) && id.iter().any(|byte| *byte != 0) {
                    self.digits.resize(id.len() * 2, 0);
                    for (digits, byte) in self.digits.as_chunks_mut::<2>().0.iter_mut().zip(id) {
                        *digits = [HEX[usize::from(byte >> 4)], HEX[usize::from(byte & 15)]];
                    }
                    self.collector.add_key(key_of_plain_word(&self.digits));
                }
            }
        }
    }
}

/// The rows of each batch, as they come.
fn by_batch(batches: usize, rows: &[RowAt]) -> Vec<Vec<usize>> {
    let mut all = vec![Vec::new(); batches];
    for at in rows {
        all[at.batch()].push(at.row());
    }
    all
}

/// This many strings of a column are always checked for repeats.
const VARIED_AFTER: usize = 128;

const HEX: &[u8; 16] = b"0123456789abcdef";

/// Calls `each` with every string in a value.
fn visit_strings(value: &Value, each: &mut dyn FnMut(&str)) {
    match value {
        Value::Str(text) => each(text),
        Value::Array(values) => {
            for value in values {
                visit_strings(value, each);
            }
        }
        Value::Map(entries) => {
            for (_, value) in entries {
                visit_strings(value, each);
            }
        }
        Value::Empty | Value::Bool(_) | Value::Int(_) | Value::Double(_) | Value::Bytes(_) => {}
    }
}
