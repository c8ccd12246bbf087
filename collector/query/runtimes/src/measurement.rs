//! The table of measurements: what is measured in a process, and which metrics of which library it is read from.
//!
//! The web UI and the CLI know only measurements. docs/reference/runtimes.md lists the same metrics.
//!
//! Start at [`Source::query`]. The rows are in [`table`].

mod table;

/// The labels that say which process a series is about.
pub(crate) const TARGET_LABELS: &str = "instance, namespace, pod, k8s_namespace_name, k8s_pod_name, host_name";
/// The containers that run beside the service in its pod.
pub(crate) const SIDECARS: [&str; 3] = ["POD", "istio-proxy", "linkerd-proxy"];

/// Something that is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Measurement {
    /// The bytes of the heap that are in use. The rest of a runtime's memory does not count.
    Heap,
    /// The bytes that the heap may grow to.
    HeapLimit,
    /// The share of its limit that the heap keeps after a collection.
    HeapAfterGc,
    /// The share of the time in which garbage collection stops the program.
    GcTime,
    /// Garbage collections per second.
    GcCount,
    /// Threads, or goroutines.
    Threads,
    /// The share of the request threads that are busy, or of the time in which an event loop is.
    Workers,
    /// The connections of a pool that are in use.
    Pool,
    /// The connections that a pool may have.
    PoolLimit,
    /// The requests that wait for a connection.
    PoolWaiting,
    /// The bytes that the container or the process uses.
    Memory,
    /// The bytes that the container may use.
    MemoryLimit,
    /// The cores in use.
    Cpu,
    /// The restarts of the container.
    Restarts,
    /// The seconds since the start.
    Uptime,
    /// The start, in seconds since 1970.
    StartTime,
    /// The counter behind [`Measurement::Cpu`], which falls at a restart. It has no rows of its own.
    CpuTime,
    /// When a process last reported its memory or its threads, in seconds since 1970. It has no rows of its own.
    SampleTime,
}

/// A library or an agent that sends metrics.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sender {
    /// The `telemetry.sdk.language` of its processes; empty if it works for any.
    pub language: &'static str,
    /// What to add to the service.
    pub name: &'static str,
    /// Its metrics must be scraped.
    pub is_scraped: bool,
}

/// One way to read a measurement.
#[derive(Debug, Clone, Copy)]
pub struct Source {
    /// What it gives.
    pub measurement: Measurement,
    /// The name of its main metric in PromQL.
    pub metric: &'static str,
    /// What sends it.
    pub senders: &'static [Sender],
    /// The label that names a connection pool; empty for other measurements.
    pub(crate) pool_label: &'static str,
    /// The matchers that its selector has besides the name.
    matchers: &'static str,
    /// The labels whose series are added up. Series that differ otherwise are copies, as from two replicas of Prometheus.
    parts: &'static str,
    form: Form,
}

/// How the values follow from the samples.
#[derive(Debug, Clone, Copy)]
enum Form {
    /// They are the samples.
    Gauge,
    /// They are the samples that set a limit. Libraries write "no limit" as -1, 0 or the largest integer.
    Limit,
    /// They are the growth per second of a counter in seconds, or of a count.
    Rate,
    /// The same for a counter whose unit is this many times smaller.
    ScaledRate(&'static str),
    /// They are the samples divided by those of this metric.
    ShareOf(&'static str),
    /// They are the result of this query, in which `$` stands for the matchers of the service.
    Expression(&'static str),
}

impl Measurement {
    /// Its sources. For each instance, the first that has data counts.
    pub fn sources(self) -> impl Iterator<Item = &'static Source> {
        Source::all().iter().filter(move |source| source.measurement == self)
    }

    /// Whether any container reports it, whatever runs inside.
    fn is_general(self) -> bool {
        use Measurement::{Cpu, Memory, MemoryLimit, Restarts, StartTime, Uptime};
        matches!(self, Memory | MemoryLimit | Cpu | Restarts | Uptime | StartTime)
    }
}

impl Source {
    /// The whole table.
    pub fn all() -> &'static [Source] {
        table::SOURCES
    }

    /// Whether a container's runtime reports it, and not the process.
    pub(crate) fn is_of_container(&self) -> bool {
        self.metric.starts_with("container_")
    }

    /// The PromQL for its values, with one series for each process and pool. Rates are taken over `window_s` seconds.
    pub(crate) fn query(&self, scope: &str, window_s: i64) -> String {
        let selector = self.selector(self.metric, scope);
        // The second rate is for counters that come only once a minute.
        let rate = format!("rate({selector}[{window_s}s]) or irate({selector}[150s])");
        match self.form {
            Form::Gauge => self.by_target(&selector),
            Form::Limit => self.by_target(&format!("{selector} > 0 < 1e18")),
            Form::Rate => self.by_target(&rate),
            Form::ScaledRate(divisor) => format!("{} / {divisor}", self.by_target(&rate)),
            Form::ShareOf(limit) => {
                self.by_target(&format!("{selector} / ({} > 0 < 1e18)", self.selector(limit, scope)))
            }
            Form::Expression(template) => self.by_target(&template.replace('$', scope)),
        }
    }

    /// The PromQL for the samples of its main metric.
    pub(crate) fn samples_query(&self, scope: &str) -> String {
        self.by_target(&self.selector(self.metric, scope))
    }

    /// The PromQL for the times of those samples.
    pub(crate) fn sample_times_query(&self, scope: &str) -> String {
        format!("max by ({TARGET_LABELS}) (timestamp({}))", self.selector(self.metric, scope))
    }

    fn selector(&self, metric: &str, scope: &str) -> String {
        let mut matchers = vec![scope.to_owned()];
        if !self.matchers.is_empty() {
            matchers.push(self.matchers.to_owned());
        }
        if self.measurement.is_general() {
            let sidecars = SIDECARS.join("|");
            matchers.push(format!(r#"container!~"{sidecars}", k8s_container_name!~"{sidecars}""#));
        }
        format!("{metric}{{{}}}", matchers.join(", "))
    }

    fn by_target(&self, series: &str) -> String {
        let labels = match self.pool_label {
            "" => TARGET_LABELS.to_owned(),
            pool => format!("{TARGET_LABELS}, {pool}"),
        };
        match self.parts {
            "" => format!("max by ({labels}) ({series})"),
            parts => format!("max by ({labels}) (sum without ({parts}) ({series}))"),
        }
    }
}
