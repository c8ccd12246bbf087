//! Searches one text for secrets, and writes it with markers in their place.
//!
//! Each byte of the text gets a mark, so overlapping secrets need no sorting, and a run of equal marks becomes one marker. JSON is
//! searched value by value. Escapes are decoded and the result is searched in turn, which finds JSON inside of JSON.
//!
//! Start at [`Searcher::mark`].

use crate::escapes::Escapes;
use crate::harmless::ValueContext;
use crate::json::{Token, TokenKind, Tokens, is_json};
use crate::limits::{MASK_LEVELS_MAX, MASK_MATCHES_MAX, MASK_PATH_BYTES_MAX, MASK_REREADS_MAX, MASK_TEXT_BYTES_MAX};
use crate::numbers::DIGITS_MIN;
use crate::pairs::{holds_name, holds_value, key_of_item, key_of_value, next_element, next_pair, next_tuple};
use crate::rule::{MaskRule, Pattern};
use crate::slices::{head, tail};
use crate::values::{PairValue, form_part};
use crate::{MARKER, TAG_DIGITS, TAGGED_MARKER};
use std::ops::Range;

/// The mark of a byte that stays.
pub(crate) const KEPT: u8 = 0;
/// The mark of a secret.
const SECRET: u8 = 1;
/// The mark of a secret whose marker needs quotes. The levels of escapes around it are added.
const QUOTED: u8 = 2;

/// In free text, the keys of this many objects or elements around a value are part of its path.
const PARENTS_MAX: usize = 16;

/// Makes the tag of a secret.
pub(crate) type Tagger<'a> = &'a dyn Fn(&[u8]) -> u64;

/// Applies rules to texts, and counts what each rule finds.
pub(crate) struct Searcher<'a> {
    rules: &'a [&'a MaskRule],
    /// The secrets found, by rule.
    pub(crate) counts: Vec<u64>,
    /// The keys that lead to the current value, joined by dots.
    pub(crate) path: Vec<u8>,
    /// The sum of `counts`.
    found: u64,
    /// The bytes that repeated searches may still read in the current text.
    reread_bytes: usize,
}

/// An open object or array of JSON.
#[derive(Default)]
struct Parent {
    /// The length of the path that leads to it.
    path_bytes: usize,
    is_array: bool,
    /// The rule that the previous item of an array matches, or the `name` of an object.
    named: Option<usize>,
    /// The `value` of an object, which may precede its `name`.
    value: Option<Token>,
}

impl<'a> Searcher<'a> {
    pub(crate) fn new(rules: &'a [&'a MaskRule]) -> Searcher<'a> {
        Searcher { rules, counts: vec![0; rules.len()], path: Vec::new(), found: 0, reread_bytes: 0 }
    }

    /// Marks the secrets of a text. True when it has any. A text that is too long to search has no marks, and is one secret.
    pub(crate) fn mark(&mut self, text: &[u8], marks: &mut Vec<u8>) -> bool {
        let before = self.found;
        marks.clear();
        if text.len() > MASK_TEXT_BYTES_MAX {
            self.count(0);
        } else {
            marks.resize(text.len(), KEPT);
            self.reread_bytes = text.len() * MASK_REREADS_MAX;
            self.search(text, marks, 0);
        }
        self.found > before
    }

    /// Appends a key to the path. Returns the first rule that has it among its fields, or one of the parents that it names, as
    /// `address.street` does.
    pub(crate) fn enter(&mut self, key: &[u8]) -> Option<usize> {
        if memchr::memchr2(b'.', b'[', key).is_some() {
            self.enter_with(key, MaskRule::has_key_or_parent)
        } else {
            self.enter_word(key)
        }
    }

    /// Like [`Searcher::enter`], for a word that may be the name of a file, a host or a class, such as `token.go`. Only its end counts.
    fn enter_word(&mut self, word: &[u8]) -> Option<usize> {
        self.enter_with(word, MaskRule::has_key)
    }

    fn enter_with(&mut self, key: &[u8], has_path: fn(&MaskRule, &[u8]) -> bool) -> Option<usize> {
        let parent = self.path.len().saturating_sub(MASK_PATH_BYTES_MAX);
        if !self.path.is_empty() {
            self.path.push(b'.');
        }
        self.path.extend_from_slice(tail(key, key.len().saturating_sub(MASK_PATH_BYTES_MAX)));
        let path = if key.len() > MASK_PATH_BYTES_MAX { key } else { tail(&self.path, parent) };
        self.rules.iter().position(|rule| has_path(rule, path))
    }

    /// The first rule that masks this value of the key that was entered last, for which [`Searcher::enter`] returned `rule`.
    pub(crate) fn rule_of_value(&self, rule: usize, value: &[u8], location: ValueContext<'_>) -> Option<usize> {
        // The path has only the end of a long key.
        if self.path.len() >= MASK_PATH_BYTES_MAX {
            return Some(rule);
        }
        self.rules.iter().position(|rule| rule.masks_field(&self.path, value, location))
    }

    /// Tells whether a rule leaves a match of one of its patterns or numbers, because of its key or its text.
    fn is_excepted(&self, rule: &MaskRule, text: &[u8], secret: &Range<usize>) -> bool {
        rule.excepts_value(text.get(secret.clone()).unwrap_or_default())
            || rule.excepts_key(&self.path)
            || key_of_value(text, secret.start).is_some_and(|key| rule.excepts_key(key))
    }

    /// Like [`Searcher::enter_word`], but leaves the path as it is.
    pub(crate) fn rule_of_key(&mut self, key: &[u8]) -> Option<usize> {
        let parent = self.path.len();
        let rule = self.enter_word(key);
        self.path.truncate(parent);
        rule
    }

    /// Whether an operator's own field, and not only a preset's, is in this path.
    pub(crate) fn has_own_field(&self, path: &[u8]) -> bool {
        self.rules.iter().any(|rule| rule.has_own_field(path))
    }

    /// The first rule for which an integer is a secret.
    pub(crate) fn rule_of_integer(&self, integer: u64) -> Option<usize> {
        if (integer.checked_ilog10()? as usize) < DIGITS_MIN - 1 {
            return None;
        }
        let digits = integer.to_string();
        self.rules.iter().position(|rule: &&MaskRule| {
            let mut found = rule.numbers.iter().filter_map(|kind| kind.find_at(digits.as_bytes(), 0, &self.path));
            found.any(|range| !self.is_excepted(rule, digits.as_bytes(), &range))
        })
    }

    /// Counts a secret. Without rules there are none.
    pub(crate) fn count(&mut self, rule: usize) {
        if let Some(count) = self.counts.get_mut(rule) {
            *count += 1;
            self.found += 1;
        }
    }

    /// `level` is the number of strings and escapes that the text is nested in.
    fn search(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        if text.is_empty() || self.rules.is_empty() {
            return;
        }
        if matches!(text.trim_ascii_start().first(), Some(b'{' | b'[')) && is_json(text) {
            return self.search_json(text, marks, level);
        }
        self.search_decoded(Escapes::All, text, marks, level);
        self.search_pairs(text, marks, level);
        self.search_tuples(text, marks, level);
        self.search_elements(text, marks);
        self.search_patterns(text, marks, level);
    }

    /// Searches a text without its escapes; false when it has none.
    fn search_decoded(&mut self, escapes: Escapes, text: &[u8], marks: &mut [u8], level: u8) -> bool {
        let Some(decoded) = escapes.decode(text) else { return false };
        if level >= MASK_LEVELS_MAX {
            self.set(0, marks, 0..text.len(), SECRET);
            return true;
        }
        let before = self.found;
        let mut decoded_marks = vec![KEPT; decoded.len()];
        self.search(&decoded, &mut decoded_marks, level + 1);
        if self.found > before {
            escapes.carry_back(text, &decoded_marks, marks);
        }
        true
    }

    fn search_pairs(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        // The rule that the previous pair matches, if that is `name=…`.
        let mut from = 0;
        let mut named = None;
        let outside = self.path.len();
        // The objects around the pair: where each ends, and the length of the path without its key.
        let mut objects: Vec<(usize, usize)> = Vec::new();
        while let Some(pair) = next_pair(text, from) {
            from = pair.separator + 1;
            while let Some((_, path_bytes)) = objects.pop_if(|(end, _)| *end <= pair.separator) {
                self.path.truncate(path_bytes);
            }
            let key = text.get(pair.key.clone()).unwrap_or_default();
            let parent = self.path.len();
            let rule = if pair.is_of_data(text) { self.enter(key) } else { self.enter_word(key) };
            let by_key = rule.and_then(|rule| {
                let range = pair.value(text).range;
                let location = ValueContext::Text { text, pair: &pair, start: range.start };
                let value = text.get(range.clone())?;
                // A value that is left is read again for each pair within it.
                if self.may_reread(value) { self.rule_of_value(rule, value, location) } else { Some(rule) }
            });
            let may_be_parent = by_key.is_none() && objects.len() < PARENTS_MAX;
            match may_be_parent.then(|| pair.object_end(text)).flatten() {
                Some(end) => objects.push((end, parent)),
                None => self.path.truncate(parent),
            }
            let by_name = match named.take() {
                Some(rule) if holds_value(key) => Some(rule),
                _ => None,
            };
            if let Some(rule) = by_key.or(by_name) {
                from = from.max(self.set_pair_value(rule, marks, pair.value(text), level));
            } else if holds_name(key) {
                let name = pair.value_as_key(text);
                named = self.rule_of_key(text.get(name.clone()).unwrap_or_default());
                if let Some((rule, part)) = named.and_then(|rule| Some((rule, form_part(text, name.end)?))) {
                    from = part.end;
                    self.set(rule, marks, part, SECRET);
                }
            }
        }
        self.path.truncate(outside);
    }

    fn search_tuples(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        let mut from = 0;
        while let Some(pair) = next_tuple(text, from) {
            from = pair.separator + 1;
            if let Some(rule) = text.get(pair.key.clone()).and_then(key_of_item).and_then(|key| self.rule_of_key(key)) {
                from = from.max(self.set_pair_value(rule, marks, pair.value(text), level));
            }
        }
    }

    fn search_elements(&mut self, text: &[u8], marks: &mut [u8]) {
        let mut from = 0;
        let outside = self.path.len();
        // For each open element, the length of the path without its name.
        let mut parents: Vec<usize> = Vec::new();
        while let Some(element) = next_element(text, from) {
            let closed =
                memchr::memmem::find_iter(text.get(from..element.name.start).unwrap_or_default(), b"</").count();
            // Tags that are never closed, such as `<br>`, would fill the list.
            let open = if parents.len() < PARENTS_MAX { parents.len().saturating_sub(closed) } else { 0 };
            self.path.truncate(parents.get(open).copied().unwrap_or(self.path.len()));
            parents.truncate(open);
            parents.push(self.path.len());

            from = element.content;
            let name = text.get(element.name).unwrap_or_default();
            let local_name = name.rsplit(|byte| *byte == b':').next().unwrap_or_default();
            let Some(rule) = self.enter_word(local_name) else { continue };
            let rest = tail(text, from);
            let length = match memchr::memmem::find_iter(rest, b"</").find(|at| tail(rest, at + 2).starts_with(name)) {
                Some(length) => length,
                // The text is cut off, unless this is a placeholder as in `login <password> <host>`.
                None if rest.first().is_some_and(u8::is_ascii_alphanumeric) || !self.may_reread(rest) => rest.len(),
                None => 0,
            };
            self.set(rule, marks, from..from + length, SECRET);
            from += length;
        }
        self.path.truncate(outside);
    }

    /// Pays for a search that may have read all of `rest`. False when the text has used up its allowance.
    fn may_reread(&mut self, rest: &[u8]) -> bool {
        let left = self.reread_bytes.checked_sub(rest.len());
        self.reread_bytes = left.unwrap_or(0);
        left.is_some()
    }

    fn search_patterns(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        for (number, rule) in self.rules.iter().enumerate() {
            for pattern in &rule.patterns {
                self.search_pattern(number, pattern, text, marks);
            }
            for kind in &rule.numbers {
                let mut from = 0;
                while let Some(range) = kind.find_at(text, from, &self.path) {
                    from = range.end;
                    if self.is_excepted(rule, text, &range) {
                        continue;
                    }
                    // JSON may follow other text.
                    let is_json = head(text, range.start).trim_ascii_end().ends_with(b"\":");
                    self.set(number, marks, range, if is_json { QUOTED + level } else { SECRET });
                }
            }
        }
    }

    fn search_pattern(&mut self, rule: usize, pattern: &Pattern, text: &[u8], marks: &mut [u8]) {
        let mut from = 0;
        for _ in 0..MASK_MATCHES_MAX {
            let Some(found) = pattern.find_at(text, from) else { return };
            from = found.whole.end.max(from + 1);
            if (pattern.confirm)(text.get(found.secret.clone()).unwrap_or_default())
                && !self.rules.get(rule).is_some_and(|rule| self.is_excepted(rule, text, &found.secret))
            {
                self.set(rule, marks, found.secret, SECRET);
            }
            if !self.may_reread(tail(text, from)) {
                break;
            }
        }
        self.set(rule, marks, from..text.len(), SECRET);
    }

    fn search_json(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        let outside = self.path.len();
        let mut parents = Vec::<Parent>::new();
        let mut tokens = Tokens::new(text);
        let mut key = &[][..];
        while let Some(token) = tokens.next() {
            let content = text.get(token.range.clone()).unwrap_or_default();
            if let Some(parent) = parents.last_mut() {
                self.search_siblings(parent, (key, &token), text, marks, level);
            }
            let own_marks = marks.get_mut(token.range.clone()).unwrap_or_default();
            match token.kind {
                TokenKind::Open => {
                    parents.push(Parent {
                        path_bytes: self.path.len(),
                        is_array: content == b"[",
                        ..Parent::default()
                    });
                }
                TokenKind::Close => {
                    parents.pop();
                    self.path.truncate(parents.last().map_or(outside, |parent| parent.path_bytes));
                }
                TokenKind::Key => {
                    key = content;
                    self.path.truncate(parents.last().map_or(outside, |parent| parent.path_bytes));
                    self.search_string(content, own_marks, level);
                    let named = match parents.last().and_then(|parent| parent.named) {
                        Some(rule) if holds_value(key) => Some(rule),
                        _ => None,
                    };
                    let by_key = self.enter(Escapes::Json.decode(content).as_deref().unwrap_or(content));
                    let rule = by_key.and_then(|rule| {
                        match tokens.clone().next().filter(|next| next.kind != TokenKind::Open) {
                            Some(scalar) => self.rule_of_value(rule, text.get(scalar.range)?, ValueContext::Field),
                            None => Some(rule),
                        }
                    });
                    let rule = rule.or(named);
                    if let Some((rule, value)) = rule.and_then(|rule| Some((rule, tokens.value()?))) {
                        self.set_value(rule, marks, value, level);
                    }
                }
                // A value that is masked whole needs no search.
                TokenKind::String | TokenKind::Number if !own_marks.contains(&KEPT) => {}
                TokenKind::String => self.search_string(content, own_marks, level),
                TokenKind::Number => {
                    let before = self.found;
                    self.search_patterns(content, own_marks, level);
                    if self.found > before {
                        own_marks.fill(QUOTED + level);
                    }
                }
                TokenKind::Bool | TokenKind::Null | TokenKind::Invalid => {}
            }
        }
        self.path.truncate(outside);
        for (number, rule) in self.rules.iter().enumerate() {
            for pattern in rule.patterns.iter().filter(|pattern| pattern.is_custom) {
                self.search_across_tokens(number, pattern, text, marks, level);
            }
        }
    }

    /// Masks a scalar whose key is the previous item of its array, or the `name` of its object.
    fn search_siblings(
        &mut self,
        parent: &mut Parent,
        entry: (&[u8], &Token),
        text: &[u8],
        marks: &mut [u8],
        level: u8,
    ) {
        let (key, token) = entry;
        let is_scalar = matches!(token.kind, TokenKind::String | TokenKind::Number);
        let string = if token.kind == TokenKind::String { text.get(token.range.clone()) } else { None };
        if parent.is_array {
            if let Some(rule) = parent.named
                && is_scalar
            {
                self.set_value(rule, marks, token.clone(), level);
            }
            parent.named = string.and_then(key_of_item).and_then(|name| self.rule_of_key(name));
        } else if is_scalar && holds_value(key) {
            parent.value = Some(token.clone());
        } else if is_scalar && holds_name(key) {
            parent.named = parent.named.or_else(|| self.rule_of_key(string.and_then(key_of_item)?));
            if let Some((rule, value)) = parent.named.and_then(|rule| Some((rule, parent.value.take()?))) {
                self.set_value(rule, marks, value, level);
            }
        }
    }

    fn search_string(&mut self, content: &[u8], marks: &mut [u8], level: u8) {
        if !self.search_decoded(Escapes::Json, content, marks, level) {
            self.search(content, marks, level + 1);
        }
    }

    /// Applies a pattern such as `"pin":\s*\d+`, whose match begins outside of a value. The values that it touches are masked whole.
    fn search_across_tokens(&mut self, rule: usize, pattern: &Pattern, text: &[u8], marks: &mut [u8], level: u8) {
        let mut values = Tokens::new(text)
            .filter(|token| matches!(token.kind, TokenKind::String | TokenKind::Number | TokenKind::Bool))
            .peekable();
        let mut from = 0;
        for _ in 0..MASK_MATCHES_MAX {
            let Some(found) = pattern.find_at(text, from) else { return };
            if !self.may_reread(tail(text, found.whole.end)) {
                break;
            }
            while values.next_if(|value| value.range.end <= found.whole.start).is_some() {}
            if let Some(value) = values.next_if(|value| value.range.start <= found.whole.start) {
                from = value.range.end;
                continue;
            }
            from = found.whole.end.max(from + 1);
            while let Some(value) = values.next_if(|value| value.range.start < found.secret.end) {
                if value.range.end > found.secret.start {
                    self.set_value(rule, marks, value, level);
                }
            }
        }
        for value in values {
            self.set_value(rule, marks, value, level);
        }
    }

    /// Returns the end of the value.
    fn set_pair_value(&mut self, rule: usize, marks: &mut [u8], value: PairValue, level: u8) -> usize {
        self.set(rule, marks, value.range.clone(), if value.needs_quotes { QUOTED + level } else { SECRET });
        value.range.end
    }

    fn set_value(&mut self, rule: usize, marks: &mut [u8], value: Token, level: u8) {
        match value.kind {
            TokenKind::String | TokenKind::Key => self.set(rule, marks, value.range, SECRET),
            TokenKind::Open | TokenKind::Number | TokenKind::Bool => self.set(rule, marks, value.range, QUOTED + level),
            TokenKind::Null | TokenKind::Close | TokenKind::Invalid => {}
        }
    }

    /// Marks and counts a secret, unless another search has found all of it.
    fn set(&mut self, rule: usize, marks: &mut [u8], range: Range<usize>, mark: u8) {
        let marks = marks.get_mut(range).unwrap_or_default();
        if marks.contains(&KEPT) {
            marks.fill(mark);
            self.count(rule);
        }
    }
}

/// Writes a text that [`Searcher::mark`] has marked, in pieces.
pub(crate) fn render(text: &[u8], marks: &[u8], tagger: Option<Tagger<'_>>, write: &mut dyn FnMut(&[u8])) {
    if marks.len() < text.len() {
        return write_marker(text, tagger, write);
    }
    let mut rest = text;
    for run in marks.chunk_by(|current, next| current == next) {
        let (piece, after) = rest.split_at(run.len());
        rest = after;
        match run.first().copied().unwrap_or(KEPT) {
            KEPT => write(piece),
            SECRET => write_marker(piece, tagger, write),
            quoted => {
                let quote = "\\".repeat((1 << (quoted - QUOTED)) - 1) + "\"";
                write(quote.as_bytes());
                write_marker(piece, tagger, write);
                write(quote.as_bytes());
            }
        }
    }
}

/// Writes what replaces a secret.
pub(crate) fn write_marker(secret: &[u8], tagger: Option<Tagger<'_>>, write: &mut dyn FnMut(&[u8])) {
    match tagger {
        None => write(MARKER.as_bytes()),
        Some(tagger) => {
            let tag = tagger(secret) >> (64 - 4 * TAG_DIGITS);
            write(format!("{TAGGED_MARKER}{tag:0TAG_DIGITS$x}]").as_bytes());
        }
    }
}
