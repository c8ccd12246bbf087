//! Builds columns from a request that validation has accepted.

use super::attributes::AttributeReader;
use super::ordinals::Ordinals;
use super::streams::{RecordOrigin, each_record};
use crate::CodecError;
use crate::limits::RECORDS_MAX;
use crate::otlp::schema::{export_request, resource_records, scope_records};
use crate::protobuf::Fields;
use crate::protobuf::text::UncheckedTexts;
use log_parser::Bounds;
use model::{DecodedRecords, Signal, SpanColumns, TextColumn};

/// Decodes all records except those whose ordinals are in the sorted list `rejected`.
///
/// Never fails on a request that [`super::validate`] accepted, when `rejected` holds at least what it rejected.
pub fn decode(signal: Signal, body: &[u8], rejected: &[u32]) -> Result<DecodedRecords, CodecError> {
    // No space is allocated for rejected records: a request may consist of nothing else.
    let records = count_records(body)?.saturating_sub(rejected.len());
    let mut decoder = Decoder {
        signal,
        batch: match signal {
            Signal::Logs => empty_logs(records, body.len()),
            Signal::Spans => empty_spans(records),
        },
        attributes: AttributeReader::with_capacity(records),
        severity_texts: UncheckedTexts::with_capacity(if signal == Signal::Logs { records } else { 0 }),
        event_names: UncheckedTexts::with_capacity(if signal == Signal::Logs { records } else { 0 }),
        ordinals: Ordinals::new(rejected),
    };
    each_record(body, |record, index| decoder.take(record, index))?;
    let mut batch = DecodedRecords {
        attributes: decoder.attributes.finish(),
        severity_text: decoder.severity_texts.finish(),
        event_name: decoder.event_names.finish(),
        ..decoder.batch
    };
    crate::proxies::recognise(signal, &mut batch);
    if signal == Signal::Spans {
        crate::renamed_keys::add_earlier(&mut batch);
        crate::renamed_keys::add_http_status(&mut batch);
        crate::span_marks::mark(&mut batch);
    }
    Ok(batch)
}

/// Like [`decode`], and adds to log records what their lines say. Admission, rules and a replay all get their records here.
pub fn decode_and_read(
    signal: Signal,
    body: &[u8],
    rejected: &[u32],
    bounds: &Bounds,
) -> Result<DecodedRecords, CodecError> {
    let mut batch = decode(signal, body, rejected)?;
    if signal == Signal::Logs {
        log_parser::fill(&mut batch, bounds);
    }
    Ok(batch)
}

pub(super) struct Decoder<'a> {
    signal: Signal,
    /// Gets the three columns below at the end.
    pub(super) batch: DecodedRecords,
    pub(super) attributes: AttributeReader,
    pub(super) severity_texts: UncheckedTexts,
    pub(super) event_names: UncheckedTexts,
    ordinals: Ordinals<'a>,
}

/// Counts the records without looking into them, so that columns are allocated once.
fn count_records(body: &[u8]) -> Result<usize, CodecError> {
    let mut count = 0;
    let mut fields = Fields::new(body);
    while let Some(field) = fields.next()? {
        if field.number != export_request::RESOURCES {
            continue;
        }
        let mut fields = Fields::new(field.bytes()?);
        while let Some(field) = fields.next()? {
            if field.number != resource_records::SCOPES {
                continue;
            }
            let mut fields = Fields::new(field.bytes()?);
            while let Some(field) = fields.next()? {
                count += usize::from(field.number == scope_records::RECORDS);
            }
        }
    }
    if count > RECORDS_MAX as usize {
        return Err(CodecError::TooManyRecords { limit: RECORDS_MAX });
    }
    Ok(count)
}

fn empty_logs(records: usize, body_bytes: usize) -> DecodedRecords {
    DecodedRecords {
        observed_time_unix_nano: Vec::with_capacity(records),
        severity: Vec::with_capacity(records),
        // Bodies are commonly a third of a request; the column grows where they are more.
        body: TextColumn::with_capacity(records, if records > 0 { body_bytes / 3 } else { 0 }),
        body_kind: Vec::with_capacity(records),
        ..empty_records(records)
    }
}

fn empty_spans(records: usize) -> DecodedRecords {
    let spans = SpanColumns {
        duration: Vec::with_capacity(records),
        parent_span_id: Vec::with_capacity(records),
        kind: Vec::with_capacity(records),
        status: Vec::with_capacity(records),
        added: Vec::with_capacity(records),
    };
    DecodedRecords { body: TextColumn::with_capacity(records, records * NAME_BYTES), spans, ..empty_records(records) }
}

/// What the name of a span commonly takes at most.
const NAME_BYTES: usize = 24;

/// The columns that both signals have.
fn empty_records(records: usize) -> DecodedRecords {
    DecodedRecords {
        stream: Vec::with_capacity(records),
        time_unix_nano: Vec::with_capacity(records),
        trace_id: Vec::with_capacity(records),
        span_id: Vec::with_capacity(records),
        flags: Vec::with_capacity(records),
        dropped_attributes: Vec::with_capacity(records),
        ..DecodedRecords::default()
    }
}

impl<'a> Decoder<'a> {
    fn take(&mut self, record: &'a [u8], index: &mut RecordOrigin<'a, '_>) -> Result<(), CodecError> {
        if self.ordinals.is_next_rejected() {
            return Ok(());
        }
        let stream = index.stream(&mut self.batch.streams)?;
        self.record(record, stream)
    }

    fn record(&mut self, message: &'a [u8], stream: u32) -> Result<(), CodecError> {
        match self.signal {
            Signal::Logs => self.log_record(message)?,
            Signal::Spans => self.span(message)?,
        }
        self.batch.stream.push(stream);
        self.attributes.end_record();
        Ok(())
    }
}

pub(super) fn column_end(entries: usize) -> u32 {
    u32::try_from(entries).expect("a request is too short to hold 2^32 attributes")
}
