//! Uses a part's index to decide a search term before any text is read.
//!
//! For each record of a row group, the message's shape says that the message matches, that it does not, or that its
//! variables decide; the words and letters of the row group show whether the variables can match. Only undecided
//! ("open") records are read as text. The index may leave too many open, never too few; an unreadable index leaves all
//! open.

mod verdicts;

pub use verdicts::SharedVerdicts;

use super::bitmap::RowBitmap;
use super::exact::ExactMatcher;
use super::regex::Automaton;
use super::slice::Slice;
use crate::guard::QueryGuard;
use crate::limits::AUTOMATON_BYTES_MAX;
use arrow_array::Array;
use basics::Reservation;
use engine::StoredGroup;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use text_index::{
    CharacterSet, EscapedWords, Needle, NeedleSet, ShapeMatcher, ShapeNeedle, fold, required_trigrams,
    required_word_keys,
};
use verdicts::{VerdictCache, Verdicts};

/// The needles that occur in every matching text.
#[derive(Debug, Clone)]
pub(crate) struct IndexTest {
    matcher: ShapeMatcher,
    /// Words of every text that matches.
    keys: Vec<u64>,
    /// Letters of every text that matches.
    trigrams: Vec<u16>,
    /// Folded characters of every text that matches.
    characters: CharacterSet,
    /// Reads shapes.
    automaton: Option<Arc<Automaton>>,
    /// The automaton's memory.
    automaton_memory: RefCell<Option<Rc<Reservation>>>,
    verdicts: Arc<VerdictCache>,
    /// The result for the last row group, which is read in slices, keyed by the number it was opened under.
    last_group: RefCell<Option<(u64, InGroup)>>,
    /// The same for [`IndexTest::may_be_in_values`].
    last_values: Cell<Option<(u64, bool)>>,
}

/// What the index tells of a row group's messages.
#[derive(Debug, Clone)]
struct InGroup {
    /// The needles that are in no variable.
    absent: NeedleSet,
    /// A message without a shape may match.
    in_unshaped: bool,
    /// No message matches.
    is_out: bool,
    /// The verdicts on its shapes; `None` if unknown.
    verdicts: Option<Arc<Verdicts>>,
}

/// What is known of the messages of some records.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageFacts {
    /// Those that match.
    pub(crate) passed: RowBitmap,
    /// Those whose text must be read.
    pub(crate) open: RowBitmap,
}

impl IndexTest {
    /// For a test that matches exactly where the needle occurs.
    pub(crate) fn exact(needle: Needle<'_>) -> IndexTest {
        IndexTest::new(ShapeMatcher::new(needle), &[needle], None)
    }

    /// For a test that matches where the needle occurs in its own case.
    pub(crate) fn exact_case(needle: Needle<'_>, matcher: ExactMatcher) -> IndexTest {
        IndexTest::new(
            ShapeMatcher::from_spelling(needle, move |text| matcher.is_match_as_written(text)),
            &[needle],
            None,
        )
    }

    /// For a test that matches only if all needles occur in one reading of a text.
    pub(crate) fn parts(needles: &[Needle<'_>]) -> IndexTest {
        IndexTest::new(ShapeMatcher::from_parts(needles), needles, None)
    }

    /// For a test that matches only if all needles occur in the text as written, and the automaton matches.
    pub(crate) fn automaton(needles: &[Needle<'_>], automaton: Arc<Automaton>) -> IndexTest {
        let evaluator = automaton.clone();
        let matcher = ShapeMatcher::for_all(needles, move |shape| evaluator.evaluate(shape));
        IndexTest::new(matcher, needles, Some(automaton))
    }

    fn new(matcher: ShapeMatcher, needles: &[Needle<'_>], automaton: Option<Arc<Automaton>>) -> IndexTest {
        let mut keys: Vec<u64> = needles.iter().flat_map(|needle| required_word_keys(*needle)).collect();
        keys.sort_unstable();
        keys.dedup();
        let mut trigrams: Vec<u16> = needles.iter().flat_map(|needle| required_trigrams(*needle)).collect();
        trigrams.sort_unstable();
        trigrams.dedup();
        let characters = needles.iter().map(|needle| character_set(needle.text));
        let characters = characters.fold(CharacterSet::default(), CharacterSet::or);
        IndexTest {
            matcher,
            keys,
            trigrams,
            characters,
            automaton,
            automaton_memory: RefCell::default(),
            verdicts: Arc::default(),
            last_group: RefCell::default(),
            last_values: Cell::default(),
        }
    }

    /// Uses the verdicts that other workers of the scan use for their test of this number.
    pub(crate) fn share_verdicts(&mut self, shared: &SharedVerdicts, number: usize) {
        self.verdicts = shared.for_test(number);
    }

    /// Words that occur in a variable or value of every matching record; none if shapes may hold them.
    ///
    /// The words of a non-string message are not indexed, so a part's words prove nothing if it has such messages.
    pub(crate) fn variable_keys(&self) -> impl Iterator<Item = u64> {
        self.in_variables_only().flat_map(|(_, needle)| needle.variable_keys()).copied()
    }

    /// The needles that no shape alone holds, each with its number.
    fn in_variables_only(&self) -> impl Iterator<Item = (usize, &ShapeNeedle)> {
        self.matcher.needles().iter().enumerate().filter(|(_, needle)| needle.needs_variables())
    }

    /// Words of every text that matches.
    pub(crate) fn keys(&self) -> &[u64] {
        &self.keys
    }

    /// Folded characters of every text that matches.
    pub(crate) fn characters(&self) -> CharacterSet {
        self.characters
    }

    /// False if no message of a row group matches. Reads only the index, so the rows of a part in a bucket stay there.
    pub(crate) fn may_be_in_messages(&self, group: &StoredGroup, guard: &QueryGuard) -> bool {
        group.has_other_messages() || !self.in_group(group, None, guard).is_out
    }

    /// False when no string among the attributes of a row group matches.
    pub(crate) fn may_be_in_values(&self, group: &StoredGroup) -> bool {
        // The letters are far smaller than the words, which a first search would have to read.
        group.may_hold_value_letters(&self.trigrams).unwrap_or(true) && self.may_be_in_ids(group)
    }

    /// Like [`IndexTest::may_be_in_values`], for each slice of a batch.
    pub(crate) fn may_be_in_values_of(&self, slice: Slice<'_>) -> bool {
        let batch = slice.columns().batch();
        let Some((group, number)) = batch.group().zip(batch.opened_number()) else { return true };
        let known = self.last_values.get().filter(|(last, _)| *last == number);
        let known = known.unwrap_or_else(|| (number, self.may_be_in_values(group)));
        self.last_values.set(Some(known));
        known.1
    }

    /// False when no id of a row group matches.
    pub(crate) fn may_be_in_ids(&self, group: &StoredGroup) -> bool {
        group.may_hold_value_words(&self.keys).unwrap_or(true)
    }

    fn may_be_in_unshaped(&self, group: &StoredGroup) -> bool {
        group.has_unshaped() && group.may_hold_message_words(&self.keys).unwrap_or(true)
    }

    /// The needles that are in no variable of a row group.
    fn absent_from_variables(&self, group: &StoredGroup) -> NeedleSet {
        let needles = self.matcher.needles().iter().enumerate();
        let absent = needles.filter(|(_, needle)| !may_be_in_variables(needle, group));
        absent.fold(0, |absent, (number, _)| absent | 1 << number)
    }

    /// What is known of messages that are strings.
    pub(crate) fn messages(&self, slice: Slice<'_>, strings: RowBitmap, guard: &QueryGuard) -> MessageFacts {
        let all_open = MessageFacts { passed: RowBitmap::EMPTY, open: strings };
        let batch = slice.columns().batch();
        let Some(group) = batch.group() else { return all_open };
        let InGroup { absent, in_unshaped, is_out, verdicts } = self.in_group(group, batch.opened_number(), guard);
        if is_out {
            return MessageFacts { passed: RowBitmap::EMPTY, open: RowBitmap::EMPTY };
        }
        let Some(verdicts) = verdicts else { return all_open };
        let Some(shapes) = batch.shapes() else { return all_open };
        let shaped = slice.valid(shapes.nulls()).and(strings);
        let MessageFacts { passed, open } = verdicts.for_records(&shapes.values()[slice.rows()], shaped, absent);
        let unshaped = if in_unshaped { strings.and_not(shaped) } else { RowBitmap::EMPTY };
        MessageFacts { passed, open: open.or(unshaped) }
    }

    fn in_group(&self, group: &StoredGroup, number: Option<u64>, guard: &QueryGuard) -> InGroup {
        if let Some((last, known)) = &*self.last_group.borrow()
            && Some(*last) == number
        {
            return known.clone();
        }
        let absent = self.absent_from_variables(group);
        let in_unshaped = self.may_be_in_unshaped(group);
        let lacks_variable = self.in_variables_only().any(|(number, _)| absent & 1 << number != 0);
        let verdicts = if lacks_variable && !in_unshaped { None } else { self.verdicts(group, guard) };
        let lacks_shape = verdicts.as_ref().is_some_and(|verdicts| !verdicts.may_match(absent));
        let is_out = (lacks_variable || lacks_shape) && !in_unshaped;
        let known = InGroup { absent, in_unshaped, is_out, verdicts };
        if let Some(number) = number
            && (known.is_out || known.verdicts.is_some())
        {
            *self.last_group.borrow_mut() = Some((number, known.clone()));
        }
        known
    }

    /// `None` when there is no memory for the verdicts, or the query must stop: the texts decide then.
    fn verdicts(&self, group: &StoredGroup, guard: &QueryGuard) -> Option<Arc<Verdicts>> {
        let escaped = self.matcher.escaped_words(|keys| group.may_hold_message_words(keys).unwrap_or(true));
        let (verdicts, work) = self.verdicts.get(group.part_key(), escaped, || self.evaluate(group, escaped, guard))?;
        // The guard may park this thread, so it is not asked while other workers wait for the verdicts.
        guard.spend(work).ok()?;
        Some(verdicts)
    }

    /// Unreadable shapes get verdicts too, so that they are not read again for each slice.
    fn evaluate(&self, group: &StoredGroup, escaped: EscapedWords, guard: &QueryGuard) -> Option<Verdicts> {
        let Ok(shapes) = group.shape_count() else { return Some(Verdicts::all_open()) };
        let memory = guard.reserve(u64::from(shapes)).ok()?;
        if let Some(automaton) = &self.automaton {
            if self.automaton_memory.borrow().is_none() {
                let memory = guard.reserve(2 * AUTOMATON_BYTES_MAX as u64).ok()?;
                *self.automaton_memory.borrow_mut() = Some(Rc::new(memory));
            }
            automaton.begin_part();
        }
        let result = group.find_shapes(&self.matcher, escaped);
        Some(result.map_or_else(|_| Verdicts::all_open(), |result| Verdicts::new(shapes, result, memory)))
    }
}

/// The keys of the words of a whole value that no shape holds.
pub fn variable_keys(text: &str) -> Vec<u64> {
    IndexTest::exact(Needle { text, is_open_start: false, is_open_end: false }).variable_keys().collect()
}

/// The folded characters of a needle, except white space, which matches any other white space.
fn character_set(text: &str) -> CharacterSet {
    let folded = fold(text);
    let words = folded.split(char::is_whitespace).map(|word| CharacterSet::from_bytes(word.as_bytes()));
    words.fold(CharacterSet::default(), CharacterSet::or)
}

fn may_be_in_variables(needle: &ShapeNeedle, group: &StoredGroup) -> bool {
    let keys = needle.variable_keys();
    let trigrams = needle.variable_trigrams();
    (keys.is_empty() || group.may_hold_message_words(keys).unwrap_or(true))
        && (trigrams.is_empty() || group.may_hold_letters(trigrams).unwrap_or(true))
}
