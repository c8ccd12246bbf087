//! A rule: the keys whose values are secret, and the patterns of secrets.

use crate::credentials::CredentialKey;
use crate::harmless::{ValueContext, is_conventional_key, is_file_host_or_class, is_harmless};
use crate::known_values::{KnownValues, Occurrence};
use crate::limits::{MASK_PATH_BYTES_MAX, MASK_REGEX_BYTES_MAX, MASK_REGEX_CACHE_BYTES};
use crate::numbers::NumberKind;
use crate::presets::Preset;
use crate::slices::head;
use regex::bytes::{Regex, RegexBuilder};
use std::collections::BTreeMap;
use std::ops::Range;

/// The name of the group that narrows a match to its secret.
const SECRET_GROUP: &str = "secret";
/// What separates the segments of a path in `a.b`, `a[b]` and `a['b']`.
const BOUNDARY: &str = r#"[.\[\]'"]"#;
/// The indexes of a flattened list. They follow a [`BOUNDARY`].
const INDEXES: &str = r#"[.\[\]'"0-9]*"#;
/// The suffix of a private element of syslog, as in `user@32473.email`.
const ENTERPRISE: &str = "(?:@[0-9]+)?";

/// A compiled rule.
#[derive(Debug, Clone)]
pub struct MaskRule {
    /// Matches the end of a dotted path of keys.
    keys: Option<Regex>,
    /// Matches one of `keys` anywhere in a path. One search with it rules out all parents of most keys.
    keys_anywhere: Option<Regex>,
    /// Those of `keys` that the operator named. Their values are masked however harmless they look.
    own_keys: Option<Regex>,
    /// The operator has named a path, so the objects around a value matter at any depth.
    pub(crate) has_dotted_field: bool,
    /// It is [`Preset::Credentials`] alone, and leaves a value in doubt.
    is_default: bool,
    pub(crate) patterns: Vec<Pattern>,
    pub(crate) known_values: Option<KnownValues>,
    pub(crate) numbers: Vec<NumberKind>,
    excepted_keys: Option<Regex>,
    /// Matches the last key of each of `excepted_keys`.
    excepted_last_keys: Option<Regex>,
    /// Each matches a whole value.
    excepted_values: Vec<Regex>,
}

/// Why a rule cannot be compiled.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MaskRuleError {
    /// A field has no character besides wildcards and separators.
    #[error("{0:?} would match every key, or none")]
    Field(String),
    /// A pattern is not a regular expression.
    #[error("{pattern:?} is not a valid regular expression: {problem}")]
    Syntax {
        /// As written.
        pattern: String,
        /// What is wrong with it.
        problem: String,
    },
    /// A pattern or the list of fields compiles to too much.
    #[error("it compiles to more than {MASK_REGEX_BYTES_MAX} bytes")]
    TooLarge,
    /// A pattern matches where there is no text.
    #[error("{0:?} matches the empty string")]
    MatchesEmpty(String),
}

/// A regular expression for secrets.
#[derive(Debug, Clone)]
pub(crate) struct Pattern {
    regex: Regex,
    has_secret_group: bool,
    /// A further test of a preset's matches.
    pub(crate) confirm: fn(&[u8]) -> bool,
    /// The operator wrote it, so it may expect the punctuation of JSON.
    pub(crate) is_custom: bool,
}

/// One match of a pattern.
pub(crate) struct PatternMatch {
    pub(crate) whole: Range<usize>,
    pub(crate) secret: Range<usize>,
}

impl MaskRule {
    /// Compiles a rule.
    ///
    /// A field matches a key, or its last segments between dots or brackets, in any case. Indexes and a last segment `value` are
    /// ignored. `*` stands for any characters. `-` and `_` stand for each other and for a dot, and between words also
    /// for nothing. A dot also stands for `_`.
    /// The value of a flattened key such as `address.street` is masked like the map `address` that it came from. For
    /// `fields`, that of `address_street` is too.
    /// A pattern masks its group `secret`, or else its whole match.
    pub fn new(presets: &[Preset], fields: &[&str], patterns: &[&str]) -> Result<MaskRule, MaskRuleError> {
        let all_fields: Vec<&str> = presets.iter().flat_map(|preset| preset.fields()).chain(fields).copied().collect();
        let ready = presets.iter().flat_map(|preset| preset.patterns());
        let ready =
            ready.map(|(source, confirm)| Ok(Pattern { confirm: *confirm, is_custom: false, ..pattern(source)? }));
        let is_default = presets == [Preset::Credentials] && fields.is_empty() && patterns.is_empty();
        Ok(MaskRule {
            keys: keys_regex(&all_fields)?,
            keys_anywhere: if is_default { None } else { fields_regex(&all_fields, &format!("(?:{BOUNDARY}|_|$)"))? },
            has_dotted_field: fields.iter().any(|field| field.contains(['.', '['])),
            is_default,
            known_values: None,
            own_keys: keys_regex(fields)?,
            patterns: ready.chain(patterns.iter().map(|source| pattern(source))).collect::<Result<_, _>>()?,
            numbers: presets.iter().filter_map(|preset| preset.numbers()).collect(),
            excepted_keys: None,
            excepted_last_keys: None,
            excepted_values: Vec::new(),
        })
    }

    /// A rule that masks these values wherever they occur.
    pub fn from_values(values: BTreeMap<Vec<u8>, Occurrence>) -> MaskRule {
        let empty = MaskRule::new(&[], &[], &[]).expect("nothing is compiled");
        MaskRule { known_values: Some(KnownValues::new(values)), ..empty }
    }

    /// True for [`Preset::Credentials`] alone. Such a rule matches only at [`Suspects`](crate::Suspects).
    pub fn is_default(&self) -> bool {
        self.is_default
    }

    /// Makes the rule leave the values of these fields, and the secrets that one of these patterns matches as a whole.
    pub fn except(self, fields: &[&str], patterns: &[&str]) -> Result<MaskRule, MaskRuleError> {
        // Compiled as it is first, so that an error shows what the operator wrote.
        let excepted_values = patterns
            .iter()
            .map(|source| compile(source).and_then(|_| compile(&format!("^(?:{source})$"))))
            .collect::<Result<_, _>>()?;
        let excepted_keys = keys_regex(fields)?;
        let last_keys = fields.iter().filter_map(|field| field.rsplit(['.', '[', ']']).find(|key| !key.is_empty()));
        // The last key of `token.*` is any key.
        let last_keys: Vec<String> = last_keys.map(|key| key_regex(key).unwrap_or_default()).collect();
        let excepted_last_keys = compile(&format!("(?i)(?:{})$", last_keys.join("|")))?;
        let excepted_last_keys = (!fields.is_empty()).then_some(excepted_last_keys);
        Ok(MaskRule { excepted_keys, excepted_last_keys, excepted_values, ..self })
    }

    /// Tells whether `path` ends with one of its fields.
    pub(crate) fn has_key(&self, path: &[u8]) -> bool {
        self.is_field(self.keys.as_ref(), path)
    }

    /// Tells whether a word in free text is the child of a field that the operator named, as `secret.data` and `secret_data` are.
    pub(crate) fn has_own_parent_in(&self, word: &[u8]) -> bool {
        let Some(keys) = &self.own_keys else { return false };
        let word = head(word, MASK_PATH_BYTES_MAX);
        let is_parent = |end| keys.find(head(word, end)).is_some_and(|field| field.start() == 0);
        memchr::memchr2_iter(b'.', b'_', word).any(is_parent) && !is_file_host_or_class(word)
    }

    /// Tells whether `path` ends with one of its fields, or leads through one.
    pub(crate) fn has_key_or_parent(&self, path: &[u8]) -> bool {
        if self.is_default {
            return self.has_key(path);
        }
        if !self.keys_anywhere.as_ref().is_some_and(|keys| keys.is_match(path)) {
            return false;
        }
        let has_parent = || self.has_parent(self.keys.as_ref(), b".[", path) || self.has_own_parent(path);
        self.has_key(path) || has_parent() && !is_conventional_key(path)
    }

    /// Tells whether the rule masks this value of the key that `path` ends with.
    pub(crate) fn masks_field(&self, path: &[u8], value: &[u8], location: ValueContext<'_>) -> bool {
        if !self.has_key_or_parent(path) || self.excepts_value(value) {
            return false;
        }
        if self.is_default {
            return CredentialKey::from_path(path).is_some_and(|key| key.holds(value, location));
        }
        self.has_own_field(path) || !is_harmless(path, value, location)
    }

    /// True if the operator has named fields.
    pub(crate) fn has_own_fields(&self) -> bool {
        self.own_keys.is_some()
    }

    /// Tells whether `path` ends with a field that the operator named, or leads through one.
    pub(crate) fn has_own_field(&self, path: &[u8]) -> bool {
        self.is_field(self.own_keys.as_ref(), path) || self.has_own_parent(path)
    }

    /// Tells whether `path` leads through a field that the operator named. Many senders flatten a map with `_`.
    fn has_own_parent(&self, path: &[u8]) -> bool {
        self.has_parent(self.own_keys.as_ref(), b".[_", path)
    }

    fn is_field(&self, keys: Option<&Regex>, path: &[u8]) -> bool {
        keys.is_some_and(|keys| keys.is_match(path)) && !self.excepts_key(path)
    }

    fn has_parent(&self, keys: Option<&Regex>, separators: &[u8], path: &[u8]) -> bool {
        if keys.is_none() || self.excepts_key(path) {
            return false;
        }
        let mut ends = path.iter().enumerate().filter(|(_, byte)| separators.contains(byte)).map(|(end, _)| end);
        // Only the end of each parent is read, so that a long path takes linear time.
        let parent = |end: usize| path.get(end.saturating_sub(MASK_PATH_BYTES_MAX)..end).unwrap_or_default();
        ends.any(|end| self.is_field(keys, parent(end)))
    }

    /// Tells whether a key in a map may be one of its exceptions.
    pub(crate) fn may_except(&self, key: &[u8]) -> bool {
        self.excepted_last_keys.as_ref().is_some_and(|keys| keys.is_match(key))
    }

    pub(crate) fn has_excepted_keys(&self) -> bool {
        self.excepted_keys.is_some()
    }

    pub(crate) fn excepts_key(&self, path: &[u8]) -> bool {
        self.excepted_keys.as_ref().is_some_and(|keys| keys.is_match(path))
    }

    pub(crate) fn excepts_value(&self, value: &[u8]) -> bool {
        self.excepted_values.iter().any(|pattern| pattern.is_match(value))
    }
}

impl Pattern {
    /// The first match from `start` on.
    pub(crate) fn find_at(&self, text: &[u8], start: usize) -> Option<PatternMatch> {
        if start >= text.len() {
            return None;
        }
        let whole = self.regex.find_at(text, start)?.range();
        let groups = if self.has_secret_group { self.regex.captures_at(text, whole.start) } else { None };
        let secret = groups.and_then(|groups| groups.name(SECRET_GROUP)).map_or(whole.clone(), |group| group.range());
        Some(PatternMatch { whole, secret })
    }
}

fn pattern(source: &str) -> Result<Pattern, MaskRuleError> {
    let regex = compile(source)?;
    if regex.is_match(b"") {
        return Err(MaskRuleError::MatchesEmpty(source.to_owned()));
    }
    let has_secret_group = regex.capture_names().any(|name| name == Some(SECRET_GROUP));
    Ok(Pattern { regex, has_secret_group, confirm: |_| true, is_custom: true })
}

fn compile(source: &str) -> Result<Regex, MaskRuleError> {
    let built =
        RegexBuilder::new(source).size_limit(MASK_REGEX_BYTES_MAX).dfa_size_limit(MASK_REGEX_CACHE_BYTES).build();
    built.map_err(|error| match error {
        regex::Error::Syntax(text) => {
            // The lines before the last repeat the pattern and point at the place.
            let problem = text.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned();
            MaskRuleError::Syntax { pattern: source.to_owned(), problem }
        }
        _ => MaskRuleError::TooLarge,
    })
}

/// Matches the end of a path with one of the fields; `None` without fields.
fn keys_regex(fields: &[&str]) -> Result<Option<Regex>, MaskRuleError> {
    fields_regex(fields, &format!("(?:{BOUNDARY}{INDEXES}(?:values?{INDEXES})?)?$"))
}

/// Matches one of the fields where `end` follows it; `None` without fields.
fn fields_regex(fields: &[&str], end: &str) -> Result<Option<Regex>, MaskRuleError> {
    let fields = fields.iter().map(|field| key_regex(field)).collect::<Result<Vec<_>, _>>()?.join("|");
    let keys = format!("(?i)(?:^|{BOUNDARY})(?:{fields})(?:_[0-9]+)?{ENTERPRISE}{end}");
    (!fields.is_empty()).then(|| compile(&keys)).transpose()
}

fn key_regex(field: &str) -> Result<String, MaskRuleError> {
    // A search names the fields of a JSON body `body.key`, but their paths begin at the key.
    let name = field.strip_prefix("body.").unwrap_or(field);
    if name.chars().all(|character| matches!(character, '*' | '-' | '_' | '.' | ' ')) {
        return Err(MaskRuleError::Field(field.to_owned()));
    }
    let mut regex = String::new();
    for (at, character) in name.char_indices() {
        let (before, rest) = name.split_at(at);
        let is_between_words = before.ends_with(char::is_alphanumeric)
            && rest.get(1..).is_some_and(|after| after.starts_with(char::is_alphanumeric));
        match character {
            '*' => regex.push_str("(?s-u:.)*"),
            '.' => regex.extend(["(?:_|", ENTERPRISE, BOUNDARY, "(?:", INDEXES, BOUNDARY, ")?)"]),
            '-' | '_' if is_between_words => regex.push_str("[-_.]?"),
            '-' | '_' => regex.push_str("[-_.]"),
            _ => regex.push_str(&regex::escape(character.encode_utf8(&mut [0; 4]))),
        }
    }
    Ok(regex)
}
