//! The masking of one incident file: presets, chosen fields, and the values that they find, wherever else these occur.
//!
//! The data passes twice. The first pass collects every value that the rules would mask, so this file reads no text itself.

use crate::limits::{
    INCIDENT_FIELDS_MAX, INCIDENT_LONG_NUMBER_DIGITS, INCIDENT_MEMBER_BYTES_MAX, INCIDENT_SECRET_BYTES_MIN,
    INCIDENT_SECRET_WORD_BYTES_MIN, INCIDENT_SECRETS_BYTES_MAX, INCIDENT_SHORT_SECRET_BYTES_MIN, INCIDENT_VALUE_BYTES,
    INCIDENT_VALUES_MAX,
};
use crate::summary::MaskedCount;
use basics::{ErrorClass, Timestamp};
use mask::{
    MARKER, MaskError, MaskJob, MaskRule, Occurrence, Preset, RequestForm, mask_request, mask_text, secrets_in_request,
    secrets_in_text,
};
use serde_json::{Value as Json, json};
use service::ApiError;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};

const PRESETS: [(Preset, &str); 4] = [
    (Preset::Tokens, "tokens"),
    (Preset::Passwords, "passwords"),
    (Preset::CardNumbers, "card_numbers"),
    (Preset::KoreanResidentNumbers, "korean_resident_numbers"),
];
/// The memory of a value besides its bytes.
const VALUE_OVERHEAD_BYTES: usize = 96;
/// These words stand before a secret, or in its place.
const NO_SECRETS: [&str; 8] = ["basic", "bearer", "digest", "token", "secret", "hidden", "masked", "unknown"];

pub(crate) struct Masker {
    rules: Vec<(MaskRule, MaskedCount)>,
    /// Finds the secrets that leave no doubt, which are followed even if they are short.
    sure: Option<MaskRule>,
    /// The key of the tags. It is never written, so a tag cannot be used to check a guess.
    tags: RandomState,
    values: Values,
    is_collecting: bool,
}

/// The values to mask everywhere.
#[derive(Default)]
struct Values {
    texts: BTreeMap<String, Occurrence>,
    /// How many of them are of chosen fields.
    field_count: usize,
    /// The memory of those that the presets have found. They have a limit of their own, so that they crowd out no chosen field.
    secret_bytes: usize,
    has_missed_some: bool,
    has_short_secret: bool,
}

impl Values {
    fn add(&mut self, text: &str) {
        if text.is_empty() || self.texts.contains_key(text) {
            return;
        }
        if INCIDENT_VALUE_BYTES.contains(&text.len()) && self.field_count < INCIDENT_VALUES_MAX {
            let occurrence = if is_short_number(text) { Occurrence::WholeWord } else { Occurrence::Anywhere };
            self.texts.insert(text.to_owned(), occurrence);
            self.field_count += 1;
        } else {
            self.has_missed_some = true;
        }
    }

    /// Adds a secret that a preset has found. Presets also find flags, names and placeholders, which would mask unrelated text.
    fn add_secret(&mut self, secret: &str) {
        if secret.contains(MARKER.trim_end_matches(']')) {
            return;
        }
        let is_word = secret.bytes().all(|byte| byte.is_ascii_alphabetic());
        let is_plain = NO_SECRETS.iter().any(|word| secret.eq_ignore_ascii_case(word));
        if !self.add_long_secret(secret) && !is_plain {
            // Many words of four letters, such as `test`, are in every file.
            self.add_short_secret(secret, INCIDENT_SHORT_SECRET_BYTES_MIN + if is_word { 2 } else { 1 });
        }
        // A header holds its secret after a scheme, or among other cookies.
        for word in secret.split([' ', ';', '=', ',']) {
            let is_alphabetic = word.bytes().all(|byte| byte.is_ascii_alphabetic());
            if !is_alphabetic {
                self.add_long_secret(word);
            }
        }
    }

    /// Adds a secret that leaves no doubt, even if it is short.
    fn add_sure_secret(&mut self, secret: &str) {
        if secret.len() < INCIDENT_SECRET_WORD_BYTES_MIN
            && !NO_SECRETS.iter().any(|word| secret.eq_ignore_ascii_case(word))
        {
            self.add_short_secret(secret, INCIDENT_SHORT_SECRET_BYTES_MIN);
        }
    }

    /// A short secret may be a part of any word, so it counts only as a whole one.
    fn add_short_secret(&mut self, secret: &str, bytes_min: usize) {
        if !secret.contains(char::is_alphanumeric) || self.texts.contains_key(secret) {
            return;
        }
        if secret.len() < bytes_min {
            self.has_short_secret = true;
        } else {
            self.insert_secret(secret, Occurrence::WholeWord);
        }
    }

    /// False if the secret is too short to be masked within other words.
    fn add_long_secret(&mut self, part: &str) -> bool {
        let is_word = part.bytes().all(|byte| byte.is_ascii_alphabetic());
        let bytes_min = if is_word { INCIDENT_SECRET_WORD_BYTES_MIN } else { INCIDENT_SECRET_BYTES_MIN };
        if part.len() < bytes_min || !part.contains(char::is_alphanumeric) {
            return false;
        }
        // A long token is followed in pieces of about equal length.
        let piece_bytes = part.len().div_ceil(part.len().div_ceil(*INCIDENT_VALUE_BYTES.end()));
        let mut rest = part;
        while rest.len() >= INCIDENT_SECRET_BYTES_MIN {
            let (piece, after) = rest.split_at(rest.ceil_char_boundary(piece_bytes));
            rest = after;
            self.insert_secret(piece, Occurrence::Anywhere);
        }
        true
    }

    fn insert_secret(&mut self, secret: &str, occurrence: Occurrence) {
        if let Some(known) = self.texts.get_mut(secret) {
            *known = occurrence.min(*known);
        } else if self.secret_bytes <= INCIDENT_SECRETS_BYTES_MAX {
            self.secret_bytes += secret.len() + VALUE_OVERHEAD_BYTES;
            self.texts.insert(secret.to_owned(), occurrence);
        }
    }
}

impl Masker {
    pub(crate) fn new(fields: &str, keeps_secrets: bool) -> Result<Masker, ApiError> {
        let fields: BTreeSet<&str> = fields.split(',').map(str::trim).filter(|field| !field.is_empty()).collect();
        if fields.len() > INCIDENT_FIELDS_MAX {
            return Err(ApiError::parameter("mask", wording::incident::too_many_masked_fields(INCIDENT_FIELDS_MAX)));
        }
        let is_collecting = !keeps_secrets || !fields.is_empty();
        let sure = if keeps_secrets { None } else { MaskRule::new(&[Preset::Credentials], &[], &[]).ok() };
        let mut masker =
            Masker { rules: Vec::new(), sure, tags: RandomState::new(), values: Values::default(), is_collecting };
        if !keeps_secrets {
            for (preset, name) in PRESETS {
                masker.add("preset", name, MaskRule::new(&[preset], &[], &[]))?;
            }
        }
        for field in fields {
            // As a label of a metric, `user.email` is `user_email`, and `k8s.user.email` ends in `_user_email`.
            let label = field.strip_prefix("body.").unwrap_or(field).replace('.', "_");
            let spellings = [field, &label, &format!("*_{label}")];
            masker.add("field", field, MaskRule::new(&[], &spellings, &[]))?;
        }
        Ok(masker)
    }

    fn add(&mut self, kind: &str, name: &str, rule: Result<MaskRule, impl ToString>) -> Result<(), ApiError> {
        let rule = rule.map_err(|error| ApiError::parameter("mask", error.to_string()))?;
        self.rules.push((rule, MaskedCount { kind: kind.to_owned(), name: name.to_owned(), count: 0 }));
        Ok(())
    }

    fn rules(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<&MaskRule> {
        self.rules.iter().filter(|(_, shown)| is_wanted(&shown.kind)).map(|(rule, _)| rule).collect()
    }

    /// True in the first pass: there are rules, and [`Masker::follow_values`] has not been called.
    pub(crate) fn is_collecting(&self) -> bool {
        self.is_collecting
    }

    pub(crate) fn has_missed_values(&self) -> bool {
        self.values.has_missed_some
    }

    pub(crate) fn has_short_secret(&self) -> bool {
        self.values.has_short_secret
    }

    pub(crate) fn counts(&self) -> Vec<MaskedCount> {
        self.rules.iter().map(|(_, shown)| shown.clone()).collect()
    }

    /// Whether the value of this key is masked whole, on its own or with a map that holds it.
    pub(crate) fn is_secret(&self, key: &str) -> bool {
        masks_key(&self.rules(|kind| kind != "values"), key)
    }

    /// Remembers the secrets and the values of chosen fields in a text.
    pub(crate) fn collect_text(&mut self, text: &str) {
        let mut values = std::mem::take(&mut self.values);
        secrets_in_text(&self.rules(|kind| kind == "field"), text, &mut |value| values.add(value));
        secrets_in_text(&Vec::from_iter(&self.sure), text, &mut |secret| values.add_sure_secret(secret));
        secrets_in_text(&self.rules(|kind| kind == "preset"), text, &mut |secret| values.add_secret(secret));
        self.values = values;
    }

    /// Remembers the secrets and the values of chosen fields in a request.
    pub(crate) fn collect(&mut self, form: RequestForm, request: &[u8], left_out: &[u32]) -> Result<(), MaskError> {
        let mut values = std::mem::take(&mut self.values);
        let search = |rules: Vec<&MaskRule>, report: &mut dyn FnMut(&str)| {
            let job = MaskJob { left_out, ..MaskJob::new(form, &rules, 0) };
            if rules.is_empty() { Ok(()) } else { secrets_in_request(request, &job, report) }
        };
        let outcome = search(self.rules(|kind| kind == "field"), &mut |value| values.add(value))
            .and_then(|()| search(Vec::from_iter(&self.sure), &mut |secret| values.add_sure_secret(secret)))
            .and_then(|()| search(self.rules(|kind| kind == "preset"), &mut |secret| values.add_secret(secret)));
        self.values = values;
        outcome
    }

    /// Masks the remembered values in every text from now on.
    pub(crate) fn follow_values(&mut self) -> Result<(), ApiError> {
        self.is_collecting = false;
        if self.values.texts.is_empty() {
            return Ok(());
        }
        if self.values.secret_bytes > INCIDENT_SECRETS_BYTES_MAX {
            let message = wording::incident::file_has_too_many_secrets();
            return Err(ApiError::new(ErrorClass::Invalid, message));
        }
        let mut spellings = BTreeMap::new();
        for (value, occurrence) in &self.values.texts {
            // A form in a URL writes a space as `+`.
            for spelling in [value.clone(), value.replace('+', " "), value.replace(' ', "+")] {
                spellings.insert(spelling.into_bytes(), *occurrence);
            }
        }
        self.add("values", "", Ok::<_, String>(MaskRule::from_values(spellings)))
    }

    pub(crate) fn text(&self, text: &str) -> String {
        mask_text(&self.rules(|_| true), text)
    }

    /// Masks the address of a page, but not its times.
    pub(crate) fn view(&self, view: &str) -> String {
        let Some((path, query)) = view.split_once('?') else { return self.text(view) };
        format!(
            "{}?{}",
            self.text(path),
            query.split('&').map(|part| self.mask_parameter(part)).collect::<Vec<_>>().join("&")
        )
    }

    /// Masks one query parameter of a view, unless it is a time.
    fn mask_parameter(&self, part: &str) -> String {
        if is_time_parameter(part) { part.to_owned() } else { self.text(&part.replace('+', "%20")) }
    }

    /// Turns the remembered numbers in OTLP's JSON into strings, because patterns only search text.
    pub(crate) fn spell_numbers(&self, otlp: &mut Json) {
        if self.values.texts.is_empty() || self.is_collecting() {
            return;
        }
        let integer = otlp["intValue"].as_str().map(str::to_owned);
        let number = integer.or_else(|| Some(otlp["doubleValue"].as_f64()?.to_string()));
        if let Some(number) = number.filter(|number| !is_short_number(number) && self.values.texts.contains_key(number))
        {
            *otlp = json!({ "stringValue": number });
        } else if let Json::Array(items) = otlp {
            for item in items.iter_mut() {
                self.spell_numbers(item);
            }
        } else if let Json::Object(entries) = otlp {
            for inner in entries.values_mut() {
                self.spell_numbers(inner);
            }
        }
    }

    /// Masks a request. Equal secrets get equal tags, so series stay apart and distinct values can still be counted.
    pub(crate) fn request(
        &mut self,
        form: RequestForm,
        request: &[u8],
        left_out: &[u32],
    ) -> Result<Vec<u8>, MaskError> {
        let tagger = |secret: &[u8]| self.tags.hash_one(as_text(secret));
        let rules = self.rules(|_| true);
        let job = MaskJob { left_out, tagger: Some(&tagger), ..MaskJob::new(form, &rules, INCIDENT_MEMBER_BYTES_MAX) };
        let masked = mask_request(request, &job)?;
        for ((_, shown), count) in self.rules.iter_mut().zip(masked.counts) {
            shown.count += count;
        }
        Ok(masked.message)
    }
}

/// Whether a query parameter is a `start` or `end` with a valid time.
fn is_time_parameter(part: &str) -> bool {
    let time = part.strip_prefix("start=").or_else(|| part.strip_prefix("end="));
    time.is_some_and(|time| Timestamp::parse_rfc3339(&time.replace("%3A", ":").replace("%2B", "+")).is_some())
}

/// The secret of an attribute is an encoded `AnyValue`. Its tag must be that of the same string or integer in a text or label.
fn as_text(secret: &[u8]) -> Cow<'_, [u8]> {
    const STRING_KEY: u8 = 0x0a;
    const INT_KEY: u8 = 0x18;
    let unwrapped = secret.split_first().and_then(|(key, rest)| {
        let (varint, content) = rest.split_at(rest.iter().take(10).position(|byte| *byte < 0x80)? + 1);
        let number = varint.iter().rev().fold(0, |high: u64, byte| high << 7 | u64::from(byte & 0x7f));
        match *key {
            STRING_KEY if number == content.len() as u64 => Some(content.into()),
            INT_KEY if content.is_empty() => Some(number.cast_signed().to_string().into_bytes().into()),
            _ => None,
        }
    });
    unwrapped.unwrap_or(secret.into())
}

fn is_short_number(value: &str) -> bool {
    value.len() < INCIDENT_LONG_NUMBER_DIGITS && value.bytes().all(|byte| byte.is_ascii_digit())
}

fn masks_key(rules: &[&MaskRule], key: &str) -> bool {
    !mask_text(rules, &json!({ key: "probe" }).to_string()).ends_with("\"probe\"}")
}

#[cfg(test)]
mod tests;
