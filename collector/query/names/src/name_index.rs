//! Finds names by their beginning, their words or their description, in spite of typing errors.
//!
//! One tantivy segment in memory. It is written once, on the caller's thread, and never changes: a caller whose names
//! have changed builds a new index. Names and queries are compared as [`NameKey`]s.
//!
//! Always true:
//! - a name's number is its place in the order in which the names were added;
//! - a name matches when every word of the query matches it, or when the query without separators does;
//! - a match without a typing error is never left out.
//!
//! Start at [`NameIndex::search`].

use crate::limits::{
    DESCRIPTION_KEY_BYTES_MAX, NAME_KEY_BYTES_MAX, NAME_QUERY_WORDS_MAX, NAME_WRITER_BYTES, TWO_TYPOS_LETTERS_MAX,
};
use crate::name_key::NameKey;
use basics::ErrorClass;
use memchr::memmem;
use tantivy::directory::RamDirectory;
use tantivy::indexer::SingleSegmentIndexWriter;
use tantivy::query::{EnableScoring, FuzzyTermQuery, Query};
use tantivy::schema::{Field, IndexRecordOption, Schema, TextFieldIndexing, TextOptions};
use tantivy::{Index, IndexSettings, SegmentReader, TantivyDocument, Term};

/// The whole name as one term.
const WHOLE: Field = Field::from_field_id(0);
const WORDS: Field = Field::from_field_id(1);
const DESCRIPTION: Field = Field::from_field_id(2);
const FIELD_NAMES: [&str; 3] = ["whole", "words", "description"];

/// One way in which a text of the query can match a term.
struct Rule {
    field: Field,
    is_prefix: bool,
    typos: u8,
    /// With fewer letters than this the rule would match too many names.
    letters_min: usize,
    cost: u16,
}

/// For the query without its separators.
const WHOLE_RULES: [Rule; 5] = [
    Rule { field: WHOLE, is_prefix: false, typos: 0, letters_min: 1, cost: 0 },
    Rule { field: WHOLE, is_prefix: true, typos: 0, letters_min: 1, cost: 20 },
    Rule { field: WHOLE, is_prefix: false, typos: 1, letters_min: 3, cost: TYPO_COST },
    Rule { field: WHOLE, is_prefix: true, typos: 1, letters_min: 4, cost: TYPO_COST + 20 },
    Rule { field: WHOLE, is_prefix: false, typos: 2, letters_min: 8, cost: 2 * TYPO_COST },
];

/// For each word of the query. The costs of the words are added to [`BY_WORDS_COST`].
const WORD_RULES: [Rule; 7] = [
    Rule { field: WORDS, is_prefix: false, typos: 0, letters_min: 1, cost: 0 },
    Rule { field: WORDS, is_prefix: true, typos: 0, letters_min: 1, cost: 2 },
    Rule { field: DESCRIPTION, is_prefix: true, typos: 0, letters_min: 2, cost: 30 },
    Rule { field: WORDS, is_prefix: false, typos: 1, letters_min: 3, cost: TYPO_COST },
    Rule { field: WORDS, is_prefix: true, typos: 1, letters_min: 4, cost: TYPO_COST + 4 },
    Rule { field: DESCRIPTION, is_prefix: true, typos: 1, letters_min: 5, cost: TYPO_COST + 30 },
    Rule { field: WORDS, is_prefix: true, typos: 2, letters_min: 8, cost: 2 * TYPO_COST },
];

const BY_WORDS_COST: u16 = 26;
/// A word of the query inside a word of the name: `service` in `paymentservice`.
const INFIX_COST: u16 = 16;
const INFIX_LETTERS_MIN: usize = 3;
/// More than any match without a typing error can cost.
const TYPO_COST: u16 = 1_000;
const NO_MATCH: u16 = u16::MAX;
const _: () = assert!(BY_WORDS_COST as usize + NAME_QUERY_WORDS_MAX * 30 < TYPO_COST as usize);
const _: () = assert!((NAME_QUERY_WORDS_MAX + 1) * 2 * (TYPO_COST as usize) < NO_MATCH as usize);

/// Writing or reading the index failed. It is in memory, so the caller builds it again.
#[derive(Debug, thiserror::Error)]
#[error("the name index failed")]
pub struct NameIndexError(#[from] tantivy::TantivyError);

impl NameIndexError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        ErrorClass::Internal
    }
}

/// Collects the names of a [`NameIndex`].
pub(crate) struct NameIndexBuilder {
    writer: SingleSegmentIndexWriter,
    directory: RamDirectory,
    keys: Keys,
}

/// See the module.
pub(crate) struct NameIndex {
    /// `None` without any name.
    reader: Option<SegmentReader>,
    keys: Keys,
    segment_bytes: usize,
}

/// A name that matches a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NameMatch {
    /// The name's number.
    pub(crate) number: usize,
    /// Lower is better: 0 for the whole name, 20 for its beginning, from 26 for its words, far more with typing errors.
    pub(crate) cost: u16,
}

impl NameMatch {
    /// True when the query matches only if it has a typing error.
    pub(crate) fn has_typo(&self) -> bool {
        self.cost >= TYPO_COST
    }
}

/// The letters of all names in one text, for matches inside a word, which a term dictionary cannot find.
#[derive(Default)]
struct Keys {
    /// Each name is followed by a space.
    text: String,
    ends: Vec<usize>,
}

impl NameIndexBuilder {
    /// Starts an empty index.
    pub(crate) fn new() -> Result<NameIndexBuilder, NameIndexError> {
        let directory = RamDirectory::create();
        let writer = segment_writer(&FIELD_NAMES, directory.clone())?;
        Ok(NameIndexBuilder { writer, directory, keys: Keys::default() })
    }

    /// Adds a name. Only the beginning of a very long name or description is indexed.
    pub(crate) fn add(&mut self, name: &str, description: &str) -> Result<(), NameIndexError> {
        let key = NameKey::new(name, NAME_KEY_BYTES_MAX);
        let mut document = TantivyDocument::default();
        document.add_text(WHOLE, &key.letters);
        document.add_text(WORDS, key.terms());
        document.add_text(DESCRIPTION, NameKey::new(description, DESCRIPTION_KEY_BYTES_MAX).terms());
        self.writer.add_document(document)?;
        self.keys.text.push_str(&key.letters);
        self.keys.text.push(' ');
        self.keys.ends.push(self.keys.text.len());
        Ok(())
    }

    /// The memory that it holds now.
    pub(crate) fn memory_bytes(&self) -> u64 {
        (self.writer.mem_usage() + self.keys.memory_bytes()) as u64
    }

    /// Writes the segment.
    pub(crate) fn finish(mut self) -> Result<NameIndex, NameIndexError> {
        let reader = if self.keys.ends.is_empty() { None } else { open_segment(self.writer)? };
        self.keys.text.shrink_to_fit();
        Ok(NameIndex { reader, keys: self.keys, segment_bytes: self.directory.total_mem_usage() })
    }
}

impl NameIndex {
    /// The memory that it holds.
    pub(crate) fn memory_bytes(&self) -> u64 {
        (self.segment_bytes + self.keys.memory_bytes()) as u64
    }

    /// Lists the matches among the names that `is_wanted` accepts, by rising number. A query without letters or digits
    /// matches every name. A query that matches nothing is tried in the other keyboard layout: `rufwp` finds `결제`.
    ///
    /// `may_continue` is called every few milliseconds. After it has returned false, the result is incomplete.
    pub(crate) fn search(
        &self,
        query: &str,
        is_wanted: &dyn Fn(usize) -> bool,
        may_continue: &dyn Fn() -> bool,
    ) -> Result<Vec<NameMatch>, NameIndexError> {
        let Some(reader) = &self.reader else { return Ok(Vec::new()) };
        let key = NameKey::new(query, NAME_KEY_BYTES_MAX);
        if key.letters.is_empty() {
            return Ok(collect_matches(is_wanted, vec![0; self.keys.ends.len()]));
        }
        let mut matches = collect_matches(is_wanted, self.costs(reader, &key, may_continue)?);
        if matches.is_empty() && key.letters.len() >= INFIX_LETTERS_MIN {
            // The wrong layout is the one error allowed.
            matches = collect_matches(is_wanted, self.costs(reader, &key.in_other_layout(), may_continue)?);
            matches.retain(|found| !found.has_typo());
            for found in &mut matches {
                found.cost += TYPO_COST;
            }
        }
        Ok(matches)
    }

    /// The cost of each name.
    fn costs(
        &self,
        reader: &SegmentReader,
        query: &NameKey,
        may_continue: &dyn Fn() -> bool,
    ) -> tantivy::Result<Vec<u16>> {
        let mut costs = vec![BY_WORDS_COST; self.keys.ends.len()];
        for word in query.words().take(NAME_QUERY_WORDS_MAX) {
            let mut of_word = vec![NO_MATCH; costs.len()];
            apply(&WORD_RULES, reader, word, &mut of_word, may_continue)?;
            self.keys.apply_infix(word, &mut of_word);
            for (sum, cost) in costs.iter_mut().zip(of_word) {
                *sum = sum.saturating_add(cost);
            }
        }
        apply(&WHOLE_RULES, reader, &query.letters, &mut costs, may_continue)?;
        Ok(costs)
    }
}

/// Starts a segment in memory whose fields hold terms between spaces.
pub(crate) fn segment_writer(fields: &[&str], directory: RamDirectory) -> tantivy::Result<SingleSegmentIndexWriter> {
    let indexing = TextFieldIndexing::default()
        .set_tokenizer("whitespace")
        .set_fieldnorms(false)
        .set_index_option(IndexRecordOption::Basic);
    let mut schema = Schema::builder();
    for name in fields {
        schema.add_text_field(name, TextOptions::default().set_indexing_options(indexing.clone()));
    }
    // By default tantivy starts a thread for stored fields, even when there are none.
    let settings = IndexSettings { docstore_compress_dedicated_thread: false, ..IndexSettings::default() };
    let builder = Index::builder().schema(schema.build()).settings(settings);
    builder.single_segment_index_writer(directory, NAME_WRITER_BYTES)
}

/// Writes a segment and opens it.
pub(crate) fn open_segment(writer: SingleSegmentIndexWriter) -> tantivy::Result<Option<SegmentReader>> {
    writer.finalize()?.searchable_segments()?.first().map(SegmentReader::open).transpose()
}

/// Lists the wanted names that match, given the cost of every name.
fn collect_matches(is_wanted: &dyn Fn(usize) -> bool, costs: Vec<u16>) -> Vec<NameMatch> {
    let all = costs.into_iter().enumerate().map(|(number, cost)| NameMatch { number, cost });
    all.filter(|found| found.cost != NO_MATCH && is_wanted(found.number)).collect()
}

/// Lowers the cost of each name to that of the cheapest rule by which `text` matches it.
fn apply(
    rules: &[Rule],
    reader: &SegmentReader,
    text: &str,
    costs: &mut [u16],
    may_continue: &dyn Fn() -> bool,
) -> tantivy::Result<()> {
    let letters = text.chars().count();
    // A number with one digit changed is another number.
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    let typos_max = if is_number {
        0
    } else if letters > TWO_TYPOS_LETTERS_MAX {
        1
    } else {
        2
    };
    let applying = rules.iter().filter(|rule| letters >= rule.letters_min && rule.typos <= typos_max);
    for rule in applying.take_while(|_| may_continue()) {
        let term = Term::from_field_text(rule.field, text);
        let query = if rule.is_prefix {
            FuzzyTermQuery::new_prefix(term, rule.typos, true)
        } else {
            FuzzyTermQuery::new(term, rule.typos, true)
        };
        let weight = query.weight(EnableScoring::disabled_from_schema(reader.schema()))?;
        weight.for_each_no_score(reader, &mut |numbers| {
            for number in numbers {
                let cost = &mut costs[*number as usize];
                *cost = rule.cost.min(*cost);
            }
        })?;
    }
    Ok(())
}

impl Keys {
    fn memory_bytes(&self) -> usize {
        self.text.capacity() + self.ends.capacity() * size_of::<usize>()
    }

    fn apply_infix(&self, word: &str, costs: &mut [u16]) {
        if word.chars().count() < INFIX_LETTERS_MIN {
            return;
        }
        for at in memmem::find_iter(self.text.as_bytes(), word) {
            let cost = &mut costs[self.ends.partition_point(|end| *end <= at)];
            *cost = INFIX_COST.min(*cost);
        }
    }
}

#[cfg(test)]
mod tests;
