//! What loggers and agents call their fields.
//!
//! A name is a path with dots, so `{"log.level":…}` and `{"log":{"level":…}}` are the same. An object is entered only if
//! its own name is listed.

/// What a field means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Meaning {
    Level,
    /// MongoDB's letter for a level.
    MongoLevel,
    Time,
    /// A time that counts only in an access log.
    StartTime,
    /// A time that counts only in an access log and in Fluent Bit's wrapper.
    Date,
    /// Serilog's time. Its compact format omits the level of informational records.
    SerilogTime,
    TraceId,
    SpanId,
    DatadogTraceId,
    DatadogSpanId,
    Traceparent,
    /// The status of an HTTP response, or Datadog's level.
    Status,
    /// A field that shows that the line is an access log.
    Request,
    /// Envoy's reasons for a failure.
    ResponseFlags,
    Text(Text),
    /// An exception as one text, or an object with its parts.
    Thrown,
    /// An object whose members are named by their path.
    Object,
    /// An object, or a list of objects, that may hold the ids under their usual names.
    Context,
    /// An object that is the parsed line.
    Parsed,
    /// The line within a wrapper, or the `log` object of ECS.
    Log,
    /// The line within a wrapper that has a [`Meaning::Stream`].
    Message,
    /// `stdout` or `stderr`. It marks a wrapper, and says nothing about the level.
    Stream,
    /// The message, as pino and Bunyan call it.
    Msg,
    /// The process or host, as pino and Bunyan call them.
    Process,
    /// It marks a line whose `service.name` is its writer's.
    EcsVersion,
    /// It marks a line of Kong, whose `service.name` is the upstream's.
    KongLatency,
}

impl Meaning {
    /// True when the field only tells whether a number is a level.
    pub(crate) fn is_only_a_clue(self) -> bool {
        matches!(self, Meaning::Msg | Meaning::Process)
    }

    /// True when the field adds nothing to a record that a logging library gave a severity and a time.
    pub(crate) fn is_only_for_lines(self) -> bool {
        use Meaning::{
            Date, Message, MongoLevel, Request, ResponseFlags, SerilogTime, StartTime, Status, Stream, Time,
        };
        self.is_only_a_clue()
            || matches!(self, Status | Request | ResponseFlags | MongoLevel | Message | Stream)
            || matches!(self, Time | SerilogTime | StartTime | Date)
    }
}

/// A field that is kept as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Text {
    ExceptionType,
    ExceptionMessage,
    StackTrace,
    Service,
    Pod,
    PodUid,
    Namespace,
    Container,
    Node,
    CanonicalLabel,
    NameLabel,
    AppLabel,
    ServiceAnnotation,
    TemplateHash,
    Job,
}

impl Text {
    pub(crate) const COUNT: usize = Text::Job as usize + 1;

    pub(crate) fn is_of_exception(self) -> bool {
        matches!(self, Text::ExceptionType | Text::ExceptionMessage | Text::StackTrace)
    }
}

/// A known field.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Name {
    pub(crate) meaning: Meaning,
    /// Of several fields with one meaning the lowest rank counts, and then the first.
    pub(crate) rank: u8,
}

/// The field with this path.
pub(crate) fn classify(path: &str) -> Option<Name> {
    // A match on bytes compiles to a tree of switches, and one on strings to a comparison with each of them.
    let (meaning, rank) = match path.as_bytes() {
        b"levelname" | b"level_name" | b"_level_name" | b"severity_text" | b"SeverityText" | b"error_severity"
        | b"@l" => (Meaning::Level, 0),
        b"level" | b"log.level" | b"@level" => (Meaning::Level, 1),
        b"Level" | b"LEVEL" | b"lvl" => (Meaning::Level, 2),
        b"severity" | b"Severity" | b"level.label" => (Meaning::Level, 3),
        b"loglevel" | b"logLevel" | b"LogLevel" | b"log_level" | b"record.level.name" => (Meaning::Level, 4),
        b"s" => (Meaning::MongoLevel, 0),

        b"@t" => (Meaning::SerilogTime, 0),
        b"@timestamp" | b"timestamp" | b"Timestamp" | b"instant" | b"timeMillis" | b"msec" => (Meaning::Time, 0),
        b"time" | b"Time" | b"ts" | b"asctime" | b"time_iso8601" | b"time_local" => (Meaning::Time, 1),
        b"timestampSeconds" | b"datetime" | b"t" | b"record.time" => (Meaning::Time, 2),
        b"start_time" | b"started_at" => (Meaning::StartTime, 0),
        b"date" => (Meaning::Date, 0),

        b"trace_id"
        | b"traceId"
        | b"traceID"
        | b"traceid"
        | b"TraceId"
        | b"TraceID"
        | b"trace.id"
        | b"trace-id"
        | b"@tr"
        | b"otelTraceID"
        | b"otel_trace_id"
        | b"otel.trace_id"
        | b"logging.googleapis.com/trace" => (Meaning::TraceId, 0),
        b"span_id"
        | b"spanId"
        | b"spanID"
        | b"spanid"
        | b"SpanId"
        | b"SpanID"
        | b"span.id"
        | b"span-id"
        | b"@sp"
        | b"otelSpanID"
        | b"otel_span_id"
        | b"otel.span_id"
        | b"logging.googleapis.com/spanId" => (Meaning::SpanId, 0),
        b"traceparent" | b"http_traceparent" => (Meaning::Traceparent, 1),
        b"X-B3-TraceId" | b"x-b3-traceid" | b"x_b3_traceid" => (Meaning::TraceId, 2),
        b"X-B3-SpanId" | b"x-b3-spanid" | b"x_b3_spanid" => (Meaning::SpanId, 2),
        b"dd.trace_id" => (Meaning::DatadogTraceId, 3),
        b"dd.span_id" => (Meaning::DatadogSpanId, 3),

        b"response_code"
        | b"response.status"
        | b"http.response.status_code"
        | b"http.status_code"
        | b"httpRequest.status" => (Meaning::Status, 0),
        b"status" | b"status_code" | b"statusCode" | b"DownstreamStatus" => (Meaning::Status, 1),
        b"method"
        | b"request"
        | b"request_method"
        | b"request.method"
        | b"request_uri"
        | b"uri"
        | b"path"
        | b"http_method"
        | b"remote_addr"
        | b"RequestMethod"
        | b"http.method"
        | b"http.request.method"
        | b"httpRequest.requestMethod" => (Meaning::Request, 0),
        b"response_flags" => (Meaning::ResponseFlags, 0),

        b"exception" | b"Exception" | b"_exception" | b"@x" | b"exc_info" | b"thrown" | b"throwable" => {
            (Meaning::Thrown, 2)
        }
        b"error" | b"err" => (Meaning::Thrown, 3),
        b"exception.type"
        | b"exception.name"
        | b"exception.class"
        | b"_exception.class"
        | b"exception.exception_class"
        | b"exception.exc_type"
        | b"error.type"
        | b"error.kind"
        | b"err.type"
        | b"thrown.name"
        | b"throwable.className"
        | b"exception_class" => (Meaning::Text(Text::ExceptionType), 0),
        b"error.name" | b"err.name" | b"record.exception.type" => (Meaning::Text(Text::ExceptionType), 1),
        b"exception.message"
        | b"exception.exception_message"
        | b"exception.exc_value"
        | b"_exception.message"
        | b"error.message"
        | b"err.message"
        | b"thrown.message"
        | b"throwable.message"
        | b"record.exception.value"
        | b"exception_message" => (Meaning::Text(Text::ExceptionMessage), 0),
        b"exception.stacktrace"
        | b"exception.stack_trace"
        | b"exception.frames"
        | b"_exception.stackTrace"
        | b"error.stack_trace"
        | b"error.stack"
        | b"err.stack"
        | b"thrown.extendedStackTrace"
        | b"throwable.stepArray" => (Meaning::Text(Text::StackTrace), 0),
        b"stack_trace" | b"stacktrace" | b"stackTrace" | b"stack" | b"backtrace" => {
            (Meaning::Text(Text::StackTrace), 1)
        }

        b"service.name" => (Meaning::Text(Text::Service), 0),
        // Fluent Bit's name, and Filebeat's. Both may replace the dots in the key of a label.
        b"kubernetes.pod_name" | b"kubernetes.pod.name" => (Meaning::Text(Text::Pod), 0),
        b"kubernetes.pod_id" | b"kubernetes.pod.uid" => (Meaning::Text(Text::PodUid), 0),
        b"kubernetes.namespace_name" | b"kubernetes.namespace" => (Meaning::Text(Text::Namespace), 0),
        b"kubernetes.container_name" | b"kubernetes.container.name" => (Meaning::Text(Text::Container), 0),
        b"kubernetes.host" | b"kubernetes.node.name" => (Meaning::Text(Text::Node), 0),
        b"kubernetes.labels.app.kubernetes.io/name" | b"kubernetes.labels.app_kubernetes_io/name" => {
            (Meaning::Text(Text::NameLabel), 0)
        }
        b"kubernetes.labels.service.istio.io/canonical-name" | b"kubernetes.labels.service_istio_io/canonical-name" => {
            (Meaning::Text(Text::CanonicalLabel), 0)
        }
        b"kubernetes.labels.app" => (Meaning::Text(Text::AppLabel), 0),
        b"kubernetes.labels.pod-template-hash" => (Meaning::Text(Text::TemplateHash), 0),
        b"kubernetes.labels.job-name" => (Meaning::Text(Text::Job), 0),
        b"kubernetes.annotations.resource.opentelemetry.io/service.name"
        | b"kubernetes.annotations.resource_opentelemetry_io/service_name" => {
            (Meaning::Text(Text::ServiceAnnotation), 0)
        }

        b"kubernetes"
        | b"kubernetes.pod"
        | b"kubernetes.container"
        | b"kubernetes.node"
        | b"kubernetes.labels"
        | b"kubernetes.annotations"
        | b"service"
        | b"trace"
        | b"span"
        | b"otel"
        | b"ecs"
        | b"dd"
        | b"record"
        | b"record.level"
        | b"record.exception"
        | b"http"
        | b"http.request"
        | b"http.response"
        | b"response"
        | b"latencies"
        | b"httpRequest" => (Meaning::Object, 0),
        b"mdc" | b"MDC" | b"contextMap" | b"context" | b"named_tags" | b"labels" | b"Properties" | b"extra"
        | b"fields" | b"Scopes" | b"record.extra" => (Meaning::Context, 0),
        b"log_processed" => (Meaning::Parsed, 0),
        b"log" => (Meaning::Log, 0),
        b"message" => (Meaning::Message, 0),
        b"stream" => (Meaning::Stream, 0),
        b"msg" => (Meaning::Msg, 0),
        b"pid" | b"hostname" => (Meaning::Process, 0),
        b"latencies.kong" => (Meaning::KongLatency, 0),
        b"ecs.version" => (Meaning::EcsVersion, 0),
        _ => return None,
    };
    Some(Name { meaning, rank })
}

/// True for a key under which loggers write the level.
pub fn is_level_key(key: &str) -> bool {
    key == "detected_level" || classify(key).is_some_and(|name| name.meaning == Meaning::Level)
}

/// The usual name of a key under which loggers write the id of a trace or a span.
pub fn id_key(key: &str) -> Option<&'static str> {
    let meaning = classify(key)?.meaning;
    let ids = [(Meaning::TraceId, "trace_id"), (Meaning::SpanId, "span_id"), (Meaning::Traceparent, "traceparent")];
    ids.into_iter().find(|(known, _)| *known == meaning).map(|(_, name)| name)
}

/// True for a key under which loggers write the time.
pub fn is_time_key(key: &str) -> bool {
    classify(key).is_some_and(|name| matches!(name.meaning, Meaning::Time | Meaning::SerilogTime))
}

/// Whether an attribute with this key can give a record another service. `is_text` is true if its value is a string.
pub fn may_name_service(key: &str, is_text: bool) -> bool {
    let Some(Name { meaning, .. }) = classify(key) else { return false };
    if let Meaning::Text(text) = meaning {
        return !text.is_of_exception();
    }
    let is_entered = meaning == Meaning::Object && !is_text;
    is_entered || matches!(meaning, Meaning::Log | Meaning::Parsed | Meaning::EcsVersion | Meaning::KongLatency)
}
