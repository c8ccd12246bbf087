//! Searches a text that is no JSON for keys: pairs, quoted items of lists, and elements of XML.

use super::{NamedKey, QUOTED, SECRET, Searcher, keys_in};
use crate::credentials::CredentialKey;
use crate::harmless::ValueContext;
use crate::pairs::{Pair, holds_name, holds_value, next_element, next_pair, next_tuple};
use crate::slices::{head, tail};
use crate::values::{HeaderExtent, PairValue, form_part};

/// In free text, the keys of this many objects around a value are part of its path, unless the operator has named a dotted field.
const PARENTS_MAX: usize = 16;
/// The same for the elements of XML, in any case.
const ELEMENTS_MAX: usize = 1_024;

impl Searcher<'_> {
    pub(super) fn search_pairs(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        let mut from = 0;
        // The value of the previous pair, if that is `name=…` and a rule has it.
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
            let by_key = rule.and_then(|rule| self.secret_of_pair(rule, text, &pair));
            let may_be_parent = by_key.is_none() && (objects.len() < PARENTS_MAX || self.nesting_bytes.is_some());
            match may_be_parent.then(|| pair.object_end(text)).flatten() {
                Some(end) if self.may_nest(end.saturating_sub(from)) => objects.push((end, parent)),
                Some(_) => {
                    let rule = self.rules.iter().position(|rule| rule.has_dotted_field);
                    self.set(rule.unwrap_or(0), marks, from..text.len(), SECRET);
                    break;
                }
                None => self.path.truncate(parent),
            }
            let by_name = match named.take() {
                Some(named) if by_key.is_none() && holds_value(key) => self.secret_of_named(named, text, &pair),
                _ => None,
            };
            if let Some((rule, value)) = by_key.or(by_name) {
                from = from.max(self.set_pair_value(rule, marks, value, level));
            } else if holds_name(key) {
                let name = pair.value_as_key(text);
                named = self.key_of_name(text.get(name.clone()).unwrap_or_default());
                if let Some((named, part)) = named.and_then(|named| Some((named, form_part(text, name.end)?))) {
                    from = part.end;
                    if let Some(rule) = self.rule_of_named(named, text.get(part.clone()).unwrap_or_default()) {
                        self.set(rule, marks, part, SECRET);
                    }
                }
            }
        }
        self.path.truncate(outside);
    }

    /// The rule that masks the value of a pair whose key was entered last, and that value.
    fn secret_of_pair(&mut self, rule: usize, text: &[u8], pair: &Pair) -> Option<(usize, PairValue)> {
        let is_word = self.is_default(rule) && !CredentialKey::from_path(self.path_end())?.is_cookie();
        let value = pair.value_within(text, if is_word { HeaderExtent::Word } else { HeaderExtent::Line });
        let content = text.get(value.range.clone())?;
        // A value that is left is read again for each pair within it.
        if !self.may_reread(content) {
            return Some((rule, value));
        }
        if content.starts_with(b"{") && self.opens_map(rule, keys_in(content)) {
            return None;
        }
        let location = ValueContext::Text { text, pair, start: value.range.start };
        Some((self.rule_of_value(rule, content, location)?, value))
    }

    /// Like [`Searcher::secret_of_pair`], for a key that stands apart.
    fn secret_of_named(&mut self, named: NamedKey, text: &[u8], pair: &Pair) -> Option<(usize, PairValue)> {
        let value = pair.value(text);
        let content = text.get(value.range.clone())?;
        let is_judged = named.credential.is_some() && self.may_reread(content);
        Some((if is_judged { self.rule_of_named(named, content)? } else { named.rule }, value))
    }

    /// Pays for finding the end of an object. False when the text has used up its allowance.
    fn may_nest(&mut self, object_bytes: usize) -> bool {
        let Some(left) = &mut self.nesting_bytes else { return true };
        let is_allowed = *left >= object_bytes;
        *left = left.saturating_sub(object_bytes);
        is_allowed
    }

    pub(super) fn search_tuples(&mut self, text: &[u8], marks: &mut [u8], level: u8) {
        let mut from = 0;
        while let Some(pair) = next_tuple(text, from) {
            from = pair.separator + 1;
            let item = text.get(pair.key.clone()).unwrap_or_default();
            let opens_tuple = matches!(head(text, pair.key.start), [.., b'(', _] | [.., b'(', b'b' | b'u', _]);
            let named = if opens_tuple { self.key_of_first_item(item) } else { self.key_of_item(item) };
            if let Some((rule, value)) = named.and_then(|named| self.secret_of_named(named, text, &pair)) {
                from = from.max(self.set_pair_value(rule, marks, value, level));
            }
        }
    }

    pub(super) fn search_elements(&mut self, text: &[u8], marks: &mut [u8]) {
        let mut from = 0;
        let outside = self.path.len();
        // For each open element, the length of the path without its name.
        let mut parents: Vec<usize> = Vec::new();
        while let Some(element) = next_element(text, from) {
            let closed =
                memchr::memmem::find_iter(text.get(from..element.name.start).unwrap_or_default(), b"</").count();
            // Tags that are never closed, such as `<br>`, would fill the list.
            let open = if parents.len() < ELEMENTS_MAX { parents.len().saturating_sub(closed) } else { 0 };
            self.path.truncate(parents.get(open).copied().unwrap_or(self.path.len()));
            parents.truncate(open);
            parents.push(self.path.len());

            from = element.content;
            let name = text.get(element.name).unwrap_or_default();
            let local_name = name.rsplit(|byte| *byte == b':').next().unwrap_or_default();
            let Some(rule) = self.enter_word(local_name) else { continue };
            let rest = tail(text, from);
            if self.is_default(rule) {
                // Only text that a closing tag follows is a value, and not `login <password> <host>` or an element with children.
                let value = head(rest, memchr::memchr(b'<', rest).unwrap_or(0));
                let is_closed = tail(rest, value.len()).strip_prefix(b"</").is_some_and(|tag| tag.starts_with(name));
                if is_closed && let Some(rule) = self.rule_of_value(rule, value, ValueContext::Field) {
                    self.set(rule, marks, from..from + value.len(), SECRET);
                }
                continue;
            }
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

    /// Returns the end of the value.
    fn set_pair_value(&mut self, rule: usize, marks: &mut [u8], value: PairValue, level: u8) -> usize {
        self.set(rule, marks, value.range.clone(), if value.needs_quotes { QUOTED + level } else { SECRET });
        value.range.end
    }
}
