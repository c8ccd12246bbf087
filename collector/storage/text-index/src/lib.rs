//! Splits text into words and shapes, matches search terms against it, and builds the indexes that rule out a match
//! without reading the text.
//!
//! Always true:
//! - a text is compared in one form only, [`fold`]'s: canonical composition (NFC), then simple case folding, then
//!   composition again, because folding may separate what belongs together (`J̌` and `ǰ` are one);
//! - a *word character* is a letter, mark or number outside Han, Kana and Hangul; a word is a longest run of these, or
//!   one character of Han, Kana or Hangul; all else separates words (`_` and `-` too);
//! - a term is looked for in each *reading* of a text, as written and with its escapes resolved ([`any_reading`]): what
//!   a person has seen is found, whether it went through JSON or has colours;
//! - a character never changes its kind by composition or folding, which the fast path relies on and a test over all of
//!   Unicode proves;
//! - an index never rules out a match: it may only leave extra candidates. [`Matcher`] on the text decides, and
//!   property tests check everything else against it.
//!
//! A text is split into its *shape* and its *variables* ([`Splitter`]). Shapes are few and are indexed as texts
//! ([`ShapeTable`], [`ShapeIndex`]); variables are many and leave only their words in a set per row group
//! ([`WordSet`]), their letters in a small bitmap ([`LetterTrigrams`]), and for each shape of a part what its variables
//! have in common ([`ShapeForms`]). [`ShapeMatcher`] is the rule that brings all of it together.
//!
//! No record, field or query syntax is known here, and any text and any needle are valid. Stored forms are read from
//! bytes that the caller holds, and are laid out in docs/formats/shape-index.md.
//!
//! Start at [`Matcher`], then [`Splitter`].

mod character;
mod compose;
mod error;
mod fold;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod joined_shapes;
mod letter_trigrams;
pub mod limits;
mod matcher;
mod plain_text;
mod readings;
mod shape_forms;
mod shape_index;
mod shape_matcher;
mod shape_table;
mod shape_text;
mod splitter;
mod variable_form;
mod word_collector;
mod word_index;
mod word_keys;
mod word_set;
mod words;

pub use character::{CharacterKind, character_kind};
pub use compose::{compose, part_kept_by_folding};
pub use error::StoredError;
pub use fold::{fold, fold_character};
pub use joined_shapes::{JOINING_BYTES_PER_BYTE, JoinedShapes, join_shapes};
pub use letter_trigrams::{LetterTrigrams, required_trigrams};
pub use matcher::{Matcher, Needle};
pub use readings::{any_reading, has_escapes};
pub use shape_forms::ShapeForms;
pub use shape_index::{ShapeIndex, ShapeList, ShapeResult};
pub use shape_matcher::{EscapedWords, NEEDLES_MAX, NeedleSet, ShapeMatcher, ShapeNeedle, ShapeVerdict};
pub use shape_table::{ShapeTable, SortedShapes};
pub use shape_text::{ShapePiece, ShapeText};
pub use splitter::{PLACEHOLDER, SPLITTER_VERSION, Split, Splitter};
pub use variable_form::{CharacterSet, VariableForm};
pub use word_collector::WordCollector;
pub use word_keys::{
    for_each_key_behind_escapes, for_each_key_in_variables, for_each_word_key, for_each_word_key_as_written,
    key_of_plain_word, required_word_keys,
};
pub use word_set::WordSet;
pub use words::words;

#[cfg(test)]
mod tests;
