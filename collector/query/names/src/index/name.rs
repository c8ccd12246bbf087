//! A name, and the kinds of things that have one.

use model::{ServiceId, ServiceNames};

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
    /// The service that this is, or is an operation of, if it states a namespace. In responses, it is part of the label.
    pub service: Option<Box<ServiceId>>,
}

impl Name {
    pub(super) fn new(kind: NameKind, text: &str) -> Name {
        Name::within(kind, "", text)
    }

    pub(super) fn within(kind: NameKind, parent: &str, text: &str) -> Name {
        Name { kind, text: text.into(), parent: parent.into(), metric_type: "", help: "".into(), service: None }
    }

    /// The name of a service, or of one of its operations.
    pub(super) fn for_service(id: &ServiceId, operation: Option<&str>) -> Name {
        let has_namespace = !id.namespace.is_empty() || !id.k8s_namespace.is_empty();
        let service = has_namespace.then(|| Box::new(id.clone()));
        match operation {
            Some(operation) => Name { service, ..Name::within(NameKind::Operation, &id.name, operation) },
            None => Name { service, ..Name::new(NameKind::Service, &id.name) },
        }
    }

    /// Returns this name with the label of its service; `None` when it states no namespace and so stays unchanged.
    pub(super) fn labelled(&self, names: &ServiceNames) -> Option<Name> {
        let label = names.label(self.service.as_ref()?);
        Some(match self.kind == NameKind::Service {
            true => Name::new(self.kind, &label),
            false => Name::within(self.kind, &label, &self.text),
        })
    }
}
