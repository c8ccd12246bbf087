//! The first stage of admission for logs: gives records one form, whichever protocol or agent has brought them.
//!
//! One pass separates [`joined`] lines, adds the fields of [`access_logs`], and rewrites [`kubernetes_events`]. Validation says
//! whether a request has any of them, so most requests are not read again.
//!
//! Always true:
//! - a rejected record stays as it is, and no further one is rejected;
//! - a request that has been normalized does not change again, so it can be forwarded to another collector.
//!
//! Start at [`normalize`].

pub(crate) mod access_logs;
pub(crate) mod event_marks;
pub(crate) mod joined;
mod kubernetes_events;

use crate::otlp::edit::{EditError, Verdict, rewrite};
use crate::otlp::records::{RecordLimits, Validation, validate};
use basics::Timestamp;
use kubernetes_events::EventNormalizer;
use model::Signal;
use std::borrow::Cow;

/// The result is at most this many times as long as the request.
const GROWTH_MAX: usize = 8;
/// What the result is allowed besides a multiple of the request.
const SPARE_BYTES: usize = 4_096;
/// The words of a line's header take this many times what decoding the line takes, up to [`HEADER_SCRATCH_BYTES_MAX`].
const HEADER_SCRATCH_COPIES: u64 = 12;
const HEADER_SCRATCH_BYTES_MAX: u64 = 96 * 1_024;

/// Returns the marker for a field that the operator masks by its name, given its key or its path with dots.
pub type MaskedFields<'m> = &'m dyn Fn(&str) -> Option<&'static str>;

/// The circumstances of a request.
pub struct Normalization<'a> {
    /// Those that it was validated with.
    pub limits: &'a RecordLimits,
    /// When it was received.
    pub received: Timestamp,
    /// The longest result.
    pub bytes_max: usize,
    /// Such fields are not copied to others.
    pub masked: MaskedFields<'a>,
    /// Sets the working memory, which includes the result, before it is allocated. False if it is not available.
    pub reserve: &'a mut dyn FnMut(u64) -> bool,
}

/// Why a request was not normalized.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NormalizeError {
    /// [`Normalization::reserve`] refused.
    #[error("not enough memory to normalize the request")]
    Exhausted,
    /// The result would exceed a limit of requests.
    #[error("the normalized request is too large")]
    TooLarge,
}

/// Normalizes an OTLP request of logs, and validates the result. `None` if nothing changes.
///
/// # Errors
/// See [`NormalizeError`].
pub fn normalize(
    request: &[u8],
    validation: &Validation,
    job: &mut Normalization<'_>,
) -> Result<Option<(Vec<u8>, Validation)>, NormalizeError> {
    let adds_fields = validation.may_have_access_lines || validation.may_have_events;
    if !adds_fields && !validation.has_joined_lines {
        return Ok(None);
    }
    let bytes_max = job.bytes_max.min(GROWTH_MAX * request.len() + SPARE_BYTES);
    let mut bytes = SPARE_BYTES + if adds_fields { 3 * request.len() } else { request.len() + request.len() / 4 };
    let changed = loop {
        bytes = bytes.min(bytes_max);
        if !(job.reserve)(working_bytes(validation, bytes)) {
            return Err(NormalizeError::Exhausted);
        }
        match write(request, validation, job, bytes) {
            Ok(changed) => break changed,
            Err(EditError::TooLong) if bytes < bytes_max => bytes *= 2,
            // Validation has refused a request that is malformed.
            Err(EditError::TooLong | EditError::Malformed(_)) => return Err(NormalizeError::TooLarge),
        }
    };
    let Some(changed) = changed else { return Ok(None) };
    match validate(&changed, job.limits, job.received) {
        Ok(again) if again.rejected.len() == validation.rejected.len() => {
            Ok(Some((changed, Validation { notes: validation.notes, ..again })))
        }
        Ok(_) | Err(_) => Err(NormalizeError::TooLarge),
    }
}

/// The memory for a result of `bytes`, for both validations, and for reading one record.
fn working_bytes(validation: &Validation, bytes: usize) -> u64 {
    let for_header = HEADER_SCRATCH_BYTES_MAX.min(HEADER_SCRATCH_COPIES * validation.scratch_bytes);
    let for_record = 2 * validation.scratch_bytes + for_header;
    // An event is read as a tree of values, and may move to another resource.
    let for_events = bytes as u64 + 2 * validation.decoding_bytes + validation.head_bytes;
    let for_result = (bytes + SPARE_BYTES) as u64 + 2 * Validation::working_bytes(bytes);
    for_result + for_record + if validation.may_have_events { for_events } else { 0 }
}

fn write(
    request: &[u8],
    validation: &Validation,
    job: &Normalization<'_>,
    bytes_max: usize,
) -> Result<Option<Vec<u8>>, EditError> {
    let mut rejected = validation.rejected.iter().peekable();
    let mut events = EventNormalizer::default();
    let mut is_changed = false;
    let written = rewrite(Signal::Logs, request, bytes_max, &mut |record, changes| {
        if rejected.next_if(|rejection| rejection.ordinal as usize == record.ordinal).is_some() {
            return Verdict::Keep;
        }
        if validation.may_have_events {
            events.change(record, job.limits, job.masked, changes);
        }
        if validation.may_have_access_lines && changes.is_empty() {
            access_logs::add_fields(record, job.masked, changes);
        }
        if !changes.fit(record) {
            changes.clear();
        }
        if validation.has_joined_lines
            && let Some((first, second)) = joined::bodies(record)
        {
            changes.body = Some(Cow::Borrowed(first));
            changes.second_body = Some(second);
        }
        is_changed |= !changes.is_empty();
        Verdict::Keep
    })?;
    Ok(is_changed.then_some(written))
}

/// Like [`normalize`], for a request that no collector receives, and so without masks or a memory budget.
pub fn normalize_unmasked(
    request: &[u8],
    validation: &Validation,
    limits: &RecordLimits,
    received: Timestamp,
) -> Option<(Vec<u8>, Validation)> {
    let mut job = Normalization { limits, received, bytes_max: usize::MAX, masked: &|_| None, reserve: &mut |_| true };
    normalize(request, validation, &mut job).ok().flatten()
}
