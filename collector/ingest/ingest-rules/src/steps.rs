//! Runs the steps of a rule on one record.

use crate::apply::Context;
use crate::limits::{SERVICE_BYTES_MAX, TIME_AHEAD_MAX};
use crate::pattern::{Groups, Pattern};
use crate::record::EditedRecord;
use crate::rule::{ORIGINAL_KEY, Source, Step, Syntax, Target};
use crate::secrets::{TooManySecrets, TouchedSecrets};
use basics::Timestamp;
use codecs::limits::RECORD_BYTES_MAX;
use codecs::otlp::edit::{Changes, FieldValue, Verdict};
use filter::{QueryGuard, Stop, parse_json, parse_logfmt};
use log_parser::layout::TimeGuesser;
use log_parser::level;
use log_parser::time_format::TimeFormat;
use mask::MaskRule;
use model::{Field, LineSyntax, Value, Zone};
use std::borrow::Cow;
use std::ops::Range;
use wording::Wording;

/// Zones are a multiple of a quarter of an hour from UTC, and at most 14 hours.
const ZONE_STEP_NANOS: u64 = 900 * 1_000_000_000;
const ZONE_STEPS_MAX: u64 = 14 * 4;

/// Why a step failed. No variant quotes the record, whose secrets are not masked yet.
#[derive(Debug)]
pub(crate) enum StepError<'a> {
    Missing(&'a Field),
    NoMatch(&'a Field),
    NotJson(&'a Field),
    NotLogfmt(&'a Field),
    OtherFormat(&'a TimeFormat),
    UnknownFormat,
    Future,
    Expired,
    NoNumber(&'a str),
    Level,
    Id,
    TooLarge,
    Secrets,
    Stopped(Stop),
}

impl StepError<'_> {
    pub(crate) fn wording(&self) -> Wording {
        match self {
            StepError::Missing(field) => wording::step::missing_field(field.column_name()),
            StepError::NoMatch(field) => wording::step::no_match(field.column_name()),
            StepError::NotJson(field) => wording::step::not_json(field.column_name()),
            StepError::NotLogfmt(field) => wording::step::not_logfmt(field.column_name()),
            StepError::OtherFormat(format) => wording::step::other_time_format(format),
            StepError::UnknownFormat => wording::step::unknown_time_format(),
            StepError::Future => wording::step::future_time(),
            StepError::Expired => wording::step::expired_time(),
            StepError::NoNumber(field) => wording::step::not_a_number(field),
            StepError::Level => wording::step::unknown_level(),
            StepError::Id => wording::step::invalid_id(),
            StepError::TooLarge => wording::step::record_too_large(),
            StepError::Secrets => wording::step::too_many_secrets(),
            StepError::Stopped(_) => wording::step::stopped(),
        }
    }
}

/// What the steps for all records of a request share.
pub(crate) struct StepRunner<'g> {
    received: Timestamp,
    oldest: Timestamp,
    guard: &'g QueryGuard,
    masks: &'g [&'g MaskRule],
    groups: Groups,
    guesser: TimeGuesser,
}

type StepResult<'a, T = ()> = Result<T, StepError<'a>>;

impl<'g> StepRunner<'g> {
    pub(crate) fn new(context: &Context<'g>) -> StepRunner<'g> {
        let Context { received, oldest, guard, masks, .. } = *context;
        StepRunner { received, oldest, guard, masks, groups: Groups::new(), guesser: TimeGuesser::default() }
    }

    /// Runs all steps, or leaves the record as it was.
    pub(crate) fn run<'a>(&mut self, steps: &'a [Step], record: &mut EditedRecord<'_, 'a>) -> StepResult<'a, Verdict> {
        let before = record.changes.clone();
        let outcome = self.run_steps(steps, record, &before);
        outcome.inspect_err(|_| *record.changes = before)
    }

    /// `before` has the changes of earlier rules.
    fn run_steps<'a>(
        &mut self,
        steps: &'a [Step],
        record: &mut EditedRecord<'_, 'a>,
        before: &Changes<'a>,
    ) -> StepResult<'a, Verdict> {
        let mut secrets = TouchedSecrets::new(self.masks);
        for step in steps {
            match step {
                Step::Parse { syntax, from } => {
                    let value = record.value(from).ok_or(StepError::Missing(from))?;
                    secrets.note_read(from, &value, record);
                    self.parse(syntax, from, value, record)?;
                }
                Step::Assign { source, target } => {
                    let Some(value) = take(source, record, before)? else { continue };
                    if let Source::Required(field) | Source::Optional(field) | Source::Renamed(field) = source {
                        secrets.note_read(field, &value, record);
                    }
                    self.assign(value, target, record)?;
                }
                Step::Number(key) => make_number(key, record)?,
                Step::Remove(key) => record.remove(key),
                Step::Keep(sampler) if sampler.sample(record) == Verdict::Keep => {}
                Step::Keep(_) | Step::Drop => return Ok(Verdict::Omit),
            }
            // Each further step could copy the fields again.
            if step.copies_text() {
                check_size(record)?;
            }
        }
        secrets.mask_copies(record).map_err(|TooManySecrets| StepError::Secrets)?;
        check_size(record).map(|()| Verdict::Keep)
    }

    fn parse<'a>(
        &mut self,
        syntax: &'a Syntax,
        from: &'a Field,
        value: FieldValue<'a>,
        record: &mut EditedRecord<'_, 'a>,
    ) -> StepResult<'a> {
        let fields = match (syntax, value) {
            (Syntax::Regex(pattern), value) => {
                let text = value.into_text();
                if !self.find_groups(pattern, &text).map_err(StepError::Stopped)? {
                    return Err(StepError::NoMatch(from));
                }
                return self.set_groups(pattern, &text, record);
            }
            (Syntax::Json, FieldValue::Text(text)) => {
                parse_json(Value::Str(text.into())).ok_or(StepError::NotJson(from))
            }
            (Syntax::Json, FieldValue::Other(value)) => parse_json(value).ok_or(StepError::NotJson(from)),
            (Syntax::Logfmt, value) => parse_logfmt(&value.into_text()).ok_or(StepError::NotLogfmt(from)),
        };
        for (name, value) in fields? {
            record.changes.attributes.set(Cow::Owned(name), Some(value.into()));
        }
        Ok(())
    }

    /// A pattern is written for a line, so it also counts if it matches only the first line of a record with a stack trace.
    fn find_groups(&mut self, pattern: &Pattern, text: &str) -> Result<bool, Stop> {
        if pattern.find(text, &mut self.groups, self.guard)? {
            return Ok(true);
        }
        let first_line = text.lines().next().unwrap_or("");
        Ok(first_line.len() < text.len() && pattern.find(first_line, &mut self.groups, self.guard)?)
    }

    /// Makes an attribute of each named group of the last match.
    fn set_groups<'a>(
        &self,
        pattern: &'a Pattern,
        text: &Cow<'a, str>,
        record: &mut EditedRecord<'_, 'a>,
    ) -> StepResult<'a> {
        let mut bytes = 0;
        for (number, name) in &pattern.named {
            let Some(Some(range)) = self.groups.get(*number) else { continue };
            // Nested groups copy the same text many times.
            bytes += range.len() as u64;
            if bytes > RECORD_BYTES_MAX {
                return Err(StepError::TooLarge);
            }
            record.changes.attributes.set(Cow::Borrowed(name), Some(FieldValue::Text(slice(text, range.clone()))));
        }
        Ok(())
    }

    fn assign<'a>(
        &mut self,
        value: FieldValue<'a>,
        target: &'a Target,
        record: &mut EditedRecord<'_, 'a>,
    ) -> StepResult<'a> {
        match target {
            Target::Attribute(key) => record.changes.attributes.set(Cow::Borrowed(key), Some(value)),
            Target::Resource(key) => match value.into_text() {
                text if text.len() > SERVICE_BYTES_MAX => return Err(StepError::TooLarge),
                text if text.is_empty() => {}
                text => record.changes.resource.set(Cow::Borrowed(key), Some(FieldValue::Text(text))),
            },
            Target::Time { format, zone } => {
                record.changes.time =
                    Some(self.time(value.into_text().trim(), format.as_ref(), *zone, record.time())?);
            }
            Target::Level(names) => {
                let text = value.into_text();
                let mapped = names.iter().find(|(name, _)| **name == *text.trim()).map(|(_, severity)| *severity);
                record.changes.severity =
                    Some(mapped.or_else(|| level::from_field(text.trim())).ok_or(StepError::Level)?);
            }
            Target::TraceId => {
                record.changes.trace_id = id(&value.into_text(), log_parser::trace_id)?.or(record.changes.trace_id)
            }
            Target::SpanId => {
                record.changes.span_id = id(&value.into_text(), log_parser::span_id)?.or(record.changes.span_id)
            }
            Target::Message => replace_body(value.into_text(), record),
        }
        Ok(())
    }

    /// Reads a time. `sent` is the one that the record has so far, and completes a time without a year or a date.
    fn time<'a>(
        &mut self,
        text: &str,
        format: Option<&'a TimeFormat>,
        zone: Option<Zone>,
        sent: Timestamp,
    ) -> StepResult<'a, Timestamp> {
        let shown = match format {
            Some(format) => match format.read(text, sent) {
                Some((shown, "")) => shown,
                Some(_) | None => return Err(StepError::OtherFormat(format)),
            },
            None => self.guesser.read(text, sent).ok_or(StepError::UnknownFormat)?,
        };
        let time = shown.moment(zone.unwrap_or(Zone::Utc), sent);
        // The sender has read this very time, and knows its zone.
        let distance = time.0.abs_diff(sent.0);
        let is_other_zone = distance.is_multiple_of(ZONE_STEP_NANOS)
            && (!shown.has_date || distance <= ZONE_STEPS_MAX * ZONE_STEP_NANOS);
        if zone.or(shown.zone).is_none() && is_other_zone {
            return Ok(sent);
        }
        if time > self.received.saturating_add(TIME_AHEAD_MAX) {
            return Err(StepError::Future);
        }
        if time < self.oldest || time.0 <= 0 { Err(StepError::Expired) } else { Ok(time) }
    }
}

fn check_size(record: &EditedRecord<'_, '_>) -> StepResult<'static> {
    if record.changes.fit(record.sent) { Ok(()) } else { Err(StepError::TooLarge) }
}

/// The value of a source, which is used up as [`Source`] says.
fn take<'a>(
    source: &'a Source,
    record: &mut EditedRecord<'_, 'a>,
    before: &Changes<'a>,
) -> StepResult<'a, Option<FieldValue<'a>>> {
    let field = match source {
        Source::Constant(Value::Str(text)) => return Ok(Some(FieldValue::Text(Cow::Borrowed(text)))),
        Source::Constant(value) => return Ok(Some(FieldValue::Other(value.clone()))),
        Source::Required(field) | Source::Optional(field) | Source::Renamed(field) => field,
    };
    let Some(value) = record.value(field) else {
        return if let Source::Required(_) = source { Err(StepError::Missing(field)) } else { Ok(None) };
    };
    match (source, field) {
        (Source::Renamed(_), Field::Attribute(key)) => record.remove(key),
        (_, Field::Attribute(key)) if matches!(record.changes.attributes.get(key), Some(Some(_))) => {
            match before.attributes.get(key) {
                Some(earlier) => record.changes.attributes.set(Cow::Borrowed(key), earlier.clone()),
                None => record.changes.attributes.undo(key),
            }
        }
        _ => {}
    }
    Ok(Some(value))
}

/// Turns an attribute such as `1,500,000` or `0042` into a number. Loggers write nothing or a dash where they have none.
fn make_number<'a>(key: &'a str, record: &mut EditedRecord<'_, 'a>) -> StepResult<'a> {
    let Some(FieldValue::Text(text)) = record.attribute(key) else { return Ok(()) };
    let text = text.trim();
    let number =
        if matches!(text, "" | "-") { None } else { Some(parse_number(text).ok_or(StepError::NoNumber(key))?) };
    record.changes.attributes.set(Cow::Borrowed(key), number.map(FieldValue::Other));
    Ok(())
}

fn parse_number(text: &str) -> Option<Value> {
    // In `1,5` the comma is a decimal mark, and removing it would give another number.
    let (whole, _) = text.split_once('.').unwrap_or((text, ""));
    let first_group = whole.split_once(',').map(|(first, _)| first.trim_start_matches(['-', '+']));
    // Nor do `0,125` and `1234,567` have separators of thousands.
    if first_group.is_some_and(|digits| digits.starts_with('0') || !(1..=3).contains(&digits.len())) {
        return None;
    }
    if whole.split(',').skip(1).any(|group| group.len() != 3) || text[whole.len()..].contains(',') {
        return None;
    }
    let digits = text.replace(',', "");
    if let Ok(integer) = digits.parse() {
        return Some(Value::Int(integer));
    }
    let double: f64 = digits.parse().ok()?;
    double.is_finite().then_some(Value::Double(double))
}

/// Reads an id, also in the form of a UUID. Loggers write nothing, a dash or zeros outside a trace.
fn id<T>(text: &str, read: fn(&str) -> Option<T>) -> StepResult<'static, Option<T>> {
    if text.bytes().all(|byte| matches!(byte, b'0' | b'-' | b' ')) || matches!(text, "null" | "N/A") {
        return Ok(None);
    }
    read(text).or_else(|| read(&text.trim().replace('-', ""))).map(Some).ok_or(StepError::Id)
}

/// Makes a text the body. The line becomes an attribute, and what the collector would have read from it is written out.
fn replace_body<'a>(mut message: Cow<'a, str>, record: &mut EditedRecord<'_, 'a>) {
    let line = record.body().map(FieldValue::into_text).unwrap_or_default();
    if message == line {
        return;
    }
    // The further lines of a record, such as its stack trace, stay with a message from its first line.
    if let Some((first, further)) = line.split_once('\n')
        && !further.is_empty()
        && first.contains(&*message)
    {
        message = Cow::Owned(format!("{message}\n{further}"));
    }
    record.changes.time = Some(record.time());
    if record.severity() != 0 && !record.sent.has_level() {
        record.changes.severity = Some(record.severity());
    }
    record.changes.trace_id = record.trace_id();
    record.changes.span_id =
        record.changes.span_id.or_else(|| record.columns.span_id(record.row).map(|id| *id.bytes()));
    if LineSyntax::new(line.as_bytes()) != LineSyntax::Plain {
        keep_derived_attributes(&line, record);
    }
    if record.changes.body.is_none() && record.attribute(ORIGINAL_KEY).is_none() {
        record.changes.attributes.set(Cow::Borrowed(ORIGINAL_KEY), Some(FieldValue::Text(line)));
    }
    record.changes.body = Some(message);
}

/// A structured line may name its exception, its service and its pod.
fn keep_derived_attributes(line: &str, record: &mut EditedRecord<'_, '_>) {
    let stored = record.columns.record(record.row);
    for (key, value) in stored.attributes {
        if key.starts_with("exception.") && record.changes.attributes.get(&key).is_none() {
            record.changes.attributes.set(Cow::Owned(key.into()), Some(value.into()));
        }
    }
    if !log_parser::may_name_resource(line) {
        return;
    }
    for (key, value) in &stored.stream.resource {
        if log_parser::is_resource_key_of_lines(key) && record.changes.resource.get(key).is_none() {
            record.changes.resource.set(Cow::Owned(key.to_string()), Some(value.clone().into()));
        }
    }
}

fn slice<'a>(text: &Cow<'a, str>, range: Range<usize>) -> Cow<'a, str> {
    match text {
        Cow::Borrowed(text) => Cow::Borrowed(&text[range]),
        Cow::Owned(text) => Cow::Owned(text[range].to_owned()),
    }
}
