//! A name, and the kinds of things that have one.

/// What a name stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum NameKind {
    /// A service that sends logs or spans, or the `job` of metrics.
    Service,
    /// The name of a service's spans.
    Operation,
    /// A metric; the series of a histogram or summary are one.
    Metric,
    /// A topic of a queue-bridge.
    Topic,
    /// A namespace of a cache-proxy.
    Namespace,
    /// A field of records as a query writes it, or a label of metrics.
    Field,
    /// A frequent value of a field.
    Value,
}

impl NameKind {
    /// All kinds.
    pub const ALL: [NameKind; 7] = [
        NameKind::Service,
        NameKind::Operation,
        NameKind::Metric,
        NameKind::Topic,
        NameKind::Namespace,
        NameKind::Field,
        NameKind::Value,
    ];

    /// Is added to the cost of a match, so that a service comes before a value that matches equally well. Always less
    /// than the difference between a whole name and a prefix.
    pub(super) fn cost(self) -> u16 {
        match self {
            NameKind::Service => 0,
            NameKind::Operation | NameKind::Metric | NameKind::Topic | NameKind::Namespace => 8,
            NameKind::Field => 10,
            NameKind::Value => 18,
        }
    }
}

/// Something that has a name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Name {
    /// What it stands for.
    pub kind: NameKind,
    /// The name itself.
    pub text: Box<str>,
    /// The service of an operation, the field of a value, or the bridge of a topic or namespace; otherwise empty.
    pub parent: Box<str>,
    /// The type of a metric, such as `counter`; empty when it is not known.
    pub metric_type: &'static str,
    /// The help text of a metric.
    pub help: Box<str>,
}

impl Name {
    pub(super) fn new(kind: NameKind, text: &str) -> Name {
        Name::within(kind, "", text)
    }

    pub(super) fn within(kind: NameKind, parent: &str, text: &str) -> Name {
        Name { kind, text: text.into(), parent: parent.into(), metric_type: "", help: "".into() }
    }
}
