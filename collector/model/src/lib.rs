//! The collector's data model: log records, spans, metric points, and the filters that select them.
//!
//! This is the narrow waist: receivers translate wire formats into these types, languages are compiled into [`Filter`],
//! and stores and queries know nothing else. No wire format, query syntax or storage layout is known here. The readers of
//! structured bodies, [`json`] and [`logfmt`], are here because both ingestion and queries use them.
//!
//! Start at [`DecodedRecords`] for input, at [`Record`] for output, at [`Filter`] for selecting records and at [`Pipe`]
//! for processing the matches.

mod amount;
pub mod conventions;
mod decoded_metrics;
mod decoded_records;
mod derived_field;
mod environment;
mod filter;
pub mod gateway;
mod histogram;
mod ids;
mod interruptible_regex;
pub mod json;
pub mod limits;
pub mod logfmt;
mod message;
mod model_call;
mod peer;
mod pipe;
mod proxy;
mod quoted;
mod record;
mod regex_cost;
mod regex_error;
mod series;
mod service;
mod severity;
mod signal;
mod span;
mod stream;
mod telemetry;
mod text_column;
mod time_range;
mod trace_query;
mod value;
mod worker_threads;
mod zone;

pub use amount::{Amount, AmountKind};
pub use decoded_metrics::{
    DecodedMetrics, HistogramPoint, MetricHead, MetricKind, PointExemplar, PointValue, SummaryPoint, Temporality,
};
pub use decoded_records::{AttributeRows, DecodedRecords, SpanColumns};
pub use derived_field::{DerivedField, FieldSource};
pub use environment::{ENVIRONMENT_KEYS, ENVIRONMENT_LABELS, Environment, SeriesOfEnvironment};
pub use filter::body_path::BodyPath;
pub use filter::ip_range::IpRange;
pub use filter::path;
pub use filter::wildcard::Wildcard;
pub use filter::{AttributeScope, Comparison, Field, Filter, Literal, RangeEnd, RecordField, Term, TextTarget};
pub use histogram::{
    BoundsMatch, Bucket, BucketLayout, BucketRange, HISTOGRAM_SCALES, MixedLayouts, NativeHistogram, ResetHint,
    coarser_index, exponential_bound, exponential_index,
};
pub use ids::{CollectorId, IdError, SpanId, TraceId};
pub use interruptible_regex::{InterruptibleRegex, Spend};
pub use message::{EXCEPTION_KEYS, LineSyntax, MESSAGE_KEYS, WRAPPERS_MAX, message_in_body, message_without_body};
pub use model_call::{ModelCall, ModelCallReader, SENT_KIND_KEY, TOKEN_TYPES};
pub use peer::{PEER_KEYS, Peer, PeerKind};
pub use pipe::{ChosenField, GroupColumn, ParseSyntax, Pipe, SortKey, StatColumn, StatFunction, StatGroup};
pub use proxy::{PROXY_KEYS, PROXY_REFUSAL_KEY, PROXY_ROLE_KEY, ProxyFacts, ProxyRefusal, ProxyRole, host_of_cluster};
pub use quoted::find_closing_quote;
pub use record::{Record, RecordPosition};
pub use regex_cost::regex_cost;
pub use regex_error::RegexSyntaxError;
pub use series::{
    Exemplar, FoundSeries, LabelMatcher, LabelSet, LabelTest, NAME_LABEL, QueryWatch, STALE, Sample, SampleValue,
    Samples, SeriesError, SeriesNumber, SeriesSelection, SeriesSink, SeriesSource, StepWindows, is_stale,
};
pub use service::{
    EVENT_OBJECT_KIND_KEY, MARK_KEY, PROXIED_SERVICE_KEY, SHUTDOWN_KEY, ServiceId, ServiceNames, UNNAMED_SERVICE,
    is_placeholder_service,
};
pub use severity::{Level, Severity};
pub use signal::Signal;
pub use span::{
    AddedAttribute, AddedAttributes, CONNECT_CALL, DUPLICATE_CALL, LOGGED_REQUEST, NO_FAILURE, SAMPLE_RATE_KEY,
    SAMPLING_WEIGHT_MAX, Span, SpanKind, SpanStatus, sampling_weight,
};
pub use stream::{Attributes, EntityRef, Stream};
pub use telemetry::Telemetry;
pub use text_column::TextColumn;
pub use time_range::TimeRange;
pub use trace_query::{
    Aggregate, BinaryOperator, MetricFunction, MetricStage, Relation, RelationKind, SpanExpr, Spanset, TraceMetric,
};
pub use value::{Value, ValueKind};
pub use worker_threads::{Alone, WorkerThreads};
pub use zone::{Present, TimeStep, Zone};
