//! The programs and libraries that send metrics.

/// A receiver, an exporter, an agent or a library.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sender {
    /// What to run, or to add to a service. Empty if many packages send its metrics.
    pub name: &'static str,
    /// The `telemetry.sdk.language` of the processes that it runs in; empty if it works for any.
    pub language: &'static str,
    /// The names that it uses.
    pub vocabulary: Vocabulary,
    /// What it reports on.
    pub role: Role,
}

/// A family of metric and label names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Vocabulary {
    /// OpenTelemetry's SDKs, and the receivers of its Collector.
    OpenTelemetry,
    /// The exporters and clients that Prometheus scrapes.
    Prometheus,
}

/// Senders that stand in for each other. While one of a role reports, the objects that it leaves out are gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Role {
    /// It reports on its machine.
    Host,
    /// It reports what the containers of its machine use.
    Usage,
    /// It reports the state of a cluster.
    State,
    /// It reports on its process.
    Process,
}

impl Sender {
    /// Any sender of OpenTelemetry's names.
    pub(crate) const ANY_SDK: Sender = Sender::pushed("", Role::Process);
    /// Any sender of Prometheus' names.
    pub(crate) const ANY_CLIENT: Sender = Sender::scraped("", Role::Process);

    pub(crate) const fn pushed(name: &'static str, role: Role) -> Sender {
        Sender { name, language: "", vocabulary: Vocabulary::OpenTelemetry, role }
    }

    pub(crate) const fn scraped(name: &'static str, role: Role) -> Sender {
        Sender { name, language: "", vocabulary: Vocabulary::Prometheus, role }
    }

    /// Whether its metrics must be scraped.
    pub fn is_scraped(self) -> bool {
        self.vocabulary == Vocabulary::Prometheus
    }
}

impl Vocabulary {
    /// The name in API responses.
    pub fn name(self) -> &'static str {
        match self {
            Vocabulary::OpenTelemetry => "opentelemetry",
            Vocabulary::Prometheus => "prometheus",
        }
    }
}
