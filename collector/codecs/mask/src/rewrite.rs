//! Copies a request field by field, as [`forms`](super::forms) describes it, and masks each text on the way.
//!
//! With [`MaskJob::suspects`], a field that has none is copied without being read.

mod attributes;
mod following;

use crate::copies::last_bytes;
use crate::forms::{Form, Holds, METRIC, NATIVE_HISTOGRAM, RequestForm, SPAN_EVENT};
use crate::harmless::ValueContext;
use crate::rule::MaskRule;
use crate::secrets::report_marked;
use crate::suspects::Suspects;
use crate::text::{Searcher, Tagger, render, write_marker};
use basics::Timestamp;
use codecs::otlp::records::metric_points;
use codecs::otlp::schema::span_event;
use codecs::{Field, Fields, Malformation, MessageWriter};
use following::Following;
use model::Telemetry;
use std::ops::Range;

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
    /// The suspects of this very request, if it has no rule but the [default](MaskRule::is_default).
    pub suspects: Option<&'a Suspects>,
    /// When it was received. A number close to that is a time, and no resident number.
    pub received: Option<Timestamp>,
}

impl<'a> MaskJob<'a> {
    /// A job that searches every text, keeps every record, and writes no tags.
    pub fn new(form: RequestForm, rules: &'a [&'a MaskRule], bytes_max: usize) -> MaskJob<'a> {
        MaskJob { form, rules, left_out: &[], bytes_max, tagger: None, suspects: None, received: None }
    }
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
    let mut message = Vec::with_capacity(job.bytes_max);
    let mut rewriter = Rewriter::new(body, job, Goal::Write, &mut message);
    rewriter.fields(body, job.form.fields())?;
    let counts = rewriter.searcher.counts;
    Ok(MaskedRequest { message, counts })
}

/// Reports the values that [`mask_request`] would mask by key or by pattern, as they would be spelled in other texts: without escapes,
/// and one by one if a secret is a list or a map. A value may be reported several times.
pub fn secrets_in_request(body: &[u8], job: &MaskJob<'_>, report: &mut dyn FnMut(&str)) -> Result<(), MaskError> {
    Rewriter::new(body, job, Goal::Report(report), &mut Vec::new()).fields(body, job.form.fields())
}

/// Tells whether [`mask_request`] would mask anything, or leave out a suspect that it cannot search. It writes nothing.
pub fn has_secrets(body: &[u8], job: &MaskJob<'_>) -> bool {
    Rewriter::new(body, job, Goal::Detect, &mut Vec::new()).fields(body, job.form.fields()).is_err()
}

/// The length of the longest record or resource that has a suspect. No text that a job with these suspects searches is longer.
pub fn longest_suspect_bytes(body: &[u8], form: RequestForm, suspects: &Suspects) -> usize {
    longest_suspect_in(body, body, form.fields(), suspects)
}

fn longest_suspect_in(body: &[u8], message: &[u8], form: Form, suspects: &Suspects) -> usize {
    let mut longest = 0;
    let mut fields = Fields::new(message);
    while let Ok(Some(field)) = fields.next() {
        let Some(content) = field.bytes().ok().filter(|content| suspects.touches(range_in(body, content))) else {
            continue;
        };
        longest = longest.max(match form.iter().find(|(number, _)| *number == field.number) {
            Some((_, Holds::Envelope(form) | Holds::Points(form))) => longest_suspect_in(body, content, form, suspects),
            Some((_, Holds::Metric)) => longest_suspect_in(body, content, METRIC, suspects),
            _ => content.len(),
        });
    }
    longest
}

/// Where a part of the request is.
fn range_in(body: &[u8], part: &[u8]) -> Range<usize> {
    let start = part.as_ptr().addr().saturating_sub(body.as_ptr().addr());
    start..start + part.len()
}

/// What a pass over a request is for.
enum Goal<'r> {
    Write,
    /// To pass on each secret.
    Report(&'r mut dyn FnMut(&str)),
    /// To fail at the first secret. There is no room for a marker, so the error is [`MaskError::TooLong`].
    Detect,
}

struct Rewriter<'a, 'o, 'r> {
    out: MessageWriter<'o>,
    bytes_max: usize,
    searcher: Searcher<'a>,
    tagger: Option<Tagger<'a>>,
    goal: Goal<'r>,
    body: &'a [u8],
    /// `None` while every text is searched.
    suspects: Option<&'a Suspects>,
    following: Following<'a>,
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

type Outcome = Result<(), MaskError>;

impl<'a, 'o, 'r> Rewriter<'a, 'o, 'r> {
    fn new(body: &'a [u8], job: &MaskJob<'a>, goal: Goal<'r>, message: &'o mut Vec<u8>) -> Self {
        let mut searcher = Searcher::new(job.rules);
        searcher.times = [None, job.received.and_then(|time| u64::try_from(time.0 / 1_000_000).ok())];
        let is_metrics = matches!(job.form, RequestForm::RemoteWrite | RequestForm::Otlp(Telemetry::Metrics));
        Rewriter {
            out: MessageWriter::new(message),
            bytes_max: job.bytes_max.saturating_sub(SLACK_BYTES),
            searcher,
            tagger: job.tagger,
            following: Following::new(job.rules, !is_metrics && matches!(goal, Goal::Write)),
            goal,
            body,
            suspects: job.suspects,
            marks: Vec::new(),
            left_out: job.left_out,
            ordinal: 0,
            kept: 0,
            points: None,
            location: if is_metrics { ValueContext::Label } else { ValueContext::Field },
            form: job.form,
            event_name: None,
        }
    }

    fn fields(&mut self, message: &'a [u8], form: Form) -> Outcome {
        let mut fields = Fields::new(message);
        let mut histograms = None;
        let mut named_parents = None;
        while let Some(field) = fields.next()? {
            let Some((_, holds)) = form.iter().find(|(number, _)| *number == field.number) else {
                self.leave_out(field)?;
                continue;
            };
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
                Err(MaskError::Malformed(_)) if self.ordinal == ordinal => {
                    self.leave_out(field)?;
                    self.out.truncate(start);
                }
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
            Holds::Text | Holds::Value | Holds::Event | Holds::Label | Holds::Message(_) if self.is_clean(field) => {
                self.copy(number, field.bytes()?)
            }
            // The records within need no ordinals once the last one to leave out has passed.
            Holds::Envelope(_) | Holds::Metric if self.left_out.is_empty() && self.is_clean(field) => {
                self.kept += 1;
                self.copy(number, field.bytes()?)
            }
            Holds::Number => self.number(field),
            Holds::Numbers => match field.bytes() {
                Ok(packed) => self.copy(number, packed),
                Err(_) => self.number(field),
            },
            Holds::Id(length) if field.bytes()?.len() == length => self.copy(number, field.bytes()?),
            Holds::Text => self.text(number, field.bytes()?),
            Holds::Value => {
                let rule = self.following.body_rule;
                self.nested(field, |this, value| this.value_or_marker(rule, value, 1))
            }
            Holds::Attribute => self.nested(field, |this, attribute| this.attribute(attribute, None, 1)),
            Holds::Event => self.nested(field, Self::event),
            Holds::Label => self.nested(field, Self::label),
            Holds::Message(form) => self.nested(field, |this, message| this.fields(message, form)),
            Holds::Envelope(form) => self.envelope(field, form),
            Holds::Record(_) if self.is_next_left_out() => self.leave_out(field),
            Holds::Record(form) => {
                self.kept += 1;
                if self.is_clean(field) { self.copy(number, field.bytes()?) } else { self.record(field, form) }
            }
            Holds::Metric => match metric_points(field.bytes()?) {
                Ok(points) => {
                    self.points = points;
                    self.envelope(field, METRIC)
                }
                // Validation counts a broken metric as one rejected point.
                Err(_) if self.is_next_left_out() => self.leave_out(field),
                Err(malformed) => Err(malformed.into()),
            },
            Holds::Points(form)
                if self.points.zip(field.bytes().ok()).is_some_and(|(left, right)| std::ptr::eq(left, right)) =>
            {
                self.nested(field, |this, points| this.fields(points, form))
            }
            Holds::Points(_) => self.leave_out(field),
            Holds::Id(_) | Holds::NativeHistogram => Ok(()),
        }
    }

    /// True for a text or a message without a suspect, which needs no search.
    fn is_clean(&self, field: Field<'a>) -> bool {
        let Some((suspects, content)) = self.suspects.zip(field.bytes().ok()) else { return false };
        !suspects.touches(range_in(self.body, content))
    }

    /// Notes a field that is neither searched nor copied. With a suspect in it, the request must not be kept as it came.
    fn leave_out(&self, field: Field<'a>) -> Outcome {
        let may_be_secret = field.bytes().is_ok() && !self.is_clean(field);
        if may_be_secret && matches!(self.goal, Goal::Detect) { Err(MaskError::TooLong) } else { Ok(()) }
    }

    /// Lets `find` pass on the values of a secret that is about to be masked.
    fn report(&mut self, find: impl FnOnce(&mut dyn FnMut(&str)) -> Result<(), Malformation>) -> Outcome {
        match &mut self.goal {
            Goal::Write if self.following.is_collecting => find(&mut |secret| self.following.note(secret))?,
            Goal::Write => {}
            Goal::Report(report) => find(*report)?,
            Goal::Detect => return Err(MaskError::TooLong),
        }
        Ok(())
    }

    fn is_writing(&self) -> bool {
        matches!(self.goal, Goal::Write)
    }

    fn event(&mut self, message: &'a [u8]) -> Outcome {
        if self.form == RequestForm::Zipkin {
            self.event_name = last_bytes(message, span_event::NAME)?;
        }
        let outcome = self.fields(message, SPAN_EVENT);
        self.event_name = None;
        outcome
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
        if self.following.has_resource_rules() && holds_resource(form) {
            self.find_resource_copies(field.bytes()?, form);
        }
        self.nested(field, |this, message| this.fields(message, form))?;
        if self.ordinal > ordinal && self.kept == kept {
            self.out.truncate(start);
        }
        Ok(())
    }

    fn nested(&mut self, field: Field<'a>, write: impl FnOnce(&mut Self, &'a [u8]) -> Outcome) -> Outcome {
        let message = field.bytes()?;
        if !self.is_writing() {
            return write(self, message);
        }
        self.check_space(0)?;
        let open = self.out.begin_about(field.number, message.len());
        write(self, message)?;
        self.out.end_short(open);
        Ok(())
    }

    fn text(&mut self, number: u32, text: &[u8]) -> Outcome {
        if !self.searcher.mark(text, &mut self.marks) {
            return self.copy(number, text);
        }
        let marks = std::mem::take(&mut self.marks);
        self.report(|report| {
            report_marked(text, &marks, report);
            Ok(())
        })?;
        self.marks = marks;
        if !self.is_writing() {
            return Ok(());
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
        match self.goal {
            Goal::Write => self.check_space(0)?,
            Goal::Report(_) => return Ok(()),
            Goal::Detect => return Err(MaskError::TooLong),
        }
        self.searcher.count(rule);
        write_marker(secret, self.tagger, &mut |marker| self.out.bytes(number, marker));
        Ok(())
    }

    fn number(&mut self, field: Field<'a>) -> Outcome {
        if !self.is_writing() {
            return Ok(());
        }
        self.check_space(0)?;
        match (field.varint(), field.fixed64()) {
            (Ok(value), _) => self.out.varint(field.number, value),
            (_, Ok(bits)) => self.out.fixed64(field.number, bits),
            (Err(_), Err(_)) => self.out.fixed32(field.number, field.fixed32()?),
        }
        Ok(())
    }

    fn copy(&mut self, number: u32, bytes: &[u8]) -> Outcome {
        if !self.is_writing() {
            return Ok(());
        }
        self.check_space(bytes.len())?;
        self.out.bytes(number, bytes);
        Ok(())
    }

    fn check_space(&self, bytes: usize) -> Outcome {
        if self.out.len() + bytes > self.bytes_max { Err(MaskError::TooLong) } else { Ok(()) }
    }
}

/// True for the envelope of a resource, and false for that of a scope.
fn holds_resource(form: Form) -> bool {
    form.iter().any(|(_, holds)| matches!(holds, Holds::Envelope(_)))
}
