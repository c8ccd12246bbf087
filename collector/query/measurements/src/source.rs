//! One row of the catalogue, and the PromQL for its values.
//!
//! In the query of a row, `$` stands for further matchers: `up{$}`, or `node_cpu_seconds_total{$mode="idle"}`.
//!
//! Start at [`Source::query`].

use crate::measurement::Measurement;
use crate::sender::Sender;

/// Three minutes have two samples even if a counter comes only once a minute.
const SAFE_WINDOW_S: i64 = 180;

/// One way to read a measurement.
#[derive(Debug)]
pub struct Source {
    /// What it gives.
    pub measurement: Measurement,
    /// The name of its main metric in PromQL.
    pub metric: &'static str,
    /// What sends it, the preferred one first. Empty if a container's runtime does.
    pub senders: &'static [Sender],
    /// What must be switched on in the sender; empty if it is sent by default.
    pub option: &'static str,
    /// What a series is about.
    pub subject: Subject,
    /// How the values follow from the samples.
    pub form: Form,
    /// What tells several series of one subject apart.
    pub detail: Detail,
    /// It includes the page cache, which fills any limit, so a high value is no fault.
    pub includes_cache: bool,
    /// The matchers that a selector has besides the name.
    matchers: &'static str,
    /// The labels whose series are added up. Series that differ otherwise are copies, as from two replicas of Prometheus.
    parts: &'static str,
}

/// What a series is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "the others are the kinds of Kubernetes")]
pub enum Subject {
    /// A machine, as a program on it reports it.
    Host,
    /// A machine, as Kubernetes reports it.
    Node,
    Deployment,
    StatefulSet,
    DaemonSet,
    Job,
    ReplicaSet,
    Pod,
    Container,
    Claim,
    /// A process, or a container anywhere.
    Process,
    /// The consumer of a queue, which this label names.
    Consumer(&'static str),
}

/// How the values follow from the samples.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Form {
    /// They are the samples.
    Gauge,
    /// They are the samples that set a limit. Libraries write "no limit" as -1, 0 or the largest integer.
    Limit,
    /// They are the growth per second, divided by this number: 1,000 for milliseconds.
    Rate(f64),
    /// They are 1 where the sample is this code, and otherwise 0.
    Code(f64),
    /// They are the samples divided by the limit in this metric.
    ShareOf(&'static str),
    /// They are the result of this query.
    Expression(&'static str),
}

/// What tells several series of one subject apart, such as the mount point, the pool or the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// A subject has one series.
    None,
    /// The value of this label.
    Label(&'static str),
    /// This text.
    Fixed(&'static str),
}

impl Source {
    /// Its preferred sender.
    pub fn sender(&self) -> Sender {
        self.senders.first().copied().unwrap_or(Sender::ANY_SDK)
    }

    /// The label that holds its detail; empty without one.
    pub fn detail_label(&self) -> &'static str {
        match self.detail {
            Detail::Label(label) => label,
            Detail::None | Detail::Fixed(_) => "",
        }
    }

    /// The PromQL for its values. `matchers` narrow it, as in `pod="cart-0"`.
    pub fn query(&self, matchers: &[String]) -> String {
        self.query_over(matchers, SAFE_WINDOW_S)
    }

    /// Like [`Source::query`], with rates over `window_s` seconds.
    pub fn query_over(&self, matchers: &[String], window_s: i64) -> String {
        let selector = self.selector(matchers);
        match self.form {
            Form::Gauge => self.sum_parts(selector),
            Form::Limit => self.sum_parts(set_limits(&selector)),
            Form::Rate(1.0) => self.sum_parts(rate(&selector, window_s)),
            Form::Rate(divisor) => format!("({}) / {divisor}", self.sum_parts(rate(&selector, window_s))),
            Form::Code(code) => format!("{selector} == bool {code}"),
            Form::ShareOf(limit) => format!("{selector} / ({})", set_limits(&self.selector_of(limit, matchers))),
            Form::Expression(template) => fill(template, matchers),
        }
    }

    /// The PromQL for the samples of its main metric, with their parts added up.
    pub fn samples_query(&self, matchers: &[String]) -> String {
        self.sum_parts(self.selector(matchers))
    }

    /// The selector of its main metric.
    pub fn selector(&self, matchers: &[String]) -> String {
        self.selector_of(self.metric, matchers)
    }

    fn selector_of(&self, metric: &str, matchers: &[String]) -> String {
        fill(&format!("{metric}{{${}}}", self.matchers), matchers)
    }

    fn sum_parts(&self, series: String) -> String {
        if self.parts.is_empty() { series } else { format!("sum without ({}) ({series})", self.parts) }
    }
}

/// The words in which rows are written.
impl Source {
    /// A gauge of a process.
    pub(crate) const fn new(measurement: Measurement, metric: &'static str, senders: &'static [Sender]) -> Source {
        Source {
            measurement,
            metric,
            senders,
            option: "",
            subject: Subject::Process,
            form: Form::Gauge,
            detail: Detail::None,
            includes_cache: false,
            matchers: "",
            parts: "",
        }
    }

    pub(crate) const fn of(self, subject: Subject) -> Source {
        Source { subject, ..self }
    }

    pub(crate) const fn only(self, matchers: &'static str) -> Source {
        Source { matchers, ..self }
    }

    pub(crate) const fn summed(self, parts: &'static str) -> Source {
        Source { parts, ..self }
    }

    pub(crate) const fn by(self, label: &'static str) -> Source {
        Source { detail: Detail::Label(label), ..self }
    }

    pub(crate) const fn about(self, detail: &'static str) -> Source {
        Source { detail: Detail::Fixed(detail), ..self }
    }

    pub(crate) const fn needs(self, option: &'static str) -> Source {
        Source { option, ..self }
    }

    pub(crate) const fn with_cache(self) -> Source {
        Source { includes_cache: true, ..self }
    }

    pub(crate) const fn form(self, form: Form) -> Source {
        Source { form, ..self }
    }

    pub(crate) const fn counter(self) -> Source {
        self.form(Form::Rate(1.0))
    }

    pub(crate) const fn computed(self, query: &'static str) -> Source {
        self.form(Form::Expression(query))
    }
}

fn set_limits(selector: &str) -> String {
    format!("{selector} > 0 < 1e18")
}

fn rate(counter: &str, window_s: i64) -> String {
    let window = if window_s % 60 == 0 { format!("{}m", window_s / 60) } else { format!("{window_s}s") };
    if window_s >= SAFE_WINDOW_S {
        return format!("rate({counter}[{window}])");
    }
    // The second rate is for counters that come only once a minute.
    format!("rate({counter}[{window}]) or irate({counter}[150s])")
}

/// Puts matchers in the place of each `$`.
fn fill(template: &str, matchers: &[String]) -> String {
    let list = matchers.join(", ");
    let alone = if matchers.is_empty() { String::new() } else { format!("{{{list}}}") };
    let leading = if matchers.is_empty() { String::from("{") } else { format!("{{{list}, ") };
    let pieces: Vec<String> = template.split("{$}").map(|piece| piece.replace("{$", &leading)).collect();
    pieces.join(&alone)
}
