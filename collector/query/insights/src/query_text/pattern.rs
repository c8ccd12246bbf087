//! Writes the search that finds the records of one pattern, and not those of the patterns beside it.
//!
//! A search names the fixed texts of its pattern. If another pattern has those texts too, the search also gets a regular
//! expression for the whole message. `payment \S*` still matches `payment failed`, so that is excluded by its own texts.
//!
//! Start at [`PatternSearches::query`].

use super::{first_texts, for_texts, for_whole_shape, shape_texts};
use executor::PatternsResult;
use executor::scanning::has_spaced_variables;
use std::iter::once;
use text_index::PLACEHOLDER;

/// Most other patterns that a search excludes. Beyond them, it finds too much.
const EXCLUDED_MAX: usize = 16;
/// Most characters of a pattern that a search names if it is too long for a regular expression. A link has to hold them.
const LONG_PATTERN_CHARACTERS_MAX: usize = 600;
/// Only this much of another pattern is compared, because each pattern is compared with all others.
const COMPARED_BYTES_MAX: usize = 2_048;

/// What the variables of a pattern can hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Variables {
    /// Text without white space.
    Words,
    /// Any text.
    Texts,
}

/// A shape in lower case and with single spaces, as a phrase sees it.
#[derive(Debug)]
pub struct FoldedShape(String);

/// The patterns of some records.
#[derive(Debug)]
pub struct PatternSearches<'a> {
    field: &'a str,
    patterns: Vec<(&'a str, FoldedShape)>,
    /// Whether the records may have further patterns.
    pub has_more: bool,
}

impl FoldedShape {
    /// Folds a shape.
    pub fn new(shape: &str) -> FoldedShape {
        FoldedShape(shape.to_lowercase().split_whitespace().collect::<Vec<_>>().join(" "))
    }

    /// Whether it contains every text, in any case.
    pub fn contains_all(&self, texts: &[String]) -> bool {
        texts.iter().all(|text| self.0.contains(&text.to_lowercase()))
    }
}

impl<'a> PatternSearches<'a> {
    /// `field` is the one that the patterns were made from.
    pub fn new(field: &'a str, patterns: impl Iterator<Item = &'a str>) -> PatternSearches<'a> {
        let fold = |pattern: &str| FoldedShape::new(&pattern[..pattern.floor_char_boundary(COMPARED_BYTES_MAX)]);
        let patterns = patterns.map(|pattern| (pattern, fold(pattern))).collect();
        PatternSearches { field, patterns, has_more: false }
    }

    /// The search for one of the patterns, which joins these shapes.
    pub fn query(&self, pattern: &str, shapes: &[&str], variables: Variables) -> String {
        let texts = shape_texts(pattern);
        let mut query = for_texts(self.field, &texts);
        let others = self.patterns.iter().filter(|(other, folded)| *other != pattern && folded.contains_all(&texts));
        let mut similar: Vec<&str> = others.map(|(other, _)| *other).collect();
        if similar.is_empty() && !self.has_more {
            return query;
        }
        let variable = if variables == Variables::Words { r"\S*" } else { "(?s:.*)" };
        if let Some(whole) = for_whole_shape(self.field, pattern, variable) {
            query.extend([" ", &whole]);
            if variables == Variables::Words {
                similar.retain(|other| !has_spaced_variables(pattern, once(*other)));
            }
        } else {
            query = for_texts(self.field, &first_texts(pattern, LONG_PATTERN_CHARACTERS_MAX));
        }
        query + &without(self.field, &excluded_texts(shapes, similar, EXCLUDED_MAX))
    }
}

/// The searches for the patterns of a result, in their order.
pub fn for_patterns(field: &str, result: &PatternsResult) -> Vec<String> {
    let patterns = &result.patterns;
    let as_shape = |shown: &str| shown.replace("<_>", PLACEHOLDER.encode_utf8(&mut [0; 4]));
    let texts: Vec<String> = patterns.iter().map(|facts| as_shape(&facts.pattern)).collect();
    let unlisted = result.unlisted.iter().map(|text| &**text);
    let mut searches = PatternSearches::new(field, texts.iter().map(String::as_str).chain(unlisted));
    searches.has_more = result.has_more;
    let mut queries = Vec::new();
    for (facts, text) in patterns.iter().zip(&texts) {
        let shapes: Vec<&str> = facts.shapes.iter().map(|(shape, _)| &**shape).chain([&*facts.pattern]).collect();
        let variables = if facts.has_spaced_variables { Variables::Texts } else { Variables::Words };
        queries.push(searches.query(text, &shapes, variables));
    }
    queries
}

/// The texts of those similar patterns that can be excluded without excluding one of these shapes.
pub fn excluded_texts<'a>(
    shapes: &[&str],
    similar: impl IntoIterator<Item = &'a str>,
    count_max: usize,
) -> Vec<Vec<String>> {
    let shapes: Vec<FoldedShape> = shapes.iter().map(|shape| FoldedShape::new(shape)).collect();
    let of_others = similar.into_iter().map(shape_texts);
    of_others.filter(|texts| !shapes.iter().any(|shape| shape.contains_all(texts))).take(count_max).collect()
}

/// The conditions that exclude each list of texts, each after a space.
pub fn without(field: &str, excluded: &[Vec<String>]) -> String {
    excluded.iter().map(|texts| format!(" NOT ({})", for_texts(field, texts))).collect()
}
