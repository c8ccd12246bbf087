//! Copies a request field by field, as [`forms`](super::forms) describes it, and masks each text on the way.

use crate::forms::{Form, Holds, METRIC, NATIVE_HISTOGRAM, RequestForm, SPAN_EVENT};
use crate::harmless::{ValueContext, has_describing_word};
use crate::limits::{MASK_PATH_BYTES_MAX, MASK_TEXT_BYTES_MAX};
use crate::pairs::{holds_name, holds_value, key_of_item};
use crate::rule::MaskRule;
use crate::secrets::{report_marked, report_text};
use crate::slices::{head, tail};
use crate::text::{Searcher, Tagger, render, write_marker};
use codecs::limits::{ATTRIBUTES_MAX, VALUE_DEPTH_MAX};
use codecs::otlp::records::metric_points;
use codecs::otlp::schema::{any_value, key_value, span_event, value_list};
use codecs::remote_write::schema::label;
use codecs::remote_write::{NAME_LABEL, read_label};
use codecs::{Field, Fields, Malformation, MessageWriter};
use model::Telemetry;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Space beyond the limit for the keys and lengths of open messages, which are written before the limit is checked.
const SLACK_BYTES: usize = 4 * 1024;

/// How a request is rewritten.
pub struct MaskJob<'a> {
    /// What the request is.
    pub form: RequestForm,
    /// The rules. A secret that several find counts for one of them.
    pub rules: &'a [&'a MaskRule],
    /// The ordinals of the records to leave out, ascending: at least those that validation rejected.
    pub left_out: &'a [u32],
    /// The longest output. This much is allocated at once.
    pub bytes_max: usize,
    /// Gives each marker a tag that depends on its secret, so that series that differ only in a secret stay apart.
    pub tagger: Option<Tagger<'a>>,
}

/// A rewritten request.
#[derive(Debug)]
pub struct MaskedRequest {
    /// The request, in protobuf.
    pub message: Vec<u8>,
    /// The secrets that each rule found.
    pub counts: Vec<u64>,
}

/// Why a request was not rewritten.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum MaskError {
    /// The output would be longer than [`MaskJob::bytes_max`].
    #[error("the masked request is too long")]
    TooLong,
    /// The request is broken around its records, which validation refuses too.
    #[error(transparent)]
    Malformed(#[from] Malformation),
}

/// Rewrites a request that validation has accepted. A resource, scope, metric or series that loses all its records is left out too.
pub fn mask_request(body: &[u8], job: &MaskJob<'_>) -> Result<MaskedRequest, MaskError> {
    rewrite(body, job, None)
}

/// Reports the values that [`mask_request`] would mask by key or by pattern, as they would be spelled in other texts: without escapes,
/// and one by one if a secret is a list or a map. A value may be reported several times.
pub fn secrets_in_request(body: &[u8], job: &MaskJob<'_>, report: &mut dyn FnMut(&str)) -> Result<(), MaskError> {
    rewrite(body, job, Some(report)).map(drop)
}

fn rewrite(body: &[u8], job: &MaskJob<'_>, report: Option<&mut dyn FnMut(&str)>) -> Result<MaskedRequest, MaskError> {
    let mut message = Vec::with_capacity(job.bytes_max);
    let mut rewriter = Rewriter {
        out: MessageWriter::new(&mut message),
        bytes_max: job.bytes_max.saturating_sub(SLACK_BYTES),
        searcher: Searcher::new(job.rules),
        tagger: job.tagger,
        report,
        marks: Vec::new(),
        left_out: job.left_out,
        ordinal: 0,
        kept: 0,
        points: None,
        location: match job.form {
            RequestForm::RemoteWrite | RequestForm::Otlp(Telemetry::Metrics) => ValueContext::Label,
            RequestForm::Otlp(Telemetry::Logs | Telemetry::Spans) | RequestForm::Loki | RequestForm::Zipkin => {
                ValueContext::Field
            }
        },
        form: job.form,
        event_name: None,
    };
    rewriter.fields(body, job.form.fields())?;
    let counts = rewriter.searcher.counts;
    Ok(MaskedRequest { message, counts })
}

struct Rewriter<'a, 'o, 'r> {
    out: MessageWriter<'o>,
    bytes_max: usize,
    searcher: Searcher<'a>,
    tagger: Option<Tagger<'a>>,
    report: Option<&'r mut dyn FnMut(&str)>,
    marks: Vec<u8>,
    /// The ordinals that are still to be left out.
    left_out: &'a [u32],
    /// The ordinal of the next record.
    ordinal: u32,
    /// The records written so far.
    kept: u32,
    /// The list of points that counts in the current metric.
    points: Option<&'a [u8]>,
    /// Where the attributes of this request stand.
    location: ValueContext<'static>,
    form: RequestForm,
    /// The outer key of the current annotation of Zipkin's.
    event_name: Option<&'a [u8]>,
}

/// The rules that the attributes `PARENT.name` of one message match, by parent.
type NamedParents<'a> = BTreeMap<&'a [u8], usize>;

type Outcome = Result<(), MaskError>;

impl<'a> Rewriter<'a, '_, '_> {
    fn fields(&mut self, message: &'a [u8], form: Form) -> Outcome {
        let mut fields = Fields::new(message);
        let mut histograms = None;
        let mut named_parents = None;
        while let Some(field) = fields.next()? {
            let Some((_, holds)) = form.iter().find(|(number, _)| *number == field.number) else { continue };
            let start = self.out.len();
            let ordinal = self.ordinal;
            if matches!(holds, Holds::NativeHistogram) {
                histograms = Some(field.number);
            }
            let outcome = if matches!(holds, Holds::Attribute) {
                self.listed_attribute(field, message, &mut named_parents)
            } else {
                self.field(field, *holds)
            };
            match outcome {
                // Validation does not read every field. A broken one cannot be searched, so it is left out.
                Err(MaskError::Malformed(_)) if self.ordinal == ordinal => self.out.truncate(start),
                outcome => outcome?,
            }
        }
        let (Some(number), mut fields) = (histograms, Fields::new(message)) else { return Ok(()) };
        while let Some(field) = fields.next_numbered(number)? {
            self.field(field, Holds::Record(NATIVE_HISTOGRAM))?;
        }
        Ok(())
    }

    fn field(&mut self, field: Field<'a>, holds: Holds) -> Outcome {
        let number = field.number;
        match holds {
            Holds::Number => self.number(field),
            Holds::Numbers => match field.bytes() {
                Ok(packed) => self.copy(number, packed),
                Err(_) => self.number(field),
            },
            Holds::Id(length) if field.bytes()?.len() == length => self.copy(number, field.bytes()?),
            Holds::Text => self.text(number, field.bytes()?),
            Holds::Value => self.nested(field, |this, value| this.value(value, 1)),
            Holds::Attribute => self.nested(field, |this, attribute| this.attribute(attribute, None, 1)),
            Holds::Event => self.nested(field, Self::event),
            Holds::Label => self.nested(field, Self::label),
            Holds::Message(form) => self.nested(field, |this, message| this.fields(message, form)),
            Holds::Envelope(form) => self.envelope(field, form),
            Holds::Record(_) if self.is_next_left_out() => Ok(()),
            Holds::Record(form) => {
                self.kept += 1;
                self.nested(field, |this, record| this.fields(record, form))
            }
            Holds::Metric => match metric_points(field.bytes()?) {
                Ok(points) => {
                    self.points = points;
                    self.envelope(field, METRIC)
                }
                // Validation counts a broken metric as one rejected point.
                Err(_) if self.is_next_left_out() => Ok(()),
                Err(malformed) => Err(malformed.into()),
            },
            Holds::Points(form)
                if self.points.zip(field.bytes().ok()).is_some_and(|(left, right)| std::ptr::eq(left, right)) =>
            {
                self.nested(field, |this, points| this.fields(points, form))
            }
            Holds::Id(_) | Holds::Points(_) | Holds::NativeHistogram => Ok(()),
        }
    }

    /// Masks an attribute of `message`. A flattened `{"name": "password", "value": "a"}` is two of them, in any order.
    fn listed_attribute(
        &mut self,
        field: Field<'a>,
        message: &'a [u8],
        parents: &mut Option<NamedParents<'a>>,
    ) -> Outcome {
        let key = last_bytes(field.bytes()?, key_value::KEY)?.unwrap_or_default();
        let mut named = None;
        if holds_value(key) {
            let parents = parents.get_or_insert_with(|| self.named_parents(message, field.number));
            named = parents.get(parent_key(key)).copied();
        }
        self.nested(field, |this, attribute| this.attribute(attribute, named, 1))
    }

    fn named_parents(&mut self, message: &'a [u8], number: u32) -> NamedParents<'a> {
        let mut parents = NamedParents::new();
        let mut fields = Fields::new(message);
        while let Ok(Some(field)) = fields.next_numbered(number) {
            let attribute = field.bytes().unwrap_or_default();
            if let Some(rule) = name_in(attribute).and_then(|name| self.searcher.rule_of_key(name))
                && let Ok(Some(key)) = last_bytes(attribute, key_value::KEY)
            {
                parents.insert(parent_key(key), rule);
            }
            // No record has more attributes. The limit keeps those of a resource within the scratch memory.
            if parents.len() >= ATTRIBUTES_MAX as usize {
                break;
            }
        }
        parents
    }

    fn event(&mut self, message: &'a [u8]) -> Outcome {
        if self.form == RequestForm::Zipkin {
            self.event_name = last_bytes(message, span_event::NAME)?;
        }
        let outcome = self.fields(message, SPAN_EVENT);
        self.event_name = None;
        outcome
    }

    /// The path that the key of an attribute stands for, where a protocol has spelled it otherwise.
    fn path(&self, key: &'a [u8]) -> Cow<'a, [u8]> {
        match self.event_name {
            // The name is copied for each attribute, so only its end is.
            Some(name) => [tail(name, name.len().saturating_sub(MASK_PATH_BYTES_MAX)), b".", key].concat().into(),
            None if self.form == RequestForm::Loki && key.len() <= MASK_TEXT_BYTES_MAX && key.contains(&b'_') => {
                let dotted: Vec<u8> = key.iter().map(|byte| if *byte == b'_' { b'.' } else { *byte }).collect();
                // `pass_rate` is more likely one name than the child of a password.
                if has_describing_word(&dotted) && !self.searcher.has_own_field(&dotted) {
                    key.into()
                } else {
                    dotted.into()
                }
            }
            None => key.into(),
        }
    }

    /// Counts the next record, and tells whether it is left out.
    fn is_next_left_out(&mut self) -> bool {
        let rest = self.left_out.strip_prefix(&[self.ordinal]);
        self.left_out = rest.unwrap_or(self.left_out);
        self.ordinal += 1;
        rest.is_some()
    }

    fn envelope(&mut self, field: Field<'a>, form: Form) -> Outcome {
        let start = self.out.len();
        let ordinal = self.ordinal;
        let kept = self.kept;
        self.nested(field, |this, message| this.fields(message, form))?;
        if self.ordinal > ordinal && self.kept == kept {
            self.out.truncate(start);
        }
        Ok(())
    }

    fn nested(&mut self, field: Field<'a>, write: impl FnOnce(&mut Self, &'a [u8]) -> Outcome) -> Outcome {
        let message = field.bytes()?;
        self.check_space(0)?;
        let open = self.out.begin_about(field.number, message.len());
        write(self, message)?;
        self.out.end_short(open);
        Ok(())
    }

    /// Of several keys the last one counts, wherever the value is. `named` is the rule that the entry `name` of the same map matches.
    fn attribute(&mut self, message: &'a [u8], named: Option<usize>, depth: u32) -> Outcome {
        let key = last_bytes(message, key_value::KEY)?;
        if let Some(key) = key {
            self.text(key_value::KEY, key)?;
        }
        let path = self.path(key.unwrap_or_default());
        self.under_key(&path, |this, rule| {
            let named = if named.is_some() && key.is_some_and(holds_value) { named } else { None };
            let mut fields = Fields::new(message);
            while let Some(field) = fields.next()? {
                if field.number == key_value::VALUE {
                    this.nested(field, |this, value| {
                        let rule = rule.and_then(|rule| this.rule_of_attribute(rule, value)).or(named);
                        this.value_or_marker(rule, value, depth)
                    })?;
                }
            }
            Ok(())
        })
    }

    /// The rule that masks this value of a key that `rule` has. Only a value that is one string or one boolean may be left.
    fn rule_of_attribute(&self, rule: usize, value: &[u8]) -> Option<usize> {
        let mut fields = Fields::new(value);
        let Ok(Some(field)) = fields.next() else { return Some(rule) };
        if fields.left() != 0 {
            return Some(rule);
        }
        let text = match (field.number, field.bytes(), field.varint()) {
            (any_value::STRING, Ok(text), _) => text,
            (any_value::BOOL, _, Ok(0 | 1)) => b"true",
            _ => return Some(rule),
        };
        self.searcher.rule_of_value(rule, text, self.location)
    }

    fn label(&mut self, message: &'a [u8]) -> Outcome {
        let (name, value) = read_label(message)?;
        if name == NAME_LABEL.as_bytes() {
            self.copy(label::NAME, name)?;
            return self.text(label::VALUE, value);
        }
        self.text(label::NAME, name)?;
        self.under_key(name, |this, rule| {
            match rule.and_then(|rule| this.searcher.rule_of_value(rule, value, ValueContext::Label)) {
                Some(rule) if !value.is_empty() => {
                    if let Some(report) = &mut this.report {
                        report_text(value, report);
                    }
                    this.marker(rule, label::VALUE, value)
                }
                _ => this.text(label::VALUE, value),
            }
        })
    }

    /// Runs `write` with the key on the path, and with the rule that masks its value.
    fn under_key(&mut self, key: &[u8], write: impl FnOnce(&mut Self, Option<usize>) -> Outcome) -> Outcome {
        let parent = self.searcher.path.len();
        let rule = self.searcher.enter(key);
        let outcome = write(self, rule);
        self.searcher.path.truncate(parent);
        outcome
    }

    fn value_or_marker(&mut self, rule: Option<usize>, value: &'a [u8], depth: u32) -> Outcome {
        const EMPTY_STRING: &[u8] = &[10, 0];
        match rule {
            Some(rule) if !value.is_empty() && value != EMPTY_STRING => {
                if let Some(report) = &mut self.report {
                    report_value(value, depth, report)?;
                }
                self.marker(rule, any_value::STRING, value)
            }
            _ => self.value(value, depth),
        }
    }

    fn value(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        if depth > VALUE_DEPTH_MAX {
            return Err(Malformation::ValuesTooDeep.into());
        }
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                any_value::STRING | any_value::BYTES => self.text(field.number, field.bytes()?)?,
                any_value::BOOL => self.number(field)?,
                any_value::INT => self.integer(field, u64::try_from(field.varint()?.cast_signed()).ok())?,
                any_value::DOUBLE => self.integer(field, long_integer(f64::from_bits(field.fixed64()?)))?,
                any_value::ARRAY => self.nested(field, |this, items| this.array(items, depth + 1))?,
                any_value::KVLIST => self.nested(field, |this, entries| this.map(entries, depth + 1))?,
                _ => {}
            }
        }
        Ok(())
    }

    /// The item after `--key` or `key` is the value of that key.
    fn array(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        let mut fields = Fields::new(message);
        let mut rule = None;
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                self.nested(field, |this, item| this.value_or_marker(rule, item, depth))?;
                let item = last_bytes(field.bytes()?, any_value::STRING).ok().flatten();
                rule = item.and_then(key_of_item).and_then(|key| self.searcher.rule_of_key(key));
            }
        }
        Ok(())
    }

    fn map(&mut self, message: &'a [u8], depth: u32) -> Outcome {
        let mut fields = Fields::new(message);
        let mut named = None;
        while let Some(field) = fields.next()? {
            named = named.or_else(|| self.searcher.rule_of_key(name_in(field.bytes().ok()?)?));
        }
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            if field.number == value_list::VALUES {
                self.nested(field, |this, entry| this.attribute(entry, named, depth))?;
            }
        }
        Ok(())
    }

    fn integer(&mut self, field: Field<'a>, integer: Option<u64>) -> Outcome {
        match integer.and_then(|integer| Some((self.searcher.rule_of_integer(integer)?, integer))) {
            Some((rule, integer)) => self.marker(rule, any_value::STRING, &integer.to_le_bytes()),
            None => self.number(field),
        }
    }

    fn text(&mut self, number: u32, text: &[u8]) -> Outcome {
        if !self.searcher.mark(text, &mut self.marks) {
            return self.copy(number, text);
        }
        if let Some(report) = &mut self.report {
            report_marked(text, &self.marks, report);
        }
        let mut length = 0;
        render(text, &self.marks, self.tagger, &mut |piece| length += piece.len());
        self.check_space(length)?;
        let open = self.out.begin_about(number, length);
        render(text, &self.marks, self.tagger, &mut |piece| self.out.raw(piece));
        self.out.end_short(open);
        Ok(())
    }

    fn marker(&mut self, rule: usize, number: u32, secret: &[u8]) -> Outcome {
        self.check_space(0)?;
        self.searcher.count(rule);
        write_marker(secret, self.tagger, &mut |marker| self.out.bytes(number, marker));
        Ok(())
    }

    fn number(&mut self, field: Field<'a>) -> Outcome {
        self.check_space(0)?;
        match (field.varint(), field.fixed64()) {
            (Ok(value), _) => self.out.varint(field.number, value),
            (_, Ok(bits)) => self.out.fixed64(field.number, bits),
            (Err(_), Err(_)) => self.out.fixed32(field.number, field.fixed32()?),
        }
        Ok(())
    }

    fn copy(&mut self, number: u32, bytes: &[u8]) -> Outcome {
        self.check_space(bytes.len())?;
        self.out.bytes(number, bytes);
        Ok(())
    }

    fn check_space(&self, bytes: usize) -> Outcome {
        if self.out.len() + bytes > self.bytes_max { Err(MaskError::TooLong) } else { Ok(()) }
    }
}

/// Reports each text and number in an `AnyValue`.
fn report_value(message: &[u8], depth: u32, report: &mut dyn FnMut(&str)) -> Result<(), Malformation> {
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            any_value::STRING | any_value::BYTES => report_text(field.bytes()?, report),
            any_value::INT => report(&field.varint()?.cast_signed().to_string()),
            any_value::DOUBLE => report(&f64::from_bits(field.fixed64()?).to_string()),
            any_value::ARRAY | any_value::KVLIST if depth < VALUE_DEPTH_MAX => {
                let mut items = Fields::new(field.bytes()?);
                while let Some(item) = items.next_numbered(value_list::VALUES)? {
                    let value = match field.number {
                        any_value::ARRAY => item.bytes()?,
                        _ => last_bytes(item.bytes()?, key_value::VALUE)?.unwrap_or_default(),
                    };
                    report_value(value, depth + 1, report)?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// The last field of a message that has this number.
fn last_bytes(message: &[u8], number: u32) -> Result<Option<&[u8]>, Malformation> {
    let mut fields = Fields::new(message);
    let mut last = None;
    while let Some(field) = fields.next()? {
        if field.number == number {
            last = Some(field.bytes()?);
        }
    }
    Ok(last)
}

/// What precedes the last dot of a flattened key.
fn parent_key(key: &[u8]) -> &[u8] {
    head(key, memchr::memrchr(b'.', key).unwrap_or(0))
}

/// The text of an entry that names the entry `value` of its map.
fn name_in(entry: &[u8]) -> Option<&[u8]> {
    last_bytes(entry, key_value::KEY).ok()?.filter(|key| holds_name(key))?;
    key_of_item(last_bytes(last_bytes(entry, key_value::VALUE).ok()??, any_value::STRING).ok()??)
}

/// The value of a double that is a long whole number. JavaScript has no other numbers.
fn long_integer(double: f64) -> Option<u64> {
    if (1e12..1e16).contains(&double) && double.fract() == 0.0 { format!("{double:.0}").parse().ok() } else { None }
}
