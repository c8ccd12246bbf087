//! Follows the secrets of a record into their [`copies`](crate::copies): its other texts, and its resource.
//!
//! A record is written once. Only if one of its secrets occurs in it twice is it written again, with these secrets known.

use super::{Goal, MaskJob, Outcome, Rewriter};
use crate::copies::{
    ERROR_KEY, MESSAGE_KEY, RESOURCE_COPIES, access_line_pieces, distinct_part, is_access_line, is_from_shipper,
    last_bytes, text_attributes, text_value,
};
use crate::forms::{Form, RequestForm};
use crate::known_values::{KnownValues, Occurrence};
use crate::limits::{MASK_FOLLOWED_MAX, MASK_PATH_BYTES_MAX};
use crate::rule::MaskRule;
use crate::text::NamedKey;
use codecs::otlp::schema::{log_record, resource, resource_records, span};
use codecs::{Field, Fields};
use memchr::memmem;
use model::Telemetry;
use std::collections::BTreeMap;

/// The state of following, for one request.
pub(super) struct Following<'a> {
    /// False for metrics, and for a pass that writes nothing.
    is_on: bool,
    rules: &'a [&'a MaskRule],
    /// The secrets that are found belong to a record that is being written for the first time.
    pub(super) is_collecting: bool,
    /// The record's attributes are pieces of its line, and an operator's pattern may need the rest of the line to match.
    follows_pieces: bool,
    secrets: BTreeMap<Vec<u8>, Occurrence>,
    /// The counts before the current record.
    counts: Vec<u64>,
    /// The first rule that masks the field `message`.
    message_rule: Option<usize>,
    /// That rule, while the body of the current record was that field.
    pub(super) body_rule: Option<usize>,
    has_resource_rules: bool,
    /// The key, the value and the rule of each copy in the current resource.
    resource_copies: Vec<(&'a [u8], &'a [u8], usize)>,
}

impl<'a> Following<'a> {
    pub(super) fn new(rules: &'a [&'a MaskRule], is_on: bool) -> Following<'a> {
        let has_source = |rule: &&MaskRule| RESOURCE_COPIES.iter().any(|copy| copy.has_source_in(rule));
        Following {
            is_on,
            rules,
            is_collecting: false,
            follows_pieces: false,
            secrets: BTreeMap::new(),
            counts: Vec::new(),
            message_rule: rules.iter().position(|rule| rule.has_own_field(MESSAGE_KEY)),
            body_rule: None,
            has_resource_rules: is_on && rules.iter().any(has_source),
            resource_copies: Vec::new(),
        }
    }

    /// True if the operator has named a field that translations copy to a resource.
    pub(super) fn has_resource_rules(&self) -> bool {
        self.has_resource_rules
    }

    /// Remembers a secret of the current record, if it is distinct enough to be followed.
    pub(super) fn note(&mut self, secret: &str) {
        if let Some(part) = distinct_part(secret) {
            self.remember(part.as_bytes());
        }
        if self.follows_pieces {
            for piece in access_line_pieces(secret) {
                self.remember(piece.as_bytes());
            }
        }
    }

    fn remember(&mut self, value: &[u8]) {
        // A long token has a known format or key wherever it stands, and a long text is no word.
        if self.secrets.len() < MASK_FOLLOWED_MAX && value.len() <= 8 * MASK_PATH_BYTES_MAX {
            self.secrets.insert(value.to_vec(), Occurrence::WholeWord);
        }
    }

    /// The rule that masks an attribute because it is a copy.
    pub(super) fn resource_copy(&self, key: &[u8], attribute: &[u8]) -> Option<NamedKey> {
        let mut copies = self.resource_copies.iter();
        let (_, _, rule) = copies.find(|(copy, value, _)| *copy == key && text_value(attribute) == Some(*value))?;
        Some(NamedKey { rule: *rule, credential: None })
    }
}

impl<'a> Rewriter<'a, '_, '_> {
    /// Writes a record, with its secrets masked in all its texts.
    pub(super) fn record(&mut self, field: Field<'a>, form: Form) -> Outcome {
        let record = field.bytes()?;
        let [_, received] = self.searcher.times;
        if self.following.rules.iter().any(|rule| !rule.numbers.is_empty()) {
            self.searcher.times = [self.millis_of(record), received];
        }
        let outcome = if self.following.is_on {
            self.record_with_copies(field, form)
        } else {
            self.nested(field, |this, record| this.fields(record, form))
        };
        self.searcher.times = [None, received];
        outcome
    }

    fn record_with_copies(&mut self, field: Field<'a>, form: Form) -> Outcome {
        let record = field.bytes()?;
        let start = self.out.len();
        self.following.counts.clone_from(&self.searcher.counts);
        let is_message = self.following.message_rule.is_some()
            && !self.has_spans()
            && (self.form == RequestForm::Syslog || is_from_shipper(record, log_record::ATTRIBUTES));
        self.following.body_rule = if is_message { self.following.message_rule } else { None };
        self.following.follows_pieces = self.following.rules.iter().any(|rule| !rule.is_default())
            && !self.has_spans()
            && is_access_line(record, log_record::ATTRIBUTES);
        self.following.is_collecting = true;
        let outcome = self.nested(field, |this, record| this.fields(record, form));
        self.following.is_collecting = false;
        outcome?;

        let mut counts = self.searcher.counts.iter().zip(&self.following.counts);
        let Some(rule) = counts.position(|(after, before)| after > before) else { return Ok(()) };
        self.note_translated_fields(record);
        let mut secrets = std::mem::take(&mut self.following.secrets);
        secrets.retain(|secret, _| memmem::find_iter(record, secret).nth(1).is_some());
        if secrets.is_empty() {
            return Ok(());
        }
        self.out.truncate(start);
        self.searcher.counts.clone_from(&self.following.counts);
        self.searcher.followed = Some((rule, KnownValues::new(secrets)));
        let suspects = self.suspects.take();
        let outcome = self.nested(field, |this, record| this.fields(record, form));
        self.suspects = suspects;
        self.searcher.followed = None;
        outcome
    }

    /// Remembers the masked attributes that a translation has copied from or to another text, however plain they are.
    fn note_translated_fields(&mut self, record: &'a [u8]) {
        if !self.following.rules.iter().any(|rule| rule.has_own_fields()) {
            return;
        }
        let number = if self.has_spans() { span::ATTRIBUTES } else { log_record::ATTRIBUTES };
        let is_access_line = !self.has_spans() && is_access_line(record, number);
        let body = last_bytes(record, log_record::BODY).ok().flatten().unwrap_or_default();
        for (key, value) in text_attributes(record, number) {
            let is_copy = is_access_line || (self.form == RequestForm::Zipkin && key == ERROR_KEY);
            if !is_copy {
                continue;
            }
            let is_from_masked_body = self.following.body_rule.is_some() && memmem::find(body, value).is_some();
            if is_from_masked_body || self.searcher.rule_of_own_field(key).is_some() {
                self.following.remember(value);
            }
        }
    }

    /// Finds the attributes of a resource that are copies of a masked field. `envelope` holds the resource and its records.
    pub(super) fn find_resource_copies(&mut self, envelope: &'a [u8], form: Form) {
        self.following.resource_copies.clear();
        let attributes = last_bytes(envelope, resource_records::RESOURCE).ok().flatten().unwrap_or_default();
        for copy in &RESOURCE_COPIES {
            let mut attributes = text_attributes(attributes, resource::ATTRIBUTES);
            let Some((key, value)) = attributes.find(|(key, _)| *key == copy.key.as_bytes()) else { continue };
            let rule = self.following.rules.iter().position(|rule| {
                (self.form == RequestForm::Syslog && copy.has_syslog_source_in(rule))
                    || (copy.has_source_in(rule) && self.masks_value(rule, envelope, form, value))
            });
            self.following.resource_copies.extend(rule.map(|rule| (key, value, rule)));
        }
    }

    /// Tells whether a rule masks this value anywhere in an envelope.
    fn masks_value(&self, rule: &MaskRule, envelope: &[u8], form: Form, value: &[u8]) -> bool {
        let mut is_masked = false;
        let mut report = |secret: &str| is_masked |= secret.as_bytes() == value;
        let rules = [rule];
        let job = MaskJob::new(self.form, &rules, 0);
        let outcome = Rewriter::new(envelope, &job, Goal::Report(&mut report), &mut Vec::new()).fields(envelope, form);
        // A broken record ends the search, and a later one may have the value.
        is_masked || (outcome.is_err() && memmem::find_iter(envelope, value).nth(1).is_some())
    }

    fn has_spans(&self) -> bool {
        matches!(self.form, RequestForm::Otlp(Telemetry::Spans) | RequestForm::Zipkin)
    }

    /// The time of a log record or a span, in milliseconds.
    fn millis_of(&self, record: &[u8]) -> Option<u64> {
        let numbers: &[u32] = match self.form {
            RequestForm::Otlp(Telemetry::Logs) | RequestForm::Loki | RequestForm::Syslog => {
                &[log_record::TIME_UNIX_NANO, log_record::OBSERVED_TIME_UNIX_NANO]
            }
            RequestForm::Otlp(Telemetry::Spans) | RequestForm::Zipkin => &[span::START_TIME_UNIX_NANO],
            RequestForm::Otlp(Telemetry::Metrics) | RequestForm::RemoteWrite => &[],
        };
        let nanos = |number: &u32| Fields::new(record).next_numbered(*number).ok()??.fixed64().ok();
        numbers.iter().filter_map(nanos).find(|nanos| *nanos > 0).map(|nanos| nanos / 1_000_000)
    }
}
