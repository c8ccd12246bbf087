//! The file that is being written: masks each member, and keeps the whole within the limits of the reader.

use crate::archive::{ArchiveWriter, Member};
use crate::limits::{INCIDENT_ALERTS_MAX, INCIDENT_JSON_BYTES_MAX, INCIDENT_MEMORY_BYTES_MAX};
use crate::masking::Masker;
use crate::summary::FiredAlert;
use crate::{archive, read};
use api_core::response::ResponseWriter;
use basics::ErrorClass;
use service::ApiError;

/// The file that is being written.
pub(crate) struct Output<'g> {
    pub(crate) archive: ArchiveWriter<ResponseWriter<'g>>,
    pub(crate) masker: Masker,
    /// What a reader will charge for the members so far.
    pub(crate) memory_bytes: u64,
    /// Records and samples that break the limits of a request.
    pub(crate) left_out: usize,
    pub(crate) alerts: Vec<FiredAlert>,
}

impl Output<'_> {
    /// Masks a request and adds it. The first pass only collects values from it.
    pub(crate) fn add_request(&mut self, member: Member, request: &[u8]) -> Result<(), ApiError> {
        let rejected = read::validate(member, request).map_err(internal_error)?.rejected();
        if self.masker.is_collecting() {
            return self.masker.collect(member.form(), request, &rejected).map_err(internal_error);
        }
        let masked = self.masker.request(member.form(), request, &rejected).map_err(internal_error)?;
        let validated = read::validate(member, &masked).map_err(internal_error)?;
        self.left_out += rejected.len() + validated.rejected().len();
        self.memory_bytes += validated.memory_bytes();
        self.add(member, &masked)
    }

    pub(crate) fn add(&mut self, member: Member, bytes: &[u8]) -> Result<(), ApiError> {
        self.memory_bytes += archive::charge(bytes.len());
        let is_json = matches!(member, Member::Findings | Member::Summary);
        if self.memory_bytes > INCIDENT_MEMORY_BYTES_MAX || (is_json && bytes.len() > INCIDENT_JSON_BYTES_MAX) {
            return Err(too_large("size"));
        }
        self.archive.add(member, bytes).map_err(|_| too_large("memory"))
    }

    pub(crate) fn lacks(&self) -> Vec<String> {
        let mut lacks = vec![
            "data of other times, including the time that the findings were compared with".to_owned(),
            "the rules, annotations and silences of alerts".to_owned(),
            "saved views, caches, queues and ingest counters".to_owned(),
        ];
        if self.alerts.len() >= INCIDENT_ALERTS_MAX {
            lacks.push(format!("a list of more than {INCIDENT_ALERTS_MAX} alerts; the series ALERTS has all of them"));
        }
        if self.left_out > 0 {
            lacks.push(format!("{} records or samples that are too large or invalid", self.left_out));
        }
        if self.masker.has_missed_values() {
            lacks.push("masking in free text for some values of the chosen fields: too short, long or many".to_owned());
        }
        if self.masker.has_short_secret() {
            lacks.push("masking in free text for secrets that are too short to tell from other words".to_owned());
        }
        lacks
    }
}

/// Reports a failure to process data that the collector itself has encoded.
fn internal_error(error: impl std::fmt::Display) -> ApiError {
    ApiError::new(ErrorClass::Internal, format!("the incident cannot be saved: {error}"))
}

/// The refusal for a query that stopped early; `reason` is as in `cut_short`.
pub(crate) fn too_large(reason: &str) -> ApiError {
    let (class, message) = match reason {
        "replaying" => (ErrorClass::Overloaded, wording::incident::file_while_replaying()),
        "damaged" => (ErrorClass::Unavailable, wording::incident::file_data_damaged()),
        "unreachable" => (ErrorClass::Unavailable, wording::incident::file_parts_unreachable()),
        "deadline" => (ErrorClass::Invalid, wording::incident::file_timed_out()),
        "size" => (ErrorClass::Invalid, wording::incident::file_too_large()),
        _ => (ErrorClass::Invalid, wording::incident::file_needs_memory()),
    };
    ApiError::new(class, message)
}
