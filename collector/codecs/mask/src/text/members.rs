//! Searches JSON value by value, so that it stays JSON.

use super::{KEPT, NamedKey, QUOTED, SECRET, Searcher, keys_in};
use crate::escapes::Escapes;
use crate::harmless::ValueContext;
use crate::json::{Token, TokenKind, Tokens};
use crate::limits::MASK_MATCHES_MAX;
use crate::pairs::{holds_name, holds_value, key_of_item};
use crate::rule::Pattern;
use crate::slices::tail;
use crate::suspects::Suspects;

/// An open object or array of JSON.
#[derive(Default)]
struct Parent {
    /// The length of the path that leads to it.
    path_bytes: usize,
    is_array: bool,
    /// The previous item of an array, or the `name` of an object, if a rule has it.
    named: Option<NamedKey>,
    /// The `value` of an object, which may precede its `name`.
    value: Option<Token>,
}

impl Searcher<'_> {
    pub(super) fn search_json(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        let outside = self.path.len();
        let mut parents = Vec::<Parent>::new();
        let mut tokens = Tokens::new(text);
        let mut key = &[][..];
        let suspects = if self.needs_suspects() { Suspects::find(text) } else { None };
        while let Some(token) = tokens.next() {
            let is_suspect = suspects.as_ref().is_none_or(|suspects| suspects.touches(token.range.clone()));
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
                    if is_suspect {
                        self.search_string(content, own_marks, level);
                    }
                    let named = match parents.last().and_then(|parent| parent.named) {
                        Some(named) if holds_value(key) => Some(named),
                        _ => None,
                    };
                    let by_key = self.enter(Escapes::Json.decode(content).as_deref().unwrap_or(content));
                    if by_key.is_none() && named.is_none() {
                        continue;
                    }
                    let mut after_value = tokens.clone();
                    let Some(value) = after_value.value() else { continue };
                    let content = text.get(value.range.clone()).unwrap_or_default();
                    let by_key = by_key.and_then(|rule| self.rule_of_member(rule, value.kind, content));
                    if let Some(rule) = by_key.or_else(|| self.rule_of_named(named?, content)) {
                        tokens = after_value;
                        self.set_value(rule, marks, value, level);
                    }
                }
                // A value that is masked whole needs no search.
                TokenKind::String | TokenKind::Number if !is_suspect || !own_marks.contains(&KEPT) => {}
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

    /// The rule that masks this value of the member that was entered last.
    fn rule_of_member(&mut self, rule: usize, kind: TokenKind, value: &[u8]) -> Option<usize> {
        if kind != TokenKind::Open || self.is_default(rule) {
            return self.rule_of_value(rule, value, ValueContext::Field);
        }
        let is_opened = value.starts_with(b"{") && self.opens_map(rule, keys_in(value));
        (!is_opened).then_some(rule)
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
            if is_scalar
                && let Some(rule) =
                    parent.named.and_then(|named| self.rule_of_named(named, text.get(token.range.clone())?))
            {
                self.set_value(rule, marks, token.clone(), level);
            }
            parent.named = string.and_then(|item| self.key_of_item(item));
        } else if is_scalar && holds_value(key) {
            parent.value = Some(token.clone());
        } else if is_scalar && holds_name(key) {
            parent.named = parent.named.or_else(|| self.key_of_name(string.and_then(key_of_item)?));
            if let Some((named, value)) = parent.named.and_then(|named| Some((named, parent.value.take()?)))
                && let Some(rule) = self.rule_of_named(named, text.get(value.range.clone()).unwrap_or_default())
            {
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

    fn set_value(&mut self, rule: usize, marks: &mut [u8], value: Token, level: u8) {
        match value.kind {
            TokenKind::String | TokenKind::Key => self.set(rule, marks, value.range, SECRET),
            TokenKind::Open | TokenKind::Number | TokenKind::Bool => self.set(rule, marks, value.range, QUOTED + level),
            TokenKind::Null | TokenKind::Close | TokenKind::Invalid => {}
        }
    }
}
