//! What a sender says about a metric: its type, help text and unit.

use super::schema::metadata_fields;
use crate::protobuf::{Field, Fields};

/// The metadata of a metric, borrowed from its request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct WrittenMetadata<'a> {
    /// The name of the family: that of a classic histogram has no `_bucket`.
    pub name: &'a str,
    /// Its type.
    pub kind: MetricType,
    /// Its help text.
    pub help: &'a str,
    /// Its unit; usually empty.
    pub unit: &'a str,
}

/// The types of OpenMetrics, in the order of their numbers in both versions of remote write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[allow(missing_docs)]
pub enum MetricType {
    #[default]
    Unknown,
    Counter,
    Gauge,
    Histogram,
    GaugeHistogram,
    Summary,
    Info,
    StateSet,
}

const TYPES: [(MetricType, &str); 8] = [
    (MetricType::Unknown, "unknown"),
    (MetricType::Counter, "counter"),
    (MetricType::Gauge, "gauge"),
    (MetricType::Histogram, "histogram"),
    (MetricType::GaugeHistogram, "gaugehistogram"),
    (MetricType::Summary, "summary"),
    (MetricType::Info, "info"),
    (MetricType::StateSet, "stateset"),
];

impl MetricType {
    /// The type of a number on the wire.
    pub fn from_number(number: u64) -> MetricType {
        let known = usize::try_from(number).ok().and_then(|number| TYPES.get(number));
        known.map_or(MetricType::Unknown, |(kind, _)| *kind)
    }

    /// The type in a `# TYPE` line.
    pub fn from_name(name: &[u8]) -> MetricType {
        TYPES.iter().find(|(_, known)| known.as_bytes() == name).map_or(MetricType::Unknown, |(kind, _)| *kind)
    }

    /// As Prometheus' API writes it.
    pub fn name(self) -> &'static str {
        TYPES.get(self as usize).map_or("unknown", |(_, name)| name)
    }
}

/// `None` for metadata that is broken or has no name.
pub(super) fn read_metadata(field: Field<'_>) -> Option<WrittenMetadata<'_>> {
    let mut found = WrittenMetadata::default();
    let mut fields = Fields::new(field.bytes().ok()?);
    while let Some(field) = fields.next().ok()? {
        match field.number {
            metadata_fields::TYPE => found.kind = MetricType::from_number(field.varint().ok()?),
            metadata_fields::NAME => found.name = read_text(field)?,
            metadata_fields::HELP => found.help = read_text(field)?,
            metadata_fields::UNIT => found.unit = read_text(field)?,
            _ => {}
        }
    }
    (!found.name.is_empty()).then_some(found)
}

/// Returns the bytes of a field if they are UTF-8.
fn read_text(field: Field<'_>) -> Option<&str> {
    simdutf8::basic::from_utf8(field.bytes().ok()?).ok()
}
