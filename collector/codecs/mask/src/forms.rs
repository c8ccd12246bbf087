//! What each field of each message holds. A field that is not listed here is not copied.

use codecs::otlp::schema::{
    entity_ref, exemplar, exponential_buckets, exponential_point, export_request, histogram_point, log_record, metric,
    metric_data, number_point, point, quantile_value, resource, resource_records, scope, scope_records, span,
    span_event, span_link, span_status, summary_point,
};
use codecs::remote_write::schema::{
    bucket_span, exemplar as written_exemplar, histogram_fields, metadata_fields, sample, time_series, write_request,
};
use model::Telemetry;

/// The message that a request is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestForm {
    /// An export request of OTLP.
    Otlp(Telemetry),
    /// Prometheus remote write 1.0, or 2.0 in that form.
    RemoteWrite,
    /// The logs that a push of Loki's was translated into. Its names cannot have dots, so `address_street` is a path.
    Loki,
    /// The spans that a request of Zipkin's was translated into. The name of an event is the outer key of a JSON object.
    Zipkin,
    /// The logs that syslog messages were translated into. Their `hostname`, `app` and `message` have become other fields.
    Syslog,
}

/// The fields of a message, by number.
pub(crate) type Form = &'static [(u32, Holds)];

/// What a field holds.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Holds {
    /// A number, flags or an enum.
    Number,
    /// Numbers, which may be packed.
    Numbers,
    /// An id of this many bytes.
    Id(usize),
    Text,
    /// An `AnyValue`.
    Value,
    /// A `KeyValue`.
    Attribute,
    /// An event of a span.
    Event,
    /// A label of remote write.
    Label,
    /// A message without records.
    Message(Form),
    /// A message with records in it.
    Envelope(Form),
    /// A message that has an ordinal.
    Record(Form),
    /// A metric, of whose lists of points only the last one counts.
    Metric,
    /// A list of points.
    Points(Form),
    /// A native histogram of remote write. It is a record whose ordinal follows those of the floats.
    NativeHistogram,
}

use Holds::{Attribute, Envelope, Id, Label, Message, Number, Numbers, Points, Record, Text};

const TRACE_ID: Holds = Id(16);
const SPAN_ID: Holds = Id(8);

/// An export request whose scopes hold `$records`.
macro_rules! export_of {
    ($records:expr) => {
        &[(
            export_request::RESOURCES,
            Envelope(&[
                (resource_records::RESOURCE, Message(RESOURCE)),
                (resource_records::SCHEMA_URL, Text),
                (
                    resource_records::SCOPES,
                    Envelope(&[
                        (scope_records::RECORDS, $records),
                        (scope_records::SCOPE, Message(SCOPE)),
                        (scope_records::SCHEMA_URL, Text),
                    ]),
                ),
            ]),
        )]
    };
}

impl RequestForm {
    pub(crate) fn fields(self) -> Form {
        match self {
            RequestForm::Otlp(Telemetry::Logs) | RequestForm::Loki | RequestForm::Syslog => {
                export_of!(Record(LOG_RECORD))
            }
            RequestForm::Otlp(Telemetry::Spans) | RequestForm::Zipkin => export_of!(Record(SPAN)),
            RequestForm::Otlp(Telemetry::Metrics) => export_of!(Holds::Metric),
            RequestForm::RemoteWrite => WRITE_REQUEST,
        }
    }
}

const RESOURCE: Form = &[
    (resource::ATTRIBUTES, Attribute),
    (resource::DROPPED_ATTRIBUTES_COUNT, Number),
    (resource::ENTITY_REFS, Message(ENTITY_REF)),
];

const ENTITY_REF: Form = &[
    (entity_ref::SCHEMA_URL, Text),
    (entity_ref::TYPE, Text),
    (entity_ref::ID_KEYS, Text),
    (entity_ref::DESCRIPTION_KEYS, Text),
];

const SCOPE: Form = &[
    (scope::NAME, Text),
    (scope::VERSION, Text),
    (scope::ATTRIBUTES, Attribute),
    (scope::DROPPED_ATTRIBUTES_COUNT, Number),
];

const LOG_RECORD: Form = &[
    (log_record::ATTRIBUTES, Attribute),
    (log_record::TIME_UNIX_NANO, Number),
    (log_record::OBSERVED_TIME_UNIX_NANO, Number),
    (log_record::SEVERITY_NUMBER, Number),
    (log_record::SEVERITY_TEXT, Text),
    (log_record::BODY, Holds::Value),
    (log_record::DROPPED_ATTRIBUTES_COUNT, Number),
    (log_record::FLAGS, Number),
    (log_record::TRACE_ID, TRACE_ID),
    (log_record::SPAN_ID, SPAN_ID),
    (log_record::EVENT_NAME, Text),
];

const SPAN: Form = &[
    (span::ATTRIBUTES, Attribute),
    (span::TRACE_ID, TRACE_ID),
    (span::SPAN_ID, SPAN_ID),
    (span::TRACE_STATE, Text),
    (span::PARENT_SPAN_ID, SPAN_ID),
    (span::NAME, Text),
    (span::KIND, Number),
    (span::START_TIME_UNIX_NANO, Number),
    (span::END_TIME_UNIX_NANO, Number),
    (span::DROPPED_ATTRIBUTES_COUNT, Number),
    (span::EVENTS, Holds::Event),
    (span::DROPPED_EVENTS_COUNT, Number),
    (span::LINKS, Message(SPAN_LINK)),
    (span::DROPPED_LINKS_COUNT, Number),
    (span::STATUS, Message(&[(span_status::MESSAGE, Text), (span_status::CODE, Number)])),
    (span::FLAGS, Number),
];

pub(crate) const SPAN_EVENT: Form = &[
    (span_event::TIME_UNIX_NANO, Number),
    (span_event::NAME, Text),
    (span_event::ATTRIBUTES, Attribute),
    (span_event::DROPPED_ATTRIBUTES_COUNT, Number),
];

const SPAN_LINK: Form = &[
    (span_link::TRACE_ID, TRACE_ID),
    (span_link::SPAN_ID, SPAN_ID),
    (span_link::TRACE_STATE, Text),
    (span_link::ATTRIBUTES, Attribute),
    (span_link::DROPPED_ATTRIBUTES_COUNT, Number),
    (span_link::FLAGS, Number),
];

/// A list of points of the form `$point`.
macro_rules! points_of {
    ($point:expr) => {
        Points(&[
            (metric_data::DATA_POINTS, Record($point)),
            (metric_data::AGGREGATION_TEMPORALITY, Number),
            (metric_data::IS_MONOTONIC, Number),
        ])
    };
}

pub(crate) const METRIC: Form = &[
    (metric::NAME, Text),
    (metric::DESCRIPTION, Text),
    (metric::UNIT, Text),
    (metric::GAUGE, points_of!(NUMBER_POINT)),
    (metric::SUM, points_of!(NUMBER_POINT)),
    (metric::HISTOGRAM, points_of!(HISTOGRAM_POINT)),
    (metric::EXPONENTIAL_HISTOGRAM, points_of!(EXPONENTIAL_POINT)),
    (metric::SUMMARY, points_of!(SUMMARY_POINT)),
    (metric::METADATA, Attribute),
];

const NUMBER_POINT: Form = &[
    (number_point::ATTRIBUTES, Attribute),
    (point::START_TIME_UNIX_NANO, Number),
    (point::TIME_UNIX_NANO, Number),
    (number_point::AS_DOUBLE, Number),
    (number_point::AS_INT, Number),
    (number_point::EXEMPLARS, Message(EXEMPLAR)),
    (number_point::FLAGS, Number),
];

const HISTOGRAM_POINT: Form = &[
    (histogram_point::ATTRIBUTES, Attribute),
    (point::START_TIME_UNIX_NANO, Number),
    (point::TIME_UNIX_NANO, Number),
    (histogram_point::COUNT, Number),
    (histogram_point::SUM, Number),
    (histogram_point::BUCKET_COUNTS, Numbers),
    (histogram_point::EXPLICIT_BOUNDS, Numbers),
    (histogram_point::EXEMPLARS, Message(EXEMPLAR)),
    (histogram_point::FLAGS, Number),
    (histogram_point::MIN, Number),
    (histogram_point::MAX, Number),
];

const EXPONENTIAL_POINT: Form = &[
    (exponential_point::ATTRIBUTES, Attribute),
    (point::START_TIME_UNIX_NANO, Number),
    (point::TIME_UNIX_NANO, Number),
    (exponential_point::COUNT, Number),
    (exponential_point::SUM, Number),
    (exponential_point::SCALE, Number),
    (exponential_point::ZERO_COUNT, Number),
    (exponential_point::POSITIVE, Message(BUCKETS)),
    (exponential_point::NEGATIVE, Message(BUCKETS)),
    (exponential_point::FLAGS, Number),
    (exponential_point::EXEMPLARS, Message(EXEMPLAR)),
    (exponential_point::MIN, Number),
    (exponential_point::MAX, Number),
    (exponential_point::ZERO_THRESHOLD, Number),
];

const BUCKETS: Form = &[(exponential_buckets::OFFSET, Number), (exponential_buckets::BUCKET_COUNTS, Numbers)];

const SUMMARY_POINT: Form = &[
    (summary_point::ATTRIBUTES, Attribute),
    (point::START_TIME_UNIX_NANO, Number),
    (point::TIME_UNIX_NANO, Number),
    (summary_point::COUNT, Number),
    (summary_point::SUM, Number),
    (summary_point::QUANTILE_VALUES, Message(&[(quantile_value::QUANTILE, Number), (quantile_value::VALUE, Number)])),
    (summary_point::FLAGS, Number),
];

const EXEMPLAR: Form = &[
    (exemplar::FILTERED_ATTRIBUTES, Attribute),
    (exemplar::TIME_UNIX_NANO, Number),
    (exemplar::AS_DOUBLE, Number),
    (exemplar::AS_INT, Number),
    (exemplar::SPAN_ID, SPAN_ID),
    (exemplar::TRACE_ID, TRACE_ID),
];

const WRITE_REQUEST: Form =
    &[(write_request::TIMESERIES, Envelope(TIME_SERIES)), (write_request::METADATA, Message(METADATA))];

const METADATA: Form = &[
    (metadata_fields::TYPE, Number),
    (metadata_fields::NAME, Text),
    (metadata_fields::HELP, Text),
    (metadata_fields::UNIT, Text),
];

const TIME_SERIES: Form = &[
    (time_series::LABELS, Label),
    (time_series::SAMPLES, Record(SAMPLE)),
    (time_series::EXEMPLARS, Message(WRITTEN_EXEMPLAR)),
    (time_series::HISTOGRAMS, Holds::NativeHistogram),
    (time_series::START_TIMESTAMP, Number),
];

const SAMPLE: Form = &[(sample::VALUE, Number), (sample::TIMESTAMP, Number), (sample::START_TIMESTAMP, Number)];

const WRITTEN_EXEMPLAR: Form =
    &[(written_exemplar::LABELS, Label), (written_exemplar::VALUE, Number), (written_exemplar::TIMESTAMP, Number)];

pub(crate) const NATIVE_HISTOGRAM: Form = &[
    (histogram_fields::COUNT_INT, Number),
    (histogram_fields::COUNT_FLOAT, Number),
    (histogram_fields::SUM, Number),
    (histogram_fields::SCHEMA, Number),
    (histogram_fields::ZERO_THRESHOLD, Number),
    (histogram_fields::ZERO_COUNT_INT, Number),
    (histogram_fields::ZERO_COUNT_FLOAT, Number),
    (histogram_fields::NEGATIVE_SPANS, Message(BUCKET_SPAN)),
    (histogram_fields::NEGATIVE_DELTAS, Numbers),
    (histogram_fields::NEGATIVE_COUNTS, Numbers),
    (histogram_fields::POSITIVE_SPANS, Message(BUCKET_SPAN)),
    (histogram_fields::POSITIVE_DELTAS, Numbers),
    (histogram_fields::POSITIVE_COUNTS, Numbers),
    (histogram_fields::RESET_HINT, Number),
    (histogram_fields::TIMESTAMP, Number),
    (histogram_fields::CUSTOM_VALUES, Numbers),
    (histogram_fields::START_TIMESTAMP, Number),
];

const BUCKET_SPAN: Form = &[(bucket_span::OFFSET, Number), (bucket_span::LENGTH, Number)];
