//! The samples that rules record, as requests of remote write. They are logged, synced, counted and stored like any others.
//!
//! Such a request begins with [`MARK`], so that it is not forwarded: a destination that has the same rules would get each
//! series twice, and one that takes only OTLP would refuse it.
//!
//! Start at [`RecordedSamples::requests`] and [`Ingest::admit_recorded`].

use crate::admission::Ingest;
use crate::error::IngestError;
use crate::ledger::Protocol;
use crate::limits::RECORDED_REQUEST_BYTES;
use crate::log_reader::SentRequest;
use crate::request::{Format, IngestRequest, Receipt, Submission};
use basics::TenantId;
use bytes::Bytes;
use codecs::inflate::Coding;
use codecs::remote_write::write::{push_histogram, push_labels, push_sample};
use model::{Exemplar, LabelSet, Sample, SampleValue, Samples, SeriesNumber, SeriesSink};

/// The protobuf field 1000 with the value 1. Neither remote write nor OTLP has such a field, so readers skip it.
pub(crate) const MARK: [u8; 3] = [0xc0, 0x3e, 0x01];

/// Collects the samples of rules.
#[derive(Debug, Default)]
pub struct RecordedSamples {
    series: Vec<(LabelSet, Samples)>,
}

impl RecordedSamples {
    /// The labels of each series.
    pub fn labels(&self) -> impl Iterator<Item = &LabelSet> {
        self.series.iter().map(|(labels, _)| labels)
    }

    /// Encodes the samples for [`Ingest::admit_recorded`].
    pub fn requests(&self) -> Vec<Bytes> {
        let mut requests = Vec::new();
        let mut request = MARK.to_vec();
        let mut encoded_labels = Vec::new();
        for (labels, samples) in &self.series {
            encoded_labels.clear();
            push_labels(labels.iter().map(|(name, value)| (&**name, &**value)), &mut encoded_labels);
            for Sample { time_ms, value, .. } in samples.iter() {
                match value {
                    SampleValue::Float(value) => push_sample(&encoded_labels, time_ms, value, None, &mut request),
                    SampleValue::Histogram(value) => push_histogram(&encoded_labels, time_ms, value, &mut request),
                }
            }
            if request.len() >= RECORDED_REQUEST_BYTES {
                requests.push(std::mem::replace(&mut request, MARK.to_vec()).into());
            }
        }
        if request.len() > MARK.len() {
            requests.push(request.into());
        }
        requests
    }

    /// Passes all samples to another sink.
    pub fn write_to(&self, sink: &mut dyn SeriesSink) {
        for (labels, samples) in &self.series {
            let Some(number) = sink.series(labels) else { continue };
            for sample in samples.iter() {
                sink.append_sample(number, sample);
            }
        }
    }
}

impl SeriesSink for RecordedSamples {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        let number = SeriesNumber(self.series.len() as u64);
        self.series.push((labels.clone(), Samples::default()));
        Some(number)
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        let Some((_, samples)) = usize::try_from(series.0).ok().and_then(|index| self.series.get_mut(index)) else {
            return false;
        };
        samples.push_sample(sample);
        true
    }

    fn append_exemplar(&mut self, _: SeriesNumber, _: &Exemplar) -> bool {
        unreachable!("rules record no exemplars")
    }
}

impl Ingest {
    /// Like [`Ingest::admit`], for one of [`RecordedSamples::requests`]. Call it on the admission of metrics.
    ///
    /// The samples use no quota, and are not masked again. Queries have them when `done` reports success.
    pub fn admit_recorded(
        &self,
        tenant: TenantId,
        message: Bytes,
        done: Box<dyn FnOnce(Result<Receipt, IngestError>) + Send>,
    ) {
        let needed_bytes = message.len() as u64;
        let Some(reservation) = self.budget().try_reserve(needed_bytes) else {
            return done(Err(IngestError::StoreBusy));
        };
        let format = Format::RemoteWrite;
        let raw = vec![message.clone()];
        let request = IngestRequest { tenant, format, coding: Coding::Identity, raw, plain: message, reservation };
        // The caller keeps the samples of a refused request, so they are not counted as refused.
        self.admit_as(Submission { protocol: Protocol::Rule, is_last_attempt: false }, request, done);
    }
}

impl SentRequest {
    /// Whether it holds samples that the rules of this collector have recorded, or spans that it has made of access logs.
    pub fn is_recorded(&self) -> bool {
        matches!(self.format, Format::RemoteWrite | Format::Protobuf)
            && !self.is_compressed()
            && self.body.starts_with(&MARK)
    }
}
