//! What a shape alone tells about one needle.
//!
//! Why it holds: a folded text is its folded shape with folded variables put in ([`crate::Splitter`]). So an occurrence
//! either lies between two variables, where the shape shows it whole, with the same borders, since a placeholder ends a
//! word as a variable's neighbours do; or it overlaps at least one variable. The needle determines which of its pieces
//! can be in one variable ([`spans`]); the rest of the needle must be in the shape before, between and after them
//! ([`alignment`]).
//!
//! That is true of a text as written. For its other readings it is only known that their runs of ASCII letters and
//! digits occur in the text ([`crate::any_reading`]), each whole in a variable or whole outside of them. So a shape
//! with escapes is ruled out by a run that is in neither ([`Runs`]); its texts are checked when the shape as written
//! does not hold the needle. Most such shapes are never judged, because their row group has no [`crate::EscapedWords`].

mod alignment;
mod runs;
mod spans;

use crate::fold::{collapse_white_space, fold};
use crate::letter_trigrams::collect_trigrams;
use crate::matcher::{Matcher, Needle};
use crate::readings::{Readings, has_escapes};
use crate::shape_text::ShapeText;
use crate::splitter::PLACEHOLDER;
use crate::variable_form::{CharacterSet, VariableForm};
use crate::word_keys::{for_each_required_word, word_key};
use runs::{RunLocation, Runs};
use spans::Span;

/// Where a needle occurs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Occurs {
    /// In every text of the shape.
    Always,
    /// In none.
    Never,
    /// In a text of the shape only with help of its variables.
    Depends,
    /// In a text of the shape or not, whatever its variables.
    Perhaps,
}

/// A needle that is prepared for searching many shapes.
#[derive(Debug, Clone)]
pub struct ShapeNeedle {
    matcher: Matcher,
    needle: alignment::AlignedNeedle,
    /// Pieces of the needle that may lie in one variable, and their characters.
    spans: Vec<(Span, CharacterSet)>,
    /// The characters of the needle.
    characters: CharacterSet,
    /// The characters of each of its runs with a digit. No shape's text holds one, so each lies in one variable.
    runs_in_variables: Vec<CharacterSet>,
    may_lie_in_variable: bool,
    /// Whenever it overlaps a variable, it is entirely inside it.
    is_in_one: bool,
    is_only_in_variables: bool,
    needs_variables: bool,
    variable_keys: Vec<u64>,
    variable_trigrams: Vec<u16>,
    words: Vec<String>,
    readings: Readings,
    runs: Runs,
}

impl ShapeNeedle {
    /// Prepares a needle.
    pub(super) fn new(needle: Needle<'_>, readings: Readings) -> ShapeNeedle {
        let text = collapse_white_space(&fold(needle.text)).into_owned();
        let spans = spans::find_spans(&text, needle.open_ends());
        let may_lie_in_variable = spans.iter().any(|span| span.start == 0 && span.end == text.len());
        let has_placeholder = text.contains(PLACEHOLDER);
        let is_in_one = !spans.is_empty() && spans.iter().all(|span| span.start == 0 && span.end == text.len());
        let needs_variables = has_placeholder || text.bytes().any(|byte| byte.is_ascii_digit());
        // Only a single run of ASCII is known to be inside a variable in every reading.
        let is_run = readings == Readings::First || text.bytes().all(|byte| byte.is_ascii_alphanumeric());
        let mut matcher = ShapeNeedle {
            matcher: Matcher::new(needle),
            readings,
            runs: Runs::from_needle(&text),
            is_only_in_variables: is_in_one && needs_variables && is_run,
            needs_variables,
            characters: CharacterSet::from_bytes(text.as_bytes()),
            runs_in_variables: spans::runs_with_digits(&text)
                .map(|run| CharacterSet::from_bytes(run.as_bytes()))
                .collect(),
            spans: spans
                .into_iter()
                .map(|span: Span| (span, CharacterSet::from_bytes(&text.as_bytes()[span.start..span.end])))
                .collect(),
            needle: alignment::AlignedNeedle::new(text, needle.open_ends()),
            may_lie_in_variable,
            is_in_one,
            variable_keys: Vec::new(),
            variable_trigrams: Vec::new(),
            words: Vec::new(),
        };
        matcher.take_words(needle, is_in_one);
        matcher
    }

    /// Sorts the needle's whole words by where they must be.
    fn take_words(&mut self, needle: Needle<'_>, is_in_one: bool) {
        let text = self.needle.text();
        // A word between escapes may be a variable in one reading and not in another; words with digits always are.
        let is_in_one = is_in_one && !(self.readings == Readings::All && self.needs_variables);
        let mut keys = Vec::new();
        let mut words = Vec::new();
        for_each_required_word(text, needle.open_ends(), &mut |range| {
            let word = &text[range.clone()];
            let has_digit = word.bytes().any(|byte| byte.is_ascii_digit());
            if has_digit || is_in_one {
                keys.push(word_key(word));
            }
            if !self.spans.iter().any(|(span, _)| span.start <= range.start && range.end <= span.end) {
                words.push(word.to_owned());
            }
        });
        if is_in_one {
            self.variable_trigrams = collect_trigrams(text);
        } else if self.is_in_one {
            // An escape beyond ASCII may join two runs to a word: only those of ASCII lie in one variable.
            let runs = text.split(|character: char| !character.is_ascii_alphanumeric());
            let with_digits = runs.filter(|run| run.bytes().any(|byte| byte.is_ascii_digit()));
            self.variable_trigrams = with_digits.flat_map(collect_trigrams).collect();
            self.variable_trigrams.sort_unstable();
            self.variable_trigrams.dedup();
        }
        keys.sort_unstable();
        keys.dedup();
        self.variable_keys = keys;
        self.words = words;
    }

    /// Judges the texts of a shape.
    pub(super) fn verdict(&self, shape: ShapeText<'_>) -> Occurs {
        if !self.needs_variables && self.matcher.is_match_as_written(shape.text()) {
            Occurs::Always
        } else if self.readings == Readings::All && has_escapes(shape.text().as_bytes()) {
            match self.runs.position_in(shape) {
                RunLocation::Nowhere => Occurs::Never,
                RunLocation::Shape | RunLocation::Variables if self.needs_variables => Occurs::Depends,
                RunLocation::Variables if self.needle.text().bytes().all(|byte| byte.is_ascii_alphanumeric()) => {
                    Occurs::Depends
                }
                RunLocation::Shape | RunLocation::Variables => Occurs::Perhaps,
            }
        } else if self.may_complete_in_variables(shape) {
            Occurs::Depends
        } else {
            Occurs::Never
        }
    }

    fn may_complete_in_variables(&self, shape: ShapeText<'_>) -> bool {
        let text = shape.text();
        if self.spans.is_empty() || !text.contains(PLACEHOLDER) {
            return false;
        }
        match shape.forms() {
            Some(forms) if self.is_in_one => self.may_lie_in_one_of(forms),
            None if self.may_lie_in_variable => true,
            Some(forms) if !self.may_hold_runs(forms) => false,
            forms => self.needle.fits(&fold(text), &self.spans, forms),
        }
    }

    /// False when one of the needle's runs with a digit is in no variable of these forms.
    fn may_hold_runs(&self, forms: &[VariableForm]) -> bool {
        self.runs_in_variables.iter().all(|run| forms.iter().any(|form| form.characters().may_fold_to(*run)))
    }

    /// False when no variable of these forms holds the whole needle.
    pub(super) fn may_lie_in_one_of(&self, forms: &[VariableForm]) -> bool {
        forms.iter().any(|form| form.characters().may_fold_to(self.characters))
    }

    /// Returns whether the needle occurs in a reading of the text itself, which decides what the shape leaves open.
    pub fn is_match(&self, text: &str) -> bool {
        self.matcher.is_match(text)
    }

    /// True when no shape's text can hold the needle (`42`, `10a`): each shape with a variable may hold it with the help of
    /// that, each other one never does, and no shape needs to be looked at.
    pub fn is_only_in_variables(&self) -> bool {
        self.is_only_in_variables
    }

    /// True when the needle holds what no shape's text does (`node-42`). A text then holds it only with the help of its
    /// variables.
    pub fn needs_variables(&self) -> bool {
        self.needs_variables
    }

    /// Keys that the variables of a text hold when the needle occurs in it only with their help.
    pub fn variable_keys(&self) -> &[u64] {
        &self.variable_keys
    }

    /// Like `variable_keys`, as letter trigrams for [`crate::LetterTrigrams::may_hold_all`].
    pub fn variable_trigrams(&self) -> &[u16] {
        &self.variable_trigrams
    }

    /// True when the needle is exactly one of [`ShapeNeedle::words`].
    pub(super) fn is_one_word(&self) -> bool {
        matches!(&self.words[..], [word] if word == self.needle.text())
    }

    /// True when some piece of the needle may lie in a variable.
    pub(super) fn may_overlap_variable(&self) -> bool {
        !self.spans.is_empty()
    }

    /// Folded words that a shape must hold if any of its texts holds the needle.
    pub(super) fn words(&self) -> &[String] {
        &self.words
    }
}
