//! Reads an incident file. The file is untrusted: its requests pass the same validation as those from the network.

use crate::archive;
use crate::archive::{ArchiveReader, IncidentError, Member};
use crate::limits::{INCIDENT_JSON_BYTES_MAX, INCIDENT_MEMORY_BYTES_MAX};
use crate::summary::{IncidentSummary, is_view};
use api_types::findings::Findings;
use basics::Timestamp;
use codecs::CodecError;
use codecs::otlp::records::{self, RecordLimits, Validation};
use codecs::remote_write::{self, WrittenMetadata, WrittenSample};
use mask::RequestForm;
use model::{DecodedRecords, Exemplar, LabelSet, ResetHint, Signal, Telemetry};
use pipeline::limits::{ATTRIBUTES_MAX, DEPTH_MAX, RECORD_BYTES_MAX, RECORDS_MAX};
use serde::de::DeserializeOwned;
use std::io::Read;
use std::sync::Arc;

/// The year 2200. Later times are refused, so that arithmetic on times cannot overflow.
const NEWEST: Timestamp = Timestamp(7_258_118_400_000_000_000);

/// An incident file without its telemetry.
#[derive(Debug)]
pub struct IncidentFile {
    /// What it says about itself.
    pub summary: IncidentSummary,
    /// The end of its range.
    pub end: Timestamp,
    /// The response of `/api/v1/findings` when it was saved.
    pub(crate) findings: Findings,
}

/// A piece of the telemetry in a file.
pub enum IncidentData<'a> {
    /// Log records or spans.
    Records(Signal, Box<DecodedRecords>),
    /// Some samples and exemplars of a series.
    Series(LabelSet, &'a [WrittenSample], &'a [Exemplar]),
    /// The metadata of metrics.
    Metadata(&'a [WrittenMetadata<'a>]),
}

/// Reads a whole file, and passes its telemetry to `take`. That telemetry must be discarded after an error.
///
/// # Errors
/// When the input is not a complete incident file of a known version.
pub fn read_incident(input: impl Read, take: &mut dyn FnMut(IncidentData<'_>)) -> Result<IncidentFile, IncidentError> {
    let mut archive = ArchiveReader::new(input)?;
    let mut memory_bytes = 0;
    let mut findings = None;
    let summary: IncidentSummary = loop {
        let (member, bytes) = archive.next()?;
        memory_bytes += archive::charge(bytes.len());
        match member {
            Member::Summary => break json(&bytes)?,
            Member::Findings if findings.is_none() => findings = Some(crate::findings::upgraded(json(&bytes)?)),
            Member::Findings | Member::Version => return Err(IncidentError::damaged("duplicate archive member")),
            Member::Logs | Member::Spans | Member::Metrics | Member::Deltas => {
                let validated = validate(member, &bytes).map_err(IncidentError::damaged)?;
                memory_bytes += validated.memory_bytes();
                if memory_bytes > INCIDENT_MEMORY_BYTES_MAX {
                    return Err(IncidentError::TooLarge);
                }
                decode(member, &bytes, &validated.rejected(), take).map_err(IncidentError::damaged)?;
            }
        }
    };
    archive.finish()?;
    match (parse_bound(&summary.start), parse_bound(&summary.end), findings) {
        (Some(start), Some(end), Some(findings)) if start < end && is_view(&summary.view) => {
            Ok(IncidentFile { summary, end, findings })
        }
        _ => Err(IncidentError::damaged("its range, view or findings are invalid")),
    }
}

/// Parses an incident's start or end, refusing implausible times.
fn parse_bound(text: &str) -> Option<Timestamp> {
    Timestamp::parse_rfc3339(text).filter(|time| (Timestamp(0)..NEWEST).contains(time))
}

fn json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, IncidentError> {
    if bytes.len() > INCIDENT_JSON_BYTES_MAX {
        return Err(IncidentError::TooLarge);
    }
    serde_json::from_slice(bytes).map_err(IncidentError::damaged)
}

/// The verdict on a request.
pub(crate) struct RequestVerdict(Validation);

impl RequestVerdict {
    pub(crate) fn rejected(&self) -> Vec<u32> {
        self.0.rejected.iter().map(|rejection| rejection.ordinal).collect()
    }

    pub(crate) fn memory_bytes(&self) -> u64 {
        self.0.head_bytes
    }
}

pub(crate) fn limits(member: Member) -> RecordLimits {
    RecordLimits {
        signal: match member.form() {
            RequestForm::Otlp(signal) => signal,
            RequestForm::RemoteWrite => Telemetry::Metrics,
            RequestForm::Loki | RequestForm::Syslog => Telemetry::Logs,
            RequestForm::Zipkin => Telemetry::Spans,
        },
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: DEPTH_MAX,
        oldest: Timestamp(0),
        newest: NEWEST,
    }
}

pub(crate) fn validate(member: Member, request: &[u8]) -> Result<RequestVerdict, CodecError> {
    match member.form() {
        RequestForm::Otlp(_) | RequestForm::Loki | RequestForm::Syslog | RequestForm::Zipkin => {
            records::validate(request, &limits(member), Timestamp(0)).map(RequestVerdict)
        }
        RequestForm::RemoteWrite => remote_write::validate(request, &limits(member)).map(RequestVerdict),
    }
}

fn decode(
    member: Member,
    request: &[u8],
    rejected: &[u32],
    take: &mut dyn FnMut(IncidentData<'_>),
) -> Result<(), CodecError> {
    if let RequestForm::Otlp(_) = member.form() {
        let signal = if member == Member::Logs { Signal::Logs } else { Signal::Spans };
        take(IncidentData::Records(signal, Box::new(records::decode(signal, request, rejected)?)));
        return Ok(());
    }
    let metadata = remote_write::read(request, rejected, &limits(member), |series, samples, exemplars| {
        let labels = series.labels().into_iter().map(|(name, value)| (Arc::from(name), Arc::from(value)));
        let mut samples = samples.to_vec();
        for histogram in samples.iter_mut().filter_map(|sample| sample.histogram.as_mut()) {
            if member == Member::Deltas {
                Arc::make_mut(histogram).reset_hint = ResetHint::Delta;
            }
        }
        take(IncidentData::Series(LabelSet::new(labels.collect()), &samples, exemplars));
    })?;
    take(IncidentData::Metadata(&metadata));
    Ok(())
}
