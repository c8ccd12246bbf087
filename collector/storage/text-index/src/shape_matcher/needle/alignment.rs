//! Aligns a needle with a shape so that it overlaps at least one placeholder.
//!
//! One pass over the shape's placeholders. At each, it tracks the offsets in the needle at which an overlap may begin:
//! those whose prefix directly precedes the placeholder, and those reached through an overlap with the previous
//! placeholder and all text between the two. Time is bounded by placeholders times spans times the length of what is
//! compared, whatever the needle repeats.

use super::spans::Span;
use crate::character::{CharacterKind, character_kind};
use crate::fold::collapse_white_space;
use crate::splitter::PLACEHOLDER_BYTE;
use crate::variable_form::{CharacterSet, VariableForm};
use crate::word_keys::OpenEnds;
use memchr::memchr;

/// A folded needle and the sides at which its words end.
#[derive(Debug, Clone)]
pub(super) struct AlignedNeedle {
    /// Each run of white space as one space.
    text: String,
    must_end_at_start: bool,
    must_end_at_end: bool,
}

impl AlignedNeedle {
    pub(super) fn new(text: String, open: OpenEnds) -> AlignedNeedle {
        AlignedNeedle {
            must_end_at_start: !open.at_start && text.starts_with(is_word_character),
            must_end_at_end: !open.at_end && text.ends_with(is_word_character),
            text,
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// True when a text of the folded shape may hold the needle with help of a variable. `spans` are the needle's, sorted, with their characters;
    /// `forms` those of the shape's variables, one for each placeholder.
    pub(super) fn fits(&self, folded: &str, spans: &[(Span, CharacterSet)], forms: Option<&[VariableForm]>) -> bool {
        let shape = collapse_white_space(folded);
        let mut carried: Vec<usize> = Vec::new();
        let mut next: Vec<usize> = Vec::new();
        let mut from = 0;
        let mut number = 0;
        while let Some(found) = memchr(PLACEHOLDER_BYTE, &shape.as_bytes()[from..]) {
            let at = from + found;
            from = at + 1;
            let behind = &shape[from..];
            let end = memchr(PLACEHOLDER_BYTE, behind.as_bytes());
            let fixed = &behind[..end.unwrap_or(behind.len())];
            next.clear();
            let form = forms.and_then(|forms| forms.get(number)).map(VariableForm::characters);
            number += 1;
            for (span, piece) in spans {
                if form.is_some_and(|form| !form.may_fold_to(*piece)) {
                    continue;
                }
                if !carried.contains(&span.start) && !self.stands_before(span.start, &shape[..at]) {
                    continue;
                }
                let rest = &self.text[span.end..];
                if rest.len() <= fixed.len() {
                    if self.ends_in(rest, fixed) {
                        return true;
                    }
                } else if end.is_some() && rest.starts_with(fixed) {
                    next.push(span.end + fixed.len());
                }
            }
            next.sort_unstable();
            next.dedup();
            std::mem::swap(&mut carried, &mut next);
        }
        false
    }

    /// True when `before` ends with the needle's first `length` bytes, and no word continues before them.
    fn stands_before(&self, length: usize, before: &str) -> bool {
        before.strip_suffix(&self.text[..length]).is_some_and(|rest| {
            length == 0 || !self.must_end_at_start || !rest.chars().next_back().is_some_and(is_word_character)
        })
    }

    /// True when `fixed` begins with the rest of the needle, and no word continues after it.
    fn ends_in(&self, rest: &str, fixed: &str) -> bool {
        fixed.strip_prefix(rest).is_some_and(|behind| {
            rest.is_empty() || !self.must_end_at_end || !behind.chars().next().is_some_and(is_word_character)
        })
    }
}

fn is_word_character(character: char) -> bool {
    character_kind(character) == CharacterKind::Run
}
