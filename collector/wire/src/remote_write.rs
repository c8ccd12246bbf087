//! Remote write 1.0, by which Prometheus and its agents send series: labels as text, then samples.
//!
//! Always true:
//! - a sample is treated like a record: it is counted, validated on its own, and has an ordinal in the order of the
//!   request; within a series its samples come first, then its native histograms;
//! - a series whose labels break a rule loses its own samples and no other's;
//! - [`read`] returns everything that [`survey`] accepts.
//!
//! Exemplars and metadata (help, type) are skipped.
//!
//! Start at [`survey`].

mod metadata;

pub use metadata::{MetricType, WrittenMetadata};

use crate::WireError;
use crate::limits::{HEAD_BYTES_MAX, RECORDS_MAX};
use crate::otlp::records::{RecordLimits, RejectReason, Rejection, Survey};
use crate::protobuf::{Field, Fields, Malformed};
use basics::Timestamp;

pub(crate) mod write_request {
    pub(crate) const TIMESERIES: u32 = 1;
    pub(crate) const METADATA: u32 = 3;
}
pub(crate) mod time_series {
    pub(crate) const LABELS: u32 = 1;
    pub(crate) const SAMPLES: u32 = 2;
    pub(crate) const EXEMPLARS: u32 = 3;
    pub(crate) const HISTOGRAMS: u32 = 4;
}
pub(crate) mod label {
    pub(crate) const NAME: u32 = 1;
    pub(crate) const VALUE: u32 = 2;
}
pub(crate) mod sample {
    pub(crate) const VALUE: u32 = 1;
    pub(crate) const TIMESTAMP: u32 = 2;
}

/// The label that names the metric.
pub(crate) const NAME_LABEL: &str = "__name__";
/// What a sample takes until it is in a part.
const SAMPLE_CHARGE_BYTES: u64 = 24;
const NANOS_PER_MILLI: i64 = 1_000_000;

/// A series, borrowed from its request.
#[derive(Debug)]
pub struct WrittenSeries<'a> {
    /// All labels as they were sent: equal bytes are equal labels. `None` when other fields come between them.
    pub key: Option<&'a [u8]>,
    message: &'a [u8],
}

impl<'a> WrittenSeries<'a> {
    /// Names and values in the order sent. No name comes twice.
    pub fn labels(&self) -> Vec<(&'a str, &'a str)> {
        let mut labels = Vec::new();
        let mut fields = Fields::new(self.message);
        // A program with other rules may have accepted it; then its labels are read as far as possible.
        while let Ok(Some(field)) = fields.next() {
            if field.number == time_series::LABELS {
                let Ok((name, value)) = field.bytes().and_then(read_label) else { break };
                let text = |bytes| simdutf8::basic::from_utf8(bytes);
                let (Ok(name), Ok(value)) = (text(name), text(value)) else { break };
                labels.push((name, value));
            }
        }
        labels
    }
}

/// A sample of a series.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct WrittenSample {
    /// Milliseconds since 1970.
    pub time_ms: i64,
    /// Bit for bit as sent, since one NaN marks the end of a series.
    pub value: f64,
}

/// Validates a request, counts its samples and estimates their memory.
pub fn survey(body: &[u8], limits: &RecordLimits) -> Result<Survey, WireError> {
    let mut survey = Survey::default();
    let (mut labels, mut samples) = (Vec::new(), Vec::new());
    let records_max = limits.records_max.min(RECORDS_MAX);
    each_series(body, |message| {
        labels.clear();
        samples.clear();
        let mut is_readable = true;
        let walked = walk(message, |part| match part {
            SeriesField::Label(field) => match field.bytes().and_then(read_label) {
                Ok(label) => labels.push(label),
                Err(_) => is_readable = false,
            },
            SeriesField::Sample(field) => {
                let time = read_sample(field).map(|sample| fault_of_time(sample.time_ms, limits));
                samples.push(time.unwrap_or(Some(RejectReason::Unreadable)));
            }
        })?;
        let fault = match is_readable && is_text(walked.key, &labels) {
            true => fault_of(message, &labels, limits),
            false => Some(RejectReason::Unreadable),
        };
        let judged = samples.iter().map(|of_time| fault.or(*of_time));
        for reason in judged.chain((0..walked.histograms).map(|_| Some(RejectReason::NativeHistogram))) {
            let ordinal = survey.received;
            if ordinal >= records_max {
                return Err(WireError::TooManyRecords { limit: records_max });
            }
            survey.received += 1;
            survey.rejected.extend(reason.map(|reason| Rejection { ordinal, reason }));
            survey.head_bytes += SAMPLE_CHARGE_BYTES;
        }
        survey.head_bytes += message.len() as u64;
        if survey.head_bytes > HEAD_BYTES_MAX {
            return Err(WireError::TooMuchMemory { needed_bytes: survey.head_bytes, limit_bytes: HEAD_BYTES_MAX });
        }
        Ok(())
    })?;
    Ok(survey)
}

/// Calls back with each series that has accepted samples, and those samples: all whose ordinals are not in the sorted
/// list `rejected`.
pub fn read(
    body: &[u8],
    rejected: &[u32],
    mut each: impl FnMut(&WrittenSeries<'_>, &[WrittenSample]),
) -> Result<(), WireError> {
    let (mut ordinal, mut rejected) = (0u32, rejected.iter().copied().peekable());
    let mut samples = Vec::new();
    each_series(body, |message| {
        samples.clear();
        let mut fault = None;
        let walked = walk(message, |part| {
            if let SeriesField::Sample(field) = part {
                if rejected.next_if_eq(&ordinal).is_none() {
                    match read_sample(field) {
                        Ok(sample) => samples.push(sample),
                        Err(error) => fault = Some(error),
                    }
                }
                ordinal += 1;
            }
        })?;
        if let Some(fault) = fault {
            return Err(fault.into());
        }
        for _ in 0..walked.histograms {
            rejected.next_if_eq(&ordinal);
            ordinal += 1;
        }
        if !samples.is_empty() {
            each(&WrittenSeries { key: walked.key, message }, &samples);
        }
        Ok(())
    })
}

/// What a series is made of.
enum SeriesField<'a> {
    Label(Field<'a>),
    Sample(Field<'a>),
}

struct Walked<'a> {
    /// The bytes of all labels, when they are contiguous at the beginning.
    key: Option<&'a [u8]>,
    histograms: u32,
}

/// Walks a series once.
fn walk<'a>(message: &'a [u8], mut each: impl FnMut(SeriesField<'a>)) -> Result<Walked<'a>, Malformed> {
    let mut fields = Fields::new(message);
    let (mut end, mut is_together, mut histograms) = (0, true, 0);
    while let Some(field) = fields.next()? {
        match field.number {
            time_series::LABELS => {
                // Whatever else follows a label begins with another byte.
                is_together &= message.get(end) == Some(&LABELS_KEY);
                end = message.len() - fields.left();
                each(SeriesField::Label(field));
            }
            time_series::SAMPLES => each(SeriesField::Sample(field)),
            time_series::HISTOGRAMS => histograms += 1,
            _ => {}
        }
    }
    Ok(Walked { key: message.get(..end).filter(|_| is_together), histograms })
}

fn each_series<'a>(body: &'a [u8], mut each: impl FnMut(&'a [u8]) -> Result<(), WireError>) -> Result<(), WireError> {
    let mut fields = Fields::new(body);
    while let Some(field) = fields.next()? {
        if field.number == write_request::TIMESERIES {
            each(field.bytes()?)?;
        }
    }
    Ok(())
}

/// Whether names and values are UTF-8. When they are short and contiguous, only ASCII bytes separate them, so they are
/// checked as one text.
fn is_text(key: Option<&[u8]>, labels: &[(&[u8], &[u8])]) -> bool {
    let is_text = |bytes: &[u8]| simdutf8::basic::from_utf8(bytes).is_ok();
    let plain_bytes: usize = labels.iter().map(|(name, value)| SHORT_LABEL_BYTES + name.len() + value.len()).sum();
    key.is_some_and(|key| key.len() == plain_bytes && is_text(key))
        || labels.iter().all(|(name, value)| is_text(name) && is_text(value))
}

/// What a label takes beside its name and value: three keys and three lengths, each of one byte when it is short.
const SHORT_LABEL_BYTES: usize = 6;

/// How a label begins: its number and its wire type.
const LABELS_KEY: u8 = 10;

pub(crate) fn read_label(message: &[u8]) -> Result<(&[u8], &[u8]), Malformed> {
    let (mut name, mut value): (&[u8], &[u8]) = (&[], &[]);
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            label::NAME => name = field.bytes()?,
            label::VALUE => value = field.bytes()?,
            _ => {}
        }
    }
    Ok((name, value))
}

/// The first rule that the labels of a series break.
fn fault_of(message: &[u8], labels: &[(&[u8], &[u8])], limits: &RecordLimits) -> Option<RejectReason> {
    if message.len() as u64 > limits.record_bytes_max {
        return Some(RejectReason::RecordTooLarge);
    }
    if labels.len() > limits.attributes_max as usize {
        return Some(RejectReason::TooManyAttributes);
    }
    if !labels.iter().any(|(name, value)| *name == NAME_LABEL.as_bytes() && !value.is_empty()) {
        return Some(RejectReason::Nameless);
    }
    let is_sorted = labels.iter().zip(labels.iter().skip(1)).all(|(one, next)| one.0 < next.0);
    let is_twice = !is_sorted && {
        let mut names: Vec<&[u8]> = labels.iter().map(|(name, _)| *name).collect();
        names.sort_unstable();
        names.iter().zip(names.iter().skip(1)).any(|(one, next)| one == next)
    };
    (is_twice || labels.iter().any(|(name, _)| name.is_empty())).then_some(RejectReason::BadLabels)
}

fn fault_of_time(time_ms: i64, limits: &RecordLimits) -> Option<RejectReason> {
    let Some(nanos) = time_ms.checked_mul(NANOS_PER_MILLI) else { return Some(RejectReason::TimeUnreadable) };
    let time = Timestamp(nanos);
    if time < limits.oldest {
        return Some(RejectReason::TooOld);
    }
    (time > limits.newest).then_some(RejectReason::ClockAhead)
}

fn read_sample(field: Field<'_>) -> Result<WrittenSample, Malformed> {
    let mut found = WrittenSample { time_ms: 0, value: 0.0 };
    let mut fields = Fields::new(field.bytes()?);
    while let Some(field) = fields.next()? {
        match field.number {
            sample::VALUE => found.value = f64::from_bits(field.fixed64()?),
            sample::TIMESTAMP => found.time_ms = field.varint()?.cast_signed(),
            _ => {}
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests;
