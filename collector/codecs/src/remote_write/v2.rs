//! Remote write 2.0, whose texts are references into a table of symbols.
//!
//! A request is rewritten in the form of 1.0, so that one validation, one reader and one set of masking rules serve both
//! versions. A symbol cannot be masked in its table: one text may be a secret under one label and harmless under another.
//!
//! Always true:
//! - [`expand`] writes at most [`expanded_bytes`], which takes time in proportion to the request, however often a long
//!   symbol is used;
//! - a bad reference costs its series, exemplar or metadata, and nothing else.
//!
//! Start at [`expand`].

use super::schema::{exemplar, label, metadata_fields, time_series, write_request};
use super::{MetricType, NAME_LABEL};
use crate::CodecError;
use crate::limits::{EXPANDED_BYTES_MAX, SYMBOLS_MAX};
use crate::protobuf::{Field, Fields, Malformation, MessageWriter};
use std::collections::HashSet;

mod request {
    pub(super) const SYMBOLS: u32 = 4;
    pub(super) const TIMESERIES: u32 = 5;
}
mod series {
    /// In an exemplar too.
    pub(super) const LABELS_REFS: u32 = 1;
    pub(super) const SAMPLES: u32 = 2;
    pub(super) const HISTOGRAMS: u32 = 3;
    pub(super) const EXEMPLARS: u32 = 4;
    pub(super) const METADATA: u32 = 5;
    pub(super) const CREATED_TIMESTAMP: u32 = 6;
}
mod metadata {
    pub(super) const TYPE: u32 = 1;
    pub(super) const HELP_REF: u32 = 3;
    pub(super) const UNIT_REF: u32 = 4;
}

/// The keys and lengths around a name or a value, and around a series.
const FRAME_BYTES: u64 = 8;
/// Those of the metadata of a metric.
const METADATA_BYTES: u64 = 40;
/// The place of a metric's metadata among those that were written, in a set that doubles.
const DESCRIBED_BYTES: usize = 128;

/// The most that [`expanded_bytes`] and [`expand`] allocate besides the output: the table of symbols, and the set of metadata.
///
/// # Errors
/// When the request has too many symbols, or the bytes are not protobuf.
pub fn working_bytes(body: &[u8]) -> Result<u64, CodecError> {
    let counts = Counts::new(body)?;
    Ok((counts.symbols * size_of::<&[u8]>() + counts.series * DESCRIBED_BYTES) as u64)
}

/// An upper bound for the output of [`expand`].
///
/// # Errors
/// When that is beyond the limit, or the bytes are not protobuf.
pub fn expanded_bytes(body: &[u8]) -> Result<u64, CodecError> {
    let symbols = Symbols::from_body(body)?;
    let mut requests = Fields::new(body);
    let mut bytes = 0;
    while let Some(message) = requests.next_numbered(request::TIMESERIES)? {
        let message = message.bytes()?;
        let (label_bytes, name) = symbols.measure(message);
        // An exemplar of two bytes becomes one of five.
        bytes += FRAME_BYTES + label_bytes + 3 * message.len() as u64;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            bytes += match field.number {
                series::EXEMPLARS => field.bytes().map_or(0, |exemplar| symbols.measure(exemplar).0),
                series::METADATA => read_metadata(field).map_or(0, |[_, help, unit]| {
                    let texts = [name, help, unit].map(|text| symbols.get(text).map_or(0, <[u8]>::len) as u64);
                    METADATA_BYTES + texts.iter().sum::<u64>()
                }),
                _ => 0,
            };
        }
        if bytes > EXPANDED_BYTES_MAX {
            return Err(CodecError::TooMuchMemory { needed_bytes: bytes, limit_bytes: EXPANDED_BYTES_MAX });
        }
    }
    Ok(bytes)
}

/// Appends a request that [`expanded_bytes`] has accepted to `out`, in the form of 1.0.
pub fn expand(body: &[u8], out: &mut Vec<u8>) -> Result<(), CodecError> {
    let symbols = Symbols::from_body(body)?;
    let mut out = MessageWriter::new(out);
    let mut requests = Fields::new(body);
    let mut described = HashSet::new();
    while let Some(message) = requests.next_numbered(request::TIMESERIES)? {
        let message = message.bytes()?;
        let open = out.begin(write_request::TIMESERIES);
        let name = symbols.write_labels(message, &mut out);
        if name.is_err() {
            // Validation rejects a series for a label without a name.
            out.bytes(time_series::LABELS, &[]);
        }
        let mut fields = Fields::new(message);
        let mut metadata = None;
        let mut is_native = false;
        while let Some(field) = fields.next()? {
            match field.number {
                series::SAMPLES => out.bytes(time_series::SAMPLES, field.bytes()?),
                series::HISTOGRAMS => {
                    is_native = true;
                    out.bytes(time_series::HISTOGRAMS, field.bytes()?);
                }
                series::EXEMPLARS => {
                    let before = out.len();
                    if symbols.write_exemplar(field, &mut out).is_err() {
                        out.truncate(before);
                    }
                }
                series::METADATA => metadata = read_metadata(field),
                series::CREATED_TIMESTAMP => out.varint(time_series::START_TIMESTAMP, field.varint().unwrap_or(0)),
                _ => {}
            }
        }
        out.end(open);
        if let Ok(name) = name
            && let Some(metadata) = metadata
            && described.insert((name, metadata))
        {
            symbols.write_metadata(name, metadata, is_native, &mut out);
        }
    }
    Ok(())
}

/// A list of references is broken, has an odd length, or points beyond the symbols.
struct BadReferences;

impl From<Malformation> for BadReferences {
    fn from(_: Malformation) -> BadReferences {
        BadReferences
    }
}

/// The number of symbols and of series in a request.
struct Counts {
    symbols: usize,
    series: usize,
}

impl Counts {
    fn new(body: &[u8]) -> Result<Counts, CodecError> {
        let mut counts = Counts { symbols: 0, series: 0 };
        let mut fields = Fields::new(body);
        while let Some(field) = fields.next()? {
            counts.symbols += usize::from(field.number == request::SYMBOLS);
            counts.series += usize::from(field.number == request::TIMESERIES);
        }
        if counts.symbols > SYMBOLS_MAX as usize {
            return Err(CodecError::TooManySymbols { limit: SYMBOLS_MAX });
        }
        Ok(counts)
    }
}

struct Symbols<'a>(Vec<&'a [u8]>);

impl<'a> Symbols<'a> {
    fn from_body(body: &'a [u8]) -> Result<Symbols<'a>, CodecError> {
        let mut symbols = Vec::with_capacity(Counts::new(body)?.symbols);
        let mut fields = Fields::new(body);
        while let Some(symbol) = fields.next_numbered(request::SYMBOLS)? {
            // The first is empty by definition, and a reference that is left out means it.
            symbols.push(if symbols.is_empty() { &[] } else { symbol.bytes()? });
        }
        Ok(Symbols(symbols))
    }

    fn get(&self, reference: u64) -> Option<&'a [u8]> {
        self.0.get(usize::try_from(reference).ok()?).copied()
    }

    /// Calls `each` with the labels of a series or an exemplar, up to the first bad one. Returns the reference of the
    /// metric's name, or 0.
    fn each_label(&self, message: &[u8], mut each: impl FnMut(&'a [u8], &'a [u8])) -> Result<u64, BadReferences> {
        let mut fields = Fields::new(message);
        let mut name = None;
        let mut metric = 0;
        let mut is_bad = false;
        while let Some(references) = fields.next_numbered(series::LABELS_REFS)? {
            references.each_varint(|reference| match (self.get(reference), name.take()) {
                _ if is_bad => {}
                (None, _) => is_bad = true,
                (Some(text), None) => name = Some(text),
                (Some(value), Some(name)) => {
                    metric = if name == NAME_LABEL.as_bytes() { reference } else { metric };
                    each(name, value);
                }
            })?;
        }
        if is_bad || name.is_some() { Err(BadReferences) } else { Ok(metric) }
    }

    /// The most bytes that [`Symbols::write_labels`] writes, and the reference of the metric's name.
    fn measure(&self, message: &[u8]) -> (u64, u64) {
        let mut bytes = 0;
        let name = self.each_label(message, |name, value| bytes += 2 * FRAME_BYTES + (name.len() + value.len()) as u64);
        (bytes, name.unwrap_or(0))
    }

    /// Labels have the same field number in a series and in an exemplar.
    fn write_labels(&self, message: &[u8], out: &mut MessageWriter<'_>) -> Result<u64, BadReferences> {
        self.each_label(message, |name, value| {
            let open = out.begin_about(time_series::LABELS, name.len() + value.len() + 4);
            out.bytes(label::NAME, name);
            out.bytes(label::VALUE, value);
            out.end_short(open);
        })
    }

    fn write_exemplar(&self, sent: Field<'_>, out: &mut MessageWriter<'_>) -> Result<(), BadReferences> {
        let open = out.begin(time_series::EXEMPLARS);
        self.write_labels(sent.bytes()?, out)?;
        let mut fields = Fields::new(sent.bytes()?);
        while let Some(field) = fields.next()? {
            match field.number {
                exemplar::VALUE => out.fixed64(exemplar::VALUE, field.fixed64()?),
                exemplar::TIMESTAMP => out.varint(exemplar::TIMESTAMP, field.varint()?),
                _ => {}
            }
        }
        out.end(open);
        Ok(())
    }

    /// Writes the metadata of a series as that of its family.
    fn write_metadata(&self, name: u64, [kind, help, unit]: [u64; 3], is_native: bool, out: &mut MessageWriter<'_>) {
        let [Some(name), Some(help), Some(unit)] = [name, help, unit].map(|text| self.get(text)) else { return };
        let suffixes: &[&[u8]] = match MetricType::from_number(kind) {
            MetricType::Histogram | MetricType::GaugeHistogram if !is_native => &[b"_bucket", b"_sum", b"_count"],
            MetricType::Summary => &[b"_sum", b"_count"],
            _ => &[],
        };
        let open = out.begin(write_request::METADATA);
        out.varint(metadata_fields::TYPE, kind);
        out.bytes(metadata_fields::NAME, suffixes.iter().find_map(|suffix| name.strip_suffix(*suffix)).unwrap_or(name));
        out.bytes(metadata_fields::HELP, help);
        out.bytes(metadata_fields::UNIT, unit);
        out.end(open);
    }
}

/// The type, and the references of help and unit. `None` when it is broken, or says nothing.
fn read_metadata(sent: Field<'_>) -> Option<[u64; 3]> {
    let mut fields = Fields::new(sent.bytes().ok()?);
    let [mut kind, mut help, mut unit] = [0; 3];
    while let Some(field) = fields.next().ok()? {
        match field.number {
            metadata::TYPE => kind = field.varint().ok()?,
            metadata::HELP_REF => help = field.varint().ok()?,
            metadata::UNIT_REF => unit = field.varint().ok()?,
            _ => {}
        }
    }
    Some([kind, help, unit]).filter(|found| *found != [0; 3])
}
