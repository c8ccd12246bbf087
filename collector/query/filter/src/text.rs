//! Text search in a string, in any string of an array or map, or in the text of a number or bool.
//!
//! Each kind of search has its own file: a term (in `text-index`), a case-sensitive term ([`ExactMatcher`]), a wildcard
//! ([`WildcardMatcher`]), a regular expression. A term without stars, such as `5`, also finds the number five however
//! it is written (`5.0`). Bytes are found as they are printed, in base64.
//!
//! A regular expression sees a text as it was sent; the others see each reading of it ([`text_index::any_reading`]).

use super::bitmap::RowBitmap;
use super::equals::base64_part;
use super::exact::ExactMatcher;
use super::index::IndexTest;
use super::memo::Memo;
use super::number::Number;
use super::prefilter::{Prefilter, Sight};
use super::regex::{self, Automaton, RequiredLiterals};
use super::strings::any_string;
use super::value_test::{PrefilterResult, ValueTest};
use super::wildcard::WildcardMatcher;
use crate::error::QueryError;
use crate::guard::{QueryGuard, Stop};
use crate::limits::SPARSE_CANDIDATES;
use arrow_array::{Array, StringArray};
use model::{InterruptibleRegex, Term, Value, Wildcard};
use std::cmp::Ordering;
use std::sync::Arc;
use text_index::{Matcher, Needle, compose, part_kept_by_folding};

/// A compiled text search.
#[derive(Debug, Clone)]
pub(crate) struct TextTest {
    matcher: TextMatcher,
    prefilter: Prefilter,
    index: Option<IndexTest>,
    number: Option<Number>,
    in_bools: [bool; 2],
    /// Arrays, maps and bytes are searched in their text form.
    is_of_text_form: bool,
    /// See [`ValueTest::is_one_word`].
    is_one_word: bool,
    memo: Memo,
}

#[derive(Debug, Clone)]
enum TextMatcher {
    Term(Box<Matcher>),
    Exact(ExactMatcher),
    Wildcard(WildcardMatcher),
    Regex(InterruptibleRegex),
}

impl TextMatcher {
    fn is_match(&self, text: &str) -> bool {
        match self {
            TextMatcher::Term(matcher) => matcher.is_match(text),
            TextMatcher::Exact(matcher) => matcher.is_match(text),
            TextMatcher::Wildcard(matcher) => matcher.is_match(text),
            TextMatcher::Regex(matcher) => matcher.plain().is_match(text),
        }
    }
}

impl TextTest {
    pub(crate) fn term(term: &Term) -> TextTest {
        let Term { text, is_open_start, is_open_end } = term;
        let needle = Needle { text, is_open_start: *is_open_start, is_open_end: *is_open_end };
        let matcher = TextMatcher::Term(Box::new(Matcher::new(needle)));
        let test = TextTest::new(matcher, Prefilter::new(text), Some(IndexTest::exact(needle)), parse_number(term));
        TextTest { is_one_word: text.bytes().all(|byte| byte.is_ascii_alphabetic()), ..test }
    }

    /// The index knows folded texts, so it is asked for what folding keeps of the term.
    pub(crate) fn exact(term: &Term) -> TextTest {
        let prefilter = Prefilter::from_part(&term.text);
        let matcher = ExactMatcher::new(term);
        let composed = compose(&term.text);
        let kept = part_kept_by_folding(&composed);
        // Folding may change the last letter. A shape still decides the match if that letter continues a word.
        let is_cut = kept != composed;
        let index = if term.text.is_ascii() && (!is_cut || kept.ends_with(char::is_alphanumeric)) {
            let needle =
                Needle { text: kept, is_open_start: term.is_open_start, is_open_end: term.is_open_end || is_cut };
            Some(IndexTest::exact_case(needle, matcher.clone()))
        } else {
            parts_of_text(vec![kept])
        };
        TextTest::new(TextMatcher::Exact(matcher), prefilter, index, parse_number(term))
    }

    pub(crate) fn wildcard(wildcard: &Wildcard) -> TextTest {
        let longest = wildcard.pieces.iter().max_by_key(|piece| piece.len());
        let longest = longest.map_or("", |piece| piece);
        let prefilter = Prefilter::from_part(longest);
        let index = parts_of_text(wildcard.pieces.iter().map(|piece| &**piece).collect());
        TextTest::new(TextMatcher::Wildcard(WildcardMatcher::new(wildcard)), prefilter, index, None)
    }

    pub(crate) fn regex(text: &str) -> Result<TextTest, QueryError> {
        let regex = InterruptibleRegex::new(regex::compile(text)?);
        let required = RequiredLiterals::from_regex(text);
        let prefilter = Prefilter::from_text_as_written(required.longest());
        let needles = required.needles();
        let index = IndexTest::automaton(&needles, Arc::new(Automaton::new(text)));
        Ok(TextTest::new(TextMatcher::Regex(regex), prefilter, Some(index), None))
    }

    fn new(matcher: TextMatcher, prefilter: Prefilter, index: Option<IndexTest>, number: Option<Number>) -> TextTest {
        let in_bools = [matcher.is_match("false"), matcher.is_match("true")];
        TextTest {
            in_bools,
            matcher,
            prefilter,
            index,
            number,
            is_of_text_form: false,
            is_one_word: false,
            memo: Memo::default(),
        }
    }

    /// The same search for [`model::TextTarget::Printed`].
    pub(crate) fn in_text_form(self) -> TextTest {
        TextTest { is_of_text_form: true, ..self }
    }

    pub(crate) fn index_mut(&mut self) -> Option<&mut IndexTest> {
        self.index.as_mut()
    }

    pub(crate) fn prefilter(&self) -> &Prefilter {
        &self.prefilter
    }

    /// The term as a number, for comparing numeric attributes when no field is named.
    pub(crate) fn number(&self) -> Option<Number> {
        self.number
    }

    /// Whether a number equals it.
    pub(crate) fn is_number(&self, number: Number) -> bool {
        self.number.is_some_and(|candidate| candidate.compare(number) == Some(Ordering::Equal))
    }
}

/// The index test for texts that every match contains; `None` if there are none.
fn parts_of_text(mut parts: Vec<&str>) -> Option<IndexTest> {
    parts.retain(|part| !part.is_empty());
    // The longest are the most selective.
    parts.sort_by_key(|part| std::cmp::Reverse(part.len()));
    let needles: Vec<Needle<'_>> =
        parts.into_iter().map(|text| Needle { text, is_open_start: true, is_open_end: true }).collect();
    (!needles.is_empty()).then(|| IndexTest::parts(&needles))
}

/// A term without stars, parsed as a number.
fn parse_number(term: &Term) -> Option<Number> {
    if !term.is_open_start && !term.is_open_end { Number::parse(&term.text) } else { None }
}

impl ValueTest for TextTest {
    fn text(&self, text: &str) -> bool {
        self.matcher.is_match(text)
    }

    fn guarded_text(&self, text: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        let TextMatcher::Regex(regex) = &self.matcher else { return Ok(self.text(text)) };
        regex.is_match(text, &|work| guard.spend(work))
    }

    fn bool(&self, flag: bool) -> bool {
        self.in_bools[usize::from(flag)]
    }

    fn int(&self, number: i64) -> bool {
        self.memo.int(number, || self.is_number(Number::Int(number)) || self.matcher.is_match(&number.to_string()))
    }

    fn double(&self, number: f64) -> bool {
        self.is_number(Number::Double(number)) || self.matcher.is_match(&Value::Double(number).to_string())
    }

    fn bytes(&self, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        let printed = if self.is_of_text_form { Some(text_form) } else { base64_part(text_form) };
        printed.map_or(Ok(false), |printed| self.guarded_text(printed, guard))
    }

    fn structured(&self, text_form: &str, guard: &QueryGuard) -> Result<bool, Stop> {
        if self.is_of_text_form {
            return self.guarded_text(text_form, guard);
        }
        let mut last = Ok(false);
        any_string(text_form, |text| {
            last = self.guarded_text(text, guard);
            last != Ok(false)
        });
        last
    }

    fn id(&self, id: &[u8]) -> bool {
        self.matcher.is_match(&hex::encode(id))
    }

    fn piece(&self) -> Option<&str> {
        Some(&*self.prefilter.unbroken).filter(|piece| !piece.is_empty())
    }

    fn is_one_word(&self) -> bool {
        self.is_one_word
    }

    fn index(&self) -> Option<&IndexTest> {
        self.index.as_ref()
    }

    fn memo(&self) -> Option<&Memo> {
        Some(&self.memo)
    }

    fn visit_possible(
        &self,
        strings: &StringArray,
        guard: &QueryGuard,
        visit: &mut dyn FnMut(usize, Sight) -> Result<(), Stop>,
    ) -> Result<(), Stop> {
        self.prefilter.visit(strings, 0..strings.len(), guard, visit)
    }

    fn prefilter_column(
        &self,
        column: &StringArray,
        start: usize,
        candidates: RowBitmap,
        guard: &QueryGuard,
    ) -> Result<PrefilterResult, Stop> {
        let mut result = PrefilterResult { passed: RowBitmap::EMPTY, open: candidates };
        let span = candidates.span();
        if candidates.count() * SPARSE_CANDIDATES < span.len() {
            return Ok(result);
        }
        result.open = RowBitmap::EMPTY;
        self.prefilter.visit(column, start + span.start..start + span.end, guard, |text, sight| {
            match sight {
                Sight::Certain => result.passed.set(text - start),
                Sight::Possible => result.open.set(text - start),
            }
            Ok(())
        })?;
        Ok(PrefilterResult { passed: result.passed.and(candidates), open: result.open.and(candidates) })
    }
}

#[cfg(test)]
mod tests;
