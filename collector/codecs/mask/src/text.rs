//! Searches one text for secrets, and writes it with markers in their place.
//!
//! Each byte of the text gets a mark, so overlapping secrets need no sorting, and a run of equal marks becomes one marker. JSON is
//! searched value by value. Escapes are decoded and the result is searched in turn, which finds JSON inside of JSON.
//!
//! Start at [`Searcher::mark`].

mod free;
mod members;

use crate::credentials::{CredentialKey, is_sure_match};
use crate::escapes::Escapes;
use crate::harmless::ValueContext;
use crate::json::is_json;
use crate::known_values::KnownValues;
use crate::limits::{
    MASK_DEFAULT_DECODED_BYTES, MASK_DEFAULT_REREADS_MAX, MASK_LEVELS_MAX, MASK_MATCHES_MAX, MASK_NESTING_REREADS_MAX,
    MASK_PATH_BYTES_MAX, MASK_REREADS_MAX, MASK_TEXT_BYTES_MAX,
};
use crate::numbers::{DIGITS_MIN, KnownTimes};
use crate::pairs::{key_of_item, key_of_value, next_pair};
use crate::rule::{MaskRule, Pattern};
use crate::slices::{head, tail};
use crate::suspects::has_suspect;
use crate::{MARKER, TAG_DIGITS, TAGGED_MARKER};
use std::ops::Range;

/// The mark of a byte that stays.
pub(crate) const KEPT: u8 = 0;
/// The mark of a secret.
const SECRET: u8 = 1;
/// The mark of a secret whose marker needs quotes. The levels of escapes around it are added.
const QUOTED: u8 = 2;

/// Makes the tag of a secret.
pub(crate) type Tagger<'a> = &'a dyn Fn(&[u8]) -> u64;

/// Applies rules to texts, and counts what each rule finds.
pub(crate) struct Searcher<'a> {
    rules: &'a [&'a MaskRule],
    /// The secrets found, by rule.
    pub(crate) counts: Vec<u64>,
    /// The keys that lead to the current value, joined by dots.
    pub(crate) path: Vec<u8>,
    /// The times that a number in the current record may be close to.
    pub(crate) times: KnownTimes,
    /// Secrets of the current record that are masked in all its texts, and the rule that they count for.
    pub(crate) followed: Option<(usize, KnownValues)>,
    /// The length of the path to a masked map that is searched member by member, because it holds an exception.
    opened_map: Option<usize>,
    /// There is no rule but the default, which matches only in texts with suspects.
    is_default_only: bool,
    has_own_fields: bool,
    /// The sum of `counts`.
    found: u64,
    /// The bytes that repeated searches may still read in the current text.
    reread_bytes: usize,
    /// The bytes that further copies of the current text may take. Only the default is limited, and searches less deeply then.
    decoded_bytes: usize,
    /// The bytes that may still be read to find the ends of objects. `None` without a dotted field.
    nesting_bytes: Option<usize>,
}

/// A key that stands apart from its value: the previous item of a list, or the `name` beside a `value`.
#[derive(Clone, Copy)]
pub(crate) struct NamedKey {
    pub(crate) rule: usize,
    /// Set if only the default has the key. The value then decides.
    pub(crate) credential: Option<CredentialKey>,
}

impl<'a> Searcher<'a> {
    pub(crate) fn new(rules: &'a [&'a MaskRule]) -> Searcher<'a> {
        Searcher {
            rules,
            counts: vec![0; rules.len()],
            path: Vec::new(),
            times: KnownTimes::default(),
            followed: None,
            opened_map: None,
            is_default_only: rules.iter().all(|rule| rule.is_default()),
            has_own_fields: rules.iter().any(|rule| rule.has_own_fields()),
            found: 0,
            reread_bytes: 0,
            decoded_bytes: 0,
            nesting_bytes: rules.iter().any(|rule| rule.has_dotted_field).then_some(0),
        }
    }

    /// Marks the secrets of a text. True when it has any. A text that is too long to search has no marks, and is one secret.
    pub(crate) fn mark(&mut self, text: &[u8], marks: &mut Vec<u8>) -> bool {
        let before = self.found;
        marks.clear();
        let is_suspect = !self.needs_suspects() || has_suspect(text);
        if text.len() > MASK_TEXT_BYTES_MAX {
            if is_suspect {
                self.count(0);
            }
            return self.found > before;
        }
        marks.resize(text.len(), KEPT);
        if is_suspect {
            let rereads = if self.is_default_only { MASK_DEFAULT_REREADS_MAX } else { MASK_REREADS_MAX };
            self.reread_bytes = text.len() * rereads;
            self.decoded_bytes = if self.is_default_only { decoded_bytes_max(text.len()) } else { usize::MAX };
            self.nesting_bytes = self.nesting_bytes.and(Some(text.len() * MASK_NESTING_REREADS_MAX));
            self.search(text, marks, 0);
        }
        self.found > before
    }

    /// Appends a key to the path. Returns the first rule that has it among its fields, or one of the parents that it names, as
    /// `address.street` does.
    pub(crate) fn enter(&mut self, key: &[u8]) -> Option<usize> {
        let may_name_parent =
            memchr::memchr2(b'.', b'[', key).is_some() || (self.has_own_fields && key.contains(&b'_'));
        if may_name_parent || self.is_in_opened_map() {
            self.enter_with(key, MaskRule::has_key_or_parent)
        } else {
            self.enter_with(key, MaskRule::has_key)
        }
    }

    /// Like [`Searcher::enter`], for a word that may be the name of a file, a host or a class, such as `token.go`. Only its end
    /// counts, or a field of the operator's at its start.
    fn enter_word(&mut self, word: &[u8]) -> Option<usize> {
        if self.is_in_opened_map() {
            return self.enter_with(word, MaskRule::has_key_or_parent);
        }
        let by_end = self.enter_with(word, MaskRule::has_key);
        let has_parent = |rule: &&MaskRule| rule.has_own_parent_in(word) && rule.has_key_or_parent(self.path_end());
        self.rules.iter().position(has_parent).or(by_end)
    }

    fn needs_suspects(&self) -> bool {
        self.is_default_only && self.followed.is_none()
    }

    fn is_in_opened_map(&mut self) -> bool {
        self.opened_map = self.opened_map.filter(|path_bytes| *path_bytes <= self.path.len());
        self.opened_map.is_some()
    }

    /// Decides about the map under the key that was entered last. If one of its `keys`, at any depth, may be an exception of the rule,
    /// its members are masked one by one, as those of a flattened map are.
    pub(crate) fn opens_map<'k>(&mut self, rule: usize, mut keys: impl Iterator<Item = &'k [u8]>) -> bool {
        let rule = self.rules.get(rule).filter(|rule| rule.has_excepted_keys());
        let is_opened = rule.is_some_and(|rule| keys.any(|key| rule.may_except(key)));
        if is_opened {
            self.opened_map.get_or_insert(self.path.len());
        }
        is_opened
    }

    /// True for the default rule, which never masks a value without judging it.
    pub(crate) fn is_default(&self, rule: usize) -> bool {
        self.rules.get(rule).is_some_and(|rule| rule.is_default())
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
        if self.path.len() >= MASK_PATH_BYTES_MAX && !self.is_default(rule) {
            return Some(rule);
        }
        self.rules.iter().position(|rule| rule.masks_field(self.path_end(), value, location))
    }

    fn path_end(&self) -> &[u8] {
        tail(&self.path, self.path.len().saturating_sub(MASK_PATH_BYTES_MAX))
    }

    /// Tells whether a rule leaves a match of one of its patterns or numbers, because of its key or its text.
    fn is_excepted(&self, rule: &MaskRule, text: &[u8], secret: &Range<usize>) -> bool {
        rule.excepts_value(text.get(secret.clone()).unwrap_or_default())
            || rule.excepts_key(&self.path)
            || key_of_value(text, secret.start).is_some_and(|key| rule.excepts_key(key))
    }

    /// Like [`Searcher::enter_word`], for the `name` beside a `value`. It leaves the path as it is.
    pub(crate) fn key_of_name(&mut self, name: &[u8]) -> Option<NamedKey> {
        let parent = self.path.len();
        let named = self.enter_word(name).and_then(|rule| {
            let credential = if self.is_default(rule) { Some(CredentialKey::from_path(name)?) } else { None };
            Some(NamedKey { rule, credential })
        });
        self.path.truncate(parent);
        named
    }

    /// The key that an item of a list gives to the next item.
    pub(crate) fn key_of_item(&mut self, item: &[u8]) -> Option<NamedKey> {
        let named = self.key_of_name(key_of_item(item)?)?;
        match named.credential {
            Some(key) if !item.starts_with(b"-") => Some(NamedKey { credential: Some(key.in_list()?), ..named }),
            Some(_) | None => Some(named),
        }
    }

    /// The key that the first item of a tuple gives to the second.
    fn key_of_first_item(&mut self, item: &[u8]) -> Option<NamedKey> {
        let named = self.key_of_name(key_of_item(item)?)?;
        let is_flag = item.starts_with(b"-");
        Some(NamedKey { credential: named.credential.map(|key| if is_flag { key } else { key.in_tuple() }), ..named })
    }

    /// The rule that masks this value of a key that stands apart from it.
    pub(crate) fn rule_of_named(&self, named: NamedKey, value: &[u8]) -> Option<usize> {
        let Some(key) = named.credential else { return Some(named.rule) };
        let is_excepted = self.rules.get(named.rule).is_some_and(|rule| rule.excepts_value(value));
        (!is_excepted && !value.starts_with(b"--") && key.holds(value, ValueContext::Field)).then_some(named.rule)
    }

    /// Tells whether a path ends with a field of a rule, or leads through one that the operator named.
    pub(crate) fn masks_by_name(&self, path: &[u8]) -> bool {
        self.rules.iter().any(|rule| (rule.has_key(path) && !rule.is_default()) || rule.has_own_field(path))
    }

    /// The first rule in which the operator has named a field of this path.
    pub(crate) fn rule_of_own_field(&self, path: &[u8]) -> Option<usize> {
        self.rules.iter().position(|rule| rule.has_own_field(path))
    }

    /// The first rule for which an integer is a secret.
    pub(crate) fn rule_of_integer(&self, integer: u64) -> Option<usize> {
        if (integer.checked_ilog10()? as usize) < DIGITS_MIN - 1 {
            return None;
        }
        let digits = integer.to_string();
        self.rules.iter().position(|rule: &&MaskRule| {
            let mut found =
                rule.numbers.iter().filter_map(|kind| kind.find_at(digits.as_bytes(), 0, &self.path, self.times));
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
        if text.len() > self.decoded_bytes {
            return false;
        }
        let Some(decoded) = escapes.decode(text) else { return false };
        if level >= MASK_LEVELS_MAX {
            if !self.is_default_only {
                self.set(0, marks, 0..text.len(), SECRET);
            }
            return true;
        }
        let before = self.found;
        let mut decoded_marks = vec![KEPT; decoded.len()];
        self.decoded_bytes -= text.len();
        self.search(&decoded, &mut decoded_marks, level + 1);
        self.decoded_bytes += text.len();
        if self.found > before {
            escapes.carry_back(text, &decoded_marks, marks);
        }
        true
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
            if let Some(values) = &rule.known_values {
                self.search_values(number, values, text, marks);
            }
            for kind in &rule.numbers {
                let mut from = 0;
                while let Some(range) = kind.find_at(text, from, &self.path, self.times) {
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
        if let Some((rule, values)) = self.followed.take() {
            if !self.rules.get(rule).is_some_and(|rule| rule.excepts_key(&self.path)) {
                self.search_values(rule, &values, text, marks);
            }
            self.followed = Some((rule, values));
        }
    }

    fn search_values(&mut self, rule: usize, values: &KnownValues, text: &[u8], marks: &mut [u8]) {
        let mut from = 0;
        while let Some(range) = values.find_at(text, from) {
            from = range.end;
            self.set(rule, marks, range, SECRET);
        }
    }

    fn search_pattern(&mut self, rule: usize, pattern: &Pattern, text: &[u8], marks: &mut [u8]) {
        let is_default = self.is_default(rule);
        let mut from = 0;
        for _ in 0..if is_default { usize::MAX } else { MASK_MATCHES_MAX } {
            let Some(found) = pattern.find_at(text, from) else { return };
            from = found.whole.end.max(from + 1);
            if (pattern.confirm)(text.get(found.secret.clone()).unwrap_or_default())
                && (!is_default || is_sure_match(text, found.secret.clone()))
                && !self.rules.get(rule).is_some_and(|rule| self.is_excepted(rule, text, &found.secret))
            {
                self.set(rule, marks, found.secret, SECRET);
            }
            if !is_default && !self.may_reread(tail(text, from)) {
                break;
            }
        }
        self.set(rule, marks, from..text.len(), SECRET);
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

/// What the copies of a text may take at once under the default.
pub(crate) fn decoded_bytes_max(text_bytes: usize) -> usize {
    let all_levels = text_bytes * (usize::from(MASK_LEVELS_MAX) + 1);
    all_levels.min(MASK_DEFAULT_DECODED_BYTES).max(2 * text_bytes)
}

/// The keys in an object, at any depth.
fn keys_in(object: &[u8]) -> impl Iterator<Item = &[u8]> {
    let pairs = std::iter::successors(next_pair(object, 0), |pair| next_pair(object, pair.separator + 1));
    pairs.filter_map(|pair| object.get(pair.key))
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
