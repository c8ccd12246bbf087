//! Entry points for fuzzers: they take any bytes, and panic when an invariant of this crate is broken.

use crate::{MaskJob, MaskRule, Preset, RequestForm, mask_request, mask_text};
use basics::Timestamp;
use codecs::limits::{RECORD_BYTES_MAX, RECORDS_MAX};
use codecs::otlp::records::{RecordLimits, validate};
use codecs::remote_write::v2;
use model::Telemetry;
use std::sync::LazyLock;

pub(crate) const RECEIVED: Timestamp = Timestamp(1_800_000_000_000_000_000);

/// A masked request holds exactly the records that validation accepted. The first byte chooses the form of the request.
pub fn mask(input: &[u8]) {
    static RULE: LazyLock<MaskRule> =
        LazyLock::new(|| MaskRule::new(&Preset::ALL, &["a.b"], &[r#"x":\S+"#]).expect("the rule is constant"));
    let Some((first, body)) = input.split_first() else { return };
    let signal = Telemetry::ALL.get(usize::from(first % 5)).copied();
    if first % 5 == 4 {
        mask_text(&[&RULE], &String::from_utf8_lossy(body));
        return;
    }
    let limits = RecordLimits {
        signal: signal.unwrap_or(Telemetry::Metrics),
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: 16,
        depth_max: 8,
        oldest: Timestamp(0),
        newest: Timestamp(i64::MAX / 2),
    };
    let validation_of = |body: &[u8]| match signal {
        Some(_) => validate(body, &limits, RECEIVED),
        None => codecs::remote_write::validate(body, &limits),
    };
    let Ok(before) = validation_of(body) else { return };
    let left_out: Vec<u32> = before.rejected.iter().map(|rejection| rejection.ordinal).collect();
    let form = signal.map_or(RequestForm::RemoteWrite, RequestForm::Otlp);
    let job = MaskJob {
        form,
        rules: &[&RULE],
        left_out: &left_out,
        bytes_max: 300 * body.len() + 8_192,
        tagger: Some(&tag_secret),
        suspects: None,
        received: None,
    };
    let masked = mask_request(body, &job).expect("what was surveyed is masked");
    assert_eq!(masked.message.capacity(), job.bytes_max, "the output stays within what was reserved");
    let after = validation_of(&masked.message).expect("a masked request is sound");
    assert_eq!((after.received as usize + left_out.len(), after.rejected.len()), (before.received as usize, 0));
}

/// Hashes a secret without a key, so that runs are reproducible.
///
/// Tags keep the names of labels distinct.
fn tag_secret(secret: &[u8]) -> u64 {
    secret.iter().fold(0_u64, |tag, byte| (tag ^ u64::from(*byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

/// Like [`mask`], for a request of remote write. The first byte chooses its version.
pub fn remote_write(input: &[u8]) {
    let Some((first, mut body)) = input.split_first() else { return };
    let mut expanded = Vec::new();
    if first % 2 == 0 {
        if v2::expanded_bytes(body).is_err() || v2::expand(body, &mut expanded).is_err() {
            return;
        }
        body = &expanded;
    }
    mask(&[&[3], body].concat());
}
