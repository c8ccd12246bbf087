//! The service level indicator: which requests count, which of them are bad, and the PromQL that says so.
//!
//! A request is what the Services page counts as one: a server, consumer or root span. Latencies are native histograms with
//! buckets 1.1% wide. `histogram_fraction` interpolates within the one bucket that holds the threshold, so any threshold is valid.

use model::{ENVIRONMENT_LABELS, Environment};
use std::time::Duration;

const CALLS: &str = "traces_spanmetrics_calls_total";
const LATENCY: &str = "traces_spanmetrics_latency";
const FAILED: &str = r#"status_code="STATUS_CODE_ERROR""#;

/// The requests that an SLO is about.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Indicator {
    /// The name of the service.
    pub service: String,
    /// The name of the request's span, or a gateway's route; empty for all.
    pub route: String,
    /// The deployment environment; empty for all together.
    pub environment: String,
    /// With a threshold, a request is bad if it takes longer. Without one, it is bad if it fails.
    pub latency: Option<Duration>,
}

impl Indicator {
    /// The threshold as people write it: `300ms`, `1.5s`.
    pub fn latency_text(&self) -> Option<String> {
        // `Debug` writes the shortest exact form.
        self.latency.map(|latency| format!("{latency:?}").replace('µ', "u"))
    }

    /// The query for the requests per second over a window.
    pub(super) fn request_rate(&self, window: &str) -> String {
        self.sum(|matchers| format!("rate({CALLS}{{{matchers}}}[{window}])"))
    }

    /// The query for the share of bad requests in a window. It is 0 without bad requests, and empty without any requests.
    pub(super) fn error_ratio(&self, window: &str) -> String {
        match self.latency {
            // A service has no series of failures until its first one.
            None => format!(
                "({} or vector(0)) / ({} > 0)",
                self.sum(|matchers| format!("rate({CALLS}{{{matchers}, {FAILED}}}[{window}])")),
                self.request_rate(window)
            ),
            // The comparison drops the NaN of an empty histogram.
            Some(latency) => format!(
                "histogram_fraction({}, +Inf, {}) >= 0",
                latency.as_secs_f64(),
                self.sum(|matchers| format!("rate({LATENCY}{{{matchers}}}[{window}])"))
            ),
        }
    }

    /// The query for the number of requests in a window. Anchored windows are not extrapolated, so they add up exactly.
    pub(super) fn request_count(&self, window: &str) -> String {
        self.sum(|matchers| format!("increase({CALLS}{{{matchers}}}[{window}] anchored)"))
    }

    /// Like [`Indicator::request_count`], for the bad requests. It may be empty if there are none.
    pub(super) fn error_count(&self, window: &str) -> String {
        match self.latency {
            None => self.sum(|matchers| format!("increase({CALLS}{{{matchers}, {FAILED}}}[{window}] anchored)")),
            Some(latency) => format!(
                "(histogram_fraction({}, +Inf, {}) >= 0) * {}",
                latency.as_secs_f64(),
                self.sum(|matchers| format!("increase({LATENCY}{{{matchers}}}[{window}] anchored)")),
                self.request_count(window)
            ),
        }
    }

    /// Adds up an expression over its requests. `or` takes a series once whose span name and route both match.
    fn sum(&self, with_matchers: impl Fn(&str) -> String) -> String {
        let by_name = with_matchers(&self.matchers("span_name"));
        if self.route.is_empty() {
            return format!("sum({by_name})");
        }
        format!("sum({by_name} or {})", with_matchers(&self.matchers("route")))
    }

    fn matchers(&self, route_label: &str) -> String {
        let mut matchers = vec![service_matchers(&self.service), r#"is_request!="false""#.to_owned()];
        if !self.route.is_empty() {
            matchers.push(equals(route_label, &self.route));
        }
        match self.environment.as_str() {
            "" => {}
            Environment::NONE => matchers.push(equals(ENVIRONMENT_LABELS[0], "")),
            name => matchers.push(equals(ENVIRONMENT_LABELS[0], name)),
        }
        matchers.join(", ")
    }
}

/// Selects a service in all its namespaces, as a search does.
///
/// The label `service` becomes `cart.prod` as soon as a second namespace has a `cart`, which must not end an SLO of `cart`.
/// A service whose own name is `cart.api` has that name in `service_name` too.
fn service_matchers(service: &str) -> String {
    let name = regex::escape(service);
    format!("service=~{}, service_name!~{}", quoted(&format!(r"{name}(\..+)?")), quoted(&format!(r"{name}\..+")))
}

/// Writes a label matcher. The value has no control characters.
pub(super) fn equals(label: &str, value: &str) -> String {
    format!("{label}={}", quoted(value))
}

fn quoted(text: &str) -> String {
    format!(r#""{}""#, text.replace('\\', r"\\").replace('"', r#"\""#))
}
