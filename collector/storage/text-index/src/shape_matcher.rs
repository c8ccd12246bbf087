//! What a shape alone tells about a search: that every text of the shape matches, none, or that the text decides.
//!
//! A search has one needle or several ([`ShapeMatcher::for_all`]). Besides the shape's text, the forms of its variables
//! are used ([`crate::VariableForm`]), where they are known.
//!
//! All readings of a text count ([`crate::any_reading`]), or the first alone ([`ShapeMatcher::for_all`]). The shape of a
//! text with escapes holds at least their backslash or the start of a colour code, since a variable holds neither. So a
//! shape without them is judged as written; less is known about one with them, which is handled in [`needle`].
//!
//! Always true, for every text and its shape:
//! - [`ShapeVerdict::Always`]: the text matches;
//! - [`ShapeVerdict::Never`]: it does not;
//! - [`ShapeVerdict::Depends`]: when it matches, then for each of the needles that it names the keys of
//!   [`ShapeNeedle::variable_keys`] are among those of the text's variables ([`crate::for_each_key_in_variables`]), and
//!   the letters of [`ShapeNeedle::variable_trigrams`] too.
//!
//! Start at [`ShapeMatcher::verdict`]; [`needle`] explains why it is correct.

mod needle;

pub use needle::ShapeNeedle;

use crate::matcher::Needle;
use crate::readings::{Readings, has_escapes};
use crate::shape_text::ShapeText;
use crate::variable_form::VariableForm;
use crate::word_keys::{marked_as_escaped, word_key};
use needle::Occurs;
use std::fmt;
use std::sync::Arc;

/// What a shape tells about a search.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ShapeVerdict {
    /// Every text of the shape matches.
    Always,
    /// No text of the shape matches.
    Never,
    /// A text of the shape matches only when it holds these needles with the help of its variables. If the set is
    /// empty, it may match or not, whatever its variables are.
    Depends(NeedleSet),
}

/// Whether some texts may hold a word of a search that only appears once their escapes are resolved, as `ERROR` does in
/// `\nERROR`. If not, a shape with escapes needs the search's words like any other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum EscapedWords {
    /// None of the texts does.
    Absent,
    /// Some may.
    Possible,
}

/// Some of the needles of a matcher: bit 0 is the first one, and so on up to [`NEEDLES_MAX`].
pub type NeedleSet = u8;

/// Most needles of a matcher.
pub const NEEDLES_MAX: usize = 6;
const _: () = assert!(NEEDLES_MAX <= NeedleSet::BITS as usize);

/// Needles that are prepared for searching many shapes.
#[derive(Debug, Clone)]
pub struct ShapeMatcher {
    needles: Vec<ShapeNeedle>,
    decides: Decides,
    readings: Readings,
}

/// Whether a text that holds all needles matches.
#[derive(Clone)]
enum Decides {
    /// Always.
    Needles,
    /// When the needle's occurrence in the text as written passes this test, or that in another reading.
    Spelling(Arc<dyn Fn(&str) -> bool + Send + Sync>),
    /// When the judge says so.
    Evaluate(Arc<dyn Fn(ShapeText<'_>) -> Option<bool> + Send + Sync>),
}

impl ShapeMatcher {
    /// For a search that matches exactly the texts with the needle in one of their readings.
    pub fn new(needle: Needle<'_>) -> ShapeMatcher {
        let readings = Readings::All;
        ShapeMatcher { needles: vec![ShapeNeedle::new(needle, readings)], decides: Decides::Needles, readings }
    }

    /// For a search that matches only some spellings of the needle. `has_spelling` looks for one in a text as written.
    pub fn from_spelling(
        needle: Needle<'_>,
        has_spelling: impl Fn(&str) -> bool + Send + Sync + 'static,
    ) -> ShapeMatcher {
        ShapeMatcher { decides: Decides::Spelling(Arc::new(has_spelling)), ..ShapeMatcher::new(needle) }
    }

    /// For a search that can match only texts with all of the needles in one of their readings. The first
    /// [`NEEDLES_MAX`] are looked for.
    pub fn from_parts(needles: &[Needle<'_>]) -> ShapeMatcher {
        ShapeMatcher::with_predicate(needles, Readings::All, |_| None)
    }

    /// For a search that can match only texts that hold all of the needles as written. The first [`NEEDLES_MAX`] are
    /// looked for. For a shape that they do not rule out, `evaluate` says whether all of its texts match or none, or
    /// `None` when it cannot tell.
    pub fn for_all(
        needles: &[Needle<'_>],
        evaluate: impl Fn(ShapeText<'_>) -> Option<bool> + Send + Sync + 'static,
    ) -> ShapeMatcher {
        ShapeMatcher::with_predicate(needles, Readings::First, evaluate)
    }

    fn with_predicate(
        needles: &[Needle<'_>],
        readings: Readings,
        evaluate: impl Fn(ShapeText<'_>) -> Option<bool> + Send + Sync + 'static,
    ) -> ShapeMatcher {
        let needles = needles.iter().take(NEEDLES_MAX).map(|needle| ShapeNeedle::new(*needle, readings)).collect();
        ShapeMatcher { needles, decides: Decides::Evaluate(Arc::new(evaluate)), readings }
    }

    /// Checks the keys of some texts' variables ([`crate::for_each_key_in_variables`]) for the search's words.
    /// `may_hold_all` is false when one of the keys that it is given is not among them.
    pub fn escaped_words(&self, may_hold_all: impl Fn(&[u64]) -> bool) -> EscapedWords {
        let words = self.words();
        let is_escaped = |word: &&str| may_hold_all(&[word_key(word), marked_as_escaped(word_key(word))]);
        if self.readings == Readings::All && (words.is_empty() || words.iter().any(is_escaped)) {
            EscapedWords::Possible
        } else {
            EscapedWords::Absent
        }
    }

    /// Judges the texts of a shape.
    pub fn verdict(&self, shape: ShapeText<'_>) -> ShapeVerdict {
        let mut depends: NeedleSet = 0;
        let mut is_open: bool = false;
        for (number, needle) in self.needles.iter().enumerate() {
            match needle.verdict(shape) {
                Occurs::Always => {}
                Occurs::Never => return ShapeVerdict::Never,
                Occurs::Depends => depends |= 1 << number,
                Occurs::Perhaps => is_open = true,
            }
        }
        match &self.decides {
            Decides::Needles if depends == 0 && !is_open => ShapeVerdict::Always,
            Decides::Spelling(has_spelling) if depends == 0 && !is_open => match has_spelling(shape.text()) {
                true => ShapeVerdict::Always,
                false if self.reads_variables() || has_escapes(shape.text().as_bytes()) => ShapeVerdict::Depends(0),
                false => ShapeVerdict::Never,
            },
            Decides::Needles | Decides::Spelling(_) => ShapeVerdict::Depends(depends),
            // If the needles depend on variables whose forms are unknown, the variables decide.
            Decides::Evaluate(_) if depends != 0 && shape.forms().is_none() => ShapeVerdict::Depends(depends),
            Decides::Evaluate(evaluator) => match evaluator(shape) {
                Some(true) => ShapeVerdict::Always,
                Some(false) => ShapeVerdict::Never,
                None => ShapeVerdict::Depends(depends),
            },
        }
    }

    /// Judges the texts of a shape by its forms alone ([`ShapeMatcher::is_only_in_variables`]).
    pub(crate) fn verdict_of_variables(&self, forms: Option<&[VariableForm]>) -> ShapeVerdict {
        if self.needles.iter().all(|needle| forms.is_none_or(|forms| needle.may_lie_in_one_of(forms))) {
            ShapeVerdict::Depends(self.needles.iter().fold(0, |set, _| set << 1 | 1))
        } else {
            ShapeVerdict::Never
        }
    }

    /// The needles, in their order.
    pub fn needles(&self) -> &[ShapeNeedle] {
        &self.needles
    }

    /// True when no shape's text can hold a needle, so that no shape needs to be looked at: each shape with a variable is
    /// [`ShapeVerdict::Depends`] for all needles, each other one [`ShapeVerdict::Never`].
    pub fn is_only_in_variables(&self) -> bool {
        !self.needles.is_empty() && self.needles.iter().all(ShapeNeedle::is_only_in_variables)
    }

    /// True when the search is for one word, so that every shape with that word is [`ShapeVerdict::Always`].
    pub(crate) fn is_one_word(&self) -> bool {
        matches!((&self.decides, &self.needles[..]), (Decides::Needles, [needle]) if needle.is_one_word())
    }

    /// True when the verdict on a shape that holds all of [`ShapeMatcher::words`] may depend on its forms.
    pub(crate) fn reads_variables(&self) -> bool {
        matches!(self.decides, Decides::Evaluate(_)) || self.needles.iter().any(ShapeNeedle::may_overlap_variable)
    }

    /// Folded words that the shape of every matching text holds, unless they are [`EscapedWords`] there.
    pub(crate) fn words(&self) -> Vec<&str> {
        let mut words: Vec<&str> = self.needles.iter().flat_map(ShapeNeedle::words).map(String::as_str).collect();
        words.sort_unstable();
        words.dedup();
        words
    }
}

impl fmt::Debug for Decides {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Decides::Needles => "Needles",
            Decides::Spelling(_) => "Spelling",
            Decides::Evaluate(_) => "Judge",
        })
    }
}

#[cfg(test)]
mod tests;
