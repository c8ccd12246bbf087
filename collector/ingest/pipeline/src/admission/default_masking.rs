//! Decides whether the default preset has anything to mask in a request.
//!
//! It applies to every tenant, and most requests have no secret. Such a request is searched once for suspects, and then goes on as if
//! there were no masking: it is not copied, validated or compressed again.
//!
//! Start at [`Ingest::find_credentials`].

use crate::admission::Ingest;
use crate::admission::stages::StagedRequest;
use crate::error::IngestError;
use crate::ledger::Protocol;
use crate::request::Format;
use mask::{MaskJob, MaskRule, RequestForm, Suspects, default_scratch_bytes, has_secrets, longest_suspect_bytes};

/// Where a request has credentials.
pub(crate) struct Credentials {
    pub(crate) suspects: Suspects,
    /// The memory that their search needs.
    pub(crate) scratch_bytes: u64,
}

impl Ingest {
    /// Searches a request with the default preset. `None` if it has nothing to mask.
    pub(super) fn find_credentials(
        &self,
        rules: &[&MaskRule],
        request: &mut StagedRequest,
    ) -> Result<Option<Credentials>, IngestError> {
        let form = self.request_form(request);
        let StagedRequest { message, validation, reservation, .. } = request;
        // The bits of the suspects take less than the validation just did.
        let Some(suspects) = Suspects::find(message) else { return Ok(None) };
        let scratch_bytes = default_scratch_bytes(message.len(), longest_suspect_bytes(message, form, &suspects));
        let held = reservation.bytes();
        self.grow(reservation, held + scratch_bytes)?;
        let left_out = validation.rejected_ordinals();
        let job = MaskJob { left_out: &left_out, suspects: Some(&suspects), ..MaskJob::new(form, rules, 0) };
        let has_secrets = has_secrets(message, &job);
        reservation.shrink_to(held);
        Ok(has_secrets.then_some(Credentials { suspects, scratch_bytes }))
    }

    /// The form in which masking reads a request.
    pub(super) fn request_form(&self, request: &StagedRequest) -> RequestForm {
        let protocol = request.protocol;
        match request.format {
            Format::Protobuf if protocol == Protocol::Loki => RequestForm::Loki,
            Format::Protobuf if protocol == Protocol::Zipkin => RequestForm::Zipkin,
            Format::Protobuf if protocol == Protocol::Syslog => RequestForm::Syslog,
            Format::Protobuf | Format::Json => RequestForm::Otlp(self.signal()),
            Format::RemoteWrite | Format::RemoteWrite2 => RequestForm::RemoteWrite,
        }
    }
}
