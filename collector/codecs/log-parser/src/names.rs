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
    let (meaning, rank) = match path {
        "levelname" | "level_name" | "_level_name" | "severity_text" | "SeverityText" | "error_severity" | "@l" => {
            (Meaning::Level, 0)
        }
        "level" | "log.level" | "@level" => (Meaning::Level, 1),
        "Level" | "LEVEL" | "lvl" => (Meaning::Level, 2),
        "severity" | "Severity" | "level.label" => (Meaning::Level, 3),
        "loglevel" | "logLevel" | "LogLevel" | "log_level" | "record.level.name" => (Meaning::Level, 4),
        "s" => (Meaning::MongoLevel, 0),

        "@t" => (Meaning::SerilogTime, 0),
        "@timestamp" | "timestamp" | "Timestamp" | "instant" | "timeMillis" | "msec" => (Meaning::Time, 0),
        "time" | "Time" | "ts" | "asctime" | "time_iso8601" | "time_local" => (Meaning::Time, 1),
        "timestampSeconds" | "datetime" | "t" | "record.time" => (Meaning::Time, 2),
        "start_time" => (Meaning::StartTime, 0),
        "date" => (Meaning::Date, 0),

        "trace_id"
        | "traceId"
        | "traceID"
        | "traceid"
        | "TraceId"
        | "TraceID"
        | "trace.id"
        | "trace-id"
        | "@tr"
        | "otelTraceID"
        | "otel_trace_id"
        | "otel.trace_id"
        | "logging.googleapis.com/trace" => (Meaning::TraceId, 0),
        "span_id"
        | "spanId"
        | "spanID"
        | "spanid"
        | "SpanId"
        | "SpanID"
        | "span.id"
        | "span-id"
        | "@sp"
        | "otelSpanID"
        | "otel_span_id"
        | "otel.span_id"
        | "logging.googleapis.com/spanId" => (Meaning::SpanId, 0),
        "traceparent" | "http_traceparent" => (Meaning::Traceparent, 1),
        "X-B3-TraceId" | "x-b3-traceid" | "x_b3_traceid" => (Meaning::TraceId, 2),
        "X-B3-SpanId" | "x-b3-spanid" | "x_b3_spanid" => (Meaning::SpanId, 2),
        "dd.trace_id" => (Meaning::DatadogTraceId, 3),
        "dd.span_id" => (Meaning::DatadogSpanId, 3),

        "response_code" | "http.response.status_code" | "http.status_code" | "httpRequest.status" => {
            (Meaning::Status, 0)
        }
        "status" | "status_code" | "statusCode" | "DownstreamStatus" => (Meaning::Status, 1),
        "method"
        | "request"
        | "request_method"
        | "request_uri"
        | "uri"
        | "path"
        | "http_method"
        | "remote_addr"
        | "RequestMethod"
        | "http.method"
        | "http.request.method"
        | "httpRequest.requestMethod" => (Meaning::Request, 0),
        "response_flags" => (Meaning::ResponseFlags, 0),

        "exception" | "Exception" | "_exception" | "@x" | "exc_info" | "thrown" | "throwable" => (Meaning::Thrown, 2),
        "error" | "err" => (Meaning::Thrown, 3),
        "exception.type"
        | "exception.name"
        | "exception.class"
        | "_exception.class"
        | "exception.exception_class"
        | "exception.exc_type"
        | "error.type"
        | "error.kind"
        | "err.type"
        | "thrown.name"
        | "throwable.className"
        | "exception_class" => (Meaning::Text(Text::ExceptionType), 0),
        "error.name" | "err.name" | "record.exception.type" => (Meaning::Text(Text::ExceptionType), 1),
        "exception.message"
        | "exception.exception_message"
        | "exception.exc_value"
        | "_exception.message"
        | "error.message"
        | "err.message"
        | "thrown.message"
        | "throwable.message"
        | "record.exception.value"
        | "exception_message" => (Meaning::Text(Text::ExceptionMessage), 0),
        "exception.stacktrace"
        | "exception.stack_trace"
        | "exception.frames"
        | "_exception.stackTrace"
        | "error.stack_trace"
        | "error.stack"
        | "err.stack"
        | "thrown.extendedStackTrace"
        | "throwable.stepArray" => (Meaning::Text(Text::StackTrace), 0),
        "stack_trace" | "stacktrace" | "stackTrace" | "stack" | "backtrace" => (Meaning::Text(Text::StackTrace), 1),

        "service.name" => (Meaning::Text(Text::Service), 0),
        "kubernetes.pod_name" => (Meaning::Text(Text::Pod), 0),
        "kubernetes.pod_id" => (Meaning::Text(Text::PodUid), 0),
        "kubernetes.namespace_name" => (Meaning::Text(Text::Namespace), 0),
        "kubernetes.container_name" => (Meaning::Text(Text::Container), 0),
        "kubernetes.host" => (Meaning::Text(Text::Node), 0),
        "kubernetes.labels.app.kubernetes.io/name" => (Meaning::Text(Text::NameLabel), 0),
        "kubernetes.labels.service.istio.io/canonical-name" => (Meaning::Text(Text::CanonicalLabel), 0),
        "kubernetes.labels.app" => (Meaning::Text(Text::AppLabel), 0),
        "kubernetes.labels.pod-template-hash" => (Meaning::Text(Text::TemplateHash), 0),
        "kubernetes.labels.job-name" => (Meaning::Text(Text::Job), 0),
        "kubernetes.annotations.resource.opentelemetry.io/service.name" => (Meaning::Text(Text::ServiceAnnotation), 0),

        "kubernetes"
        | "kubernetes.labels"
        | "kubernetes.annotations"
        | "service"
        | "trace"
        | "span"
        | "otel"
        | "ecs"
        | "dd"
        | "record"
        | "record.level"
        | "record.exception"
        | "http"
        | "http.request"
        | "http.response"
        | "httpRequest" => (Meaning::Object, 0),
        "mdc" | "MDC" | "contextMap" | "context" | "named_tags" | "labels" | "Properties" | "extra" | "fields"
        | "Scopes" | "record.extra" => (Meaning::Context, 0),
        "log_processed" => (Meaning::Parsed, 0),
        "log" => (Meaning::Log, 0),
        "message" => (Meaning::Message, 0),
        "stream" => (Meaning::Stream, 0),
        "msg" => (Meaning::Msg, 0),
        "pid" | "hostname" => (Meaning::Process, 0),
        "ecs.version" => (Meaning::EcsVersion, 0),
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
