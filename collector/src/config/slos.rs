//! The section `collector.slos`: service level objectives.

use rules::{Indicator, Slo, SloError};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration};
use std::collections::BTreeSet;

/// An availability or latency objective for the requests of a service, over 30 days.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SloConfig {
    /// The name of the service.
    pub service: String,
    /// The share of requests that must be good, in percent, such as 99.9.
    pub objective: f64,
    /// Counts only the requests with this span name, such as `POST /orders`.
    pub route: String,
    /// With a threshold, a request is good if it takes no longer. Without one, it is good if it does not fail.
    pub latency: Option<ConfigDuration>,
    /// Counts only the requests in this deployment environment. By default, all environments count together.
    pub environment: String,
    /// The label `slo` of its metrics and alerts. By default, it is derived from the other keys.
    pub name: String,
}

impl SloConfig {
    /// The checked SLO.
    pub(super) fn settings(&self) -> Result<Slo, SloError> {
        let indicator = Indicator {
            service: self.service.clone(),
            route: self.route.clone(),
            environment: self.environment.clone(),
            latency: self.latency.as_ref().map(|latency| latency.0),
        };
        Slo::new(rules::SloConfig { name: self.name.clone(), indicator, objective: self.objective })
    }
}

/// Reports invalid SLOs, and names that are used twice.
pub(super) fn check(slos: &[SloConfig], check: &mut Check<'_>) {
    let mut names = BTreeSet::new();
    for (index, config) in slos.iter().enumerate() {
        let key = format!("collector.slos[{index}]");
        match config.settings() {
            Ok(slo) if names.insert(slo.name().to_owned()) => {}
            Ok(slo) => {
                let message = format!("another SLO is also named {:?}", slo.name());
                check.refuse(&[&format!("{key}.name")], message, "a different `name` for each SLO");
            }
            Err(error) => {
                let example = "an SLO such as { service: checkout, objective: 99.9, latency: 300ms }";
                check.refuse(&[&format!("{key}.{}", error.field())], error.to_string(), example);
            }
        }
    }
}
